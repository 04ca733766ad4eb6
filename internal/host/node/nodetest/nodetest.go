// Package nodetest provides fake etcd processes and static pod manifests, for testing the code that
// finds, starts and stops them.
package nodetest

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// maxLifetime limits how long a fake process runs if its test is killed before it can clean up.
const maxLifetime = 2 * wait.StallLimit

// Main lets the test binary act as a fake process. TestMain must call it first. The modes are:
//
//	member --data-dir D [--port P] [--stubborn] [--fail WHY]
//	wrapper --data-dir D …  runs a member, and keeps running after it exits
//	nanny  COMMAND…      restarts the command whenever it exits
func Main() {
	if len(os.Args) < 2 {
		return
	}
	switch os.Args[1] {
	case "member":
		fmt.Fprintln(os.Stderr, runFakeMember(os.Args[2:]))
		os.Exit(1)
	case "nanny":
		for end := time.Now().Add(maxLifetime); time.Now().Before(end); {
			_ = exec.Command(os.Args[2], os.Args[3:]...).Run()
		}
		os.Exit(0)
	case "wrapper":
		_ = exec.Command(os.Args[0], append([]string{"member"}, os.Args[2:]...)...).Run()
		time.Sleep(maxLifetime)
		os.Exit(0)
	}
}

// runFakeMember keeps a db open for writing and listens on a port, as etcd does.
func runFakeMember(args []string) error {
	flags := cmdline.Flags(args)
	if why := flags["fail"]; why != "" {
		printLine(`{"level":"error","msg":"first"}`)
		printLine(`{"level":"fatal","msg":"discovery failed","error":"` + why + `"}`)
		printLine(`{"level":"info","msg":"bye"}`)
		os.Exit(1)
	}
	if list := flags["initial-cluster"]; list != "" {
		printLine("told", list)
	}
	snap := filepath.Join(flags["data-dir"], "member", "snap")
	if err := os.MkdirAll(snap, 0o700); err != nil {
		return err
	}
	db, err := os.OpenFile(filepath.Join(snap, "db"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer db.Close()
	if port := flags["port"]; port != "" {
		l, err := net.Listen("tcp", "127.0.0.1:"+port)
		if err != nil {
			return err
		}
		defer l.Close()
	}
	if flags["stubborn"] != "" {
		signal.Ignore(syscall.SIGTERM)
	}
	fds, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return err
	}
	printLine("files", len(fds), "env", len(os.Environ()), os.Environ())
	time.Sleep(maxLifetime)
	return nil
}

func printLine(words ...any) { fmt.Fprintln(os.Stdout, words...) }

// Member returns a member that runs as a fake process of this test binary. See Main.
func Member(t *testing.T, dir string, extra ...string) cluster.Member {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	port := ports.Free(t)
	m := cluster.Member{Name: filepath.Base(dir), DataDir: dir,
		ClientURLs: []string{"http://127.0.0.1:" + strconv.Itoa(port)}}
	m.Run.Process = &cluster.Process{
		Command: append([]string{exe, "member", "--data-dir", dir, "--port", strconv.Itoa(port)}, extra...),
		Env:     []string{"ONE=1"}, Log: filepath.Join(t.TempDir(), "log", "member.log"),
	}
	t.Cleanup(func() { kill(dir) })
	return m
}

// kill kills every process that has dir as an argument.
func kill(dir string) {
	all, _ := filepath.Glob("/proc/[0-9]*/cmdline") // the pattern is valid
	for _, f := range all {
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(f)))
		if b, rerr := os.ReadFile(f); err == nil && rerr == nil && bytes.Contains(b, []byte("\x00"+dir+"\x00")) {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
	}
}

// Log returns a member's log.
func Log(t *testing.T, m cluster.Member) string {
	t.Helper()
	b, err := os.ReadFile(m.Run.Process.Log)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(b))
}

// Write writes a file, creating its parent directories, and returns its path.
func Write(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o640); err != nil {
		t.Fatal(err)
	}
	return path
}

// Etcd is the manifest of a member as kubeadm writes it.
const Etcd = `# kubeadm wrote this
apiVersion: v1
kind: Pod
metadata:
  name: etcd
  namespace: kube-system
spec:
  containers:
  - command:
    - etcd
    - --data-dir=/var/lib/etcd
    - --initial-cluster=cp-1=https://10.0.0.1:2380 # only itself
    - --name=cp-1
    image: etcd:3
    name: etcd
`

// Manifests creates a manifest directory with the given files.
func Manifests(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "manifests")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		Write(t, filepath.Join(dir, name), text)
	}
	return dir
}
