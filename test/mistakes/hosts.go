package mistakes

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/wait"
)

// Setup is what a life needs from its test.
type Setup struct {
	// Salvor and Etcd are the paths of the programs. etcdctl must be next to etcd.
	Salvor, Etcd string
	// Ports are two reserved ports for each member.
	Ports []int
}

// hosts are the machines of a life. Each has a directory as its disk, and runs its member as a plain
// process. The snapshots and the vault are on none of these disks.
type hosts struct {
	testing.TB
	Setup
	dir    string
	client *http.Client
}

func newHosts(tb testing.TB, setup Setup) *hosts {
	h := &hosts{TB: tb, Setup: setup, dir: tb.TempDir(), client: &http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}}
	for _, dir := range []string{h.disk(0), h.disk(1), h.disk(2), h.path("snapshots"), h.path("vault"), h.path("copies"), h.path("tmp")} {
		h.check(os.Mkdir(dir, 0o700))
	}
	tb.Cleanup(func() { each(everyMember(), h.kill) })
	return h
}

func everyMember() []int { return []int{0, 1, 2} }

func (h *hosts) check(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

func (h *hosts) path(name string) string { return filepath.Join(h.dir, name) }
func (h *hosts) disk(m int) string       { return h.path(fmt.Sprint("h", m)) }
func (h *hosts) dataDir(m int) string    { return filepath.Join(h.disk(m), "etcd") }
func (h *hosts) log(m int) string        { return h.path(fmt.Sprintf("m%d.log", m)) }
func (h *hosts) clientURL(m int) string  { return fmt.Sprint("http://127.0.0.1:", h.Ports[m]) }
func (h *hosts) peerURL(m int) string    { return fmt.Sprint("http://127.0.0.1:", h.Ports[Members+m]) }

func (h *hosts) etcdCommand(m int) []string {
	var initial []string
	for other := range Members {
		initial = append(initial, fmt.Sprintf("m%d=%s", other, h.peerURL(other)))
	}
	return []string{h.Etcd, fmt.Sprint("--name=m", m), "--data-dir=" + h.dataDir(m), "--listen-client-urls=" + h.clientURL(m), "--advertise-client-urls=" + h.clientURL(m),
		"--listen-peer-urls=" + h.peerURL(m), "--initial-advertise-peer-urls=" + h.peerURL(m), "--initial-cluster=" + strings.Join(initial, ","),
		"--initial-cluster-state=new", "--heartbeat-interval=100", "--election-timeout=500"}
}

// configure writes salvor.yaml, with further lines at its end.
func (h *hosts) configure(more string) {
	var machines, members string
	for m := range Members {
		command, err := json.Marshal(h.etcdCommand(m))
		h.check(err)
		machines += fmt.Sprintf("  - {name: h%d, via: local, stateDir: %q}\n", m, filepath.Join(h.disk(m), "state"))
		members += fmt.Sprintf("  - {name: m%d, host: h%[1]d, dataDir: %q, clientURLs: [%q], peerURLs: [%q], run: {process: {log: %q, command: %s}}}\n",
			m, h.dataDir(m), h.clientURL(m), h.peerURL(m), h.log(m), command)
	}
	config := fmt.Sprintf("cluster: life\nhosts:\n%smembers:\n%ssnapshots: [{host: h0, path: %q}]\n%s", machines, members, h.path("snapshots"), more)
	h.check(os.WriteFile(h.path("salvor.yaml"), []byte(config), 0o600))
}

// salvor returns a command that has no access to the user's own settings and state. Its PATH has no
// programs, because reading this machine's journal would take a fifth of the CPU time.
func (h *hosts) salvor(args ...string) (cmd *exec.Cmd, stdout, stderr *child.Output) {
	cmd, stdout, stderr = child.Command(h.TB, h.Salvor, args...)
	cmd.Dir = h.dir
	cmd.Env = []string{"PATH=" + h.path("tmp"), "HOME=" + h.dir, "TMPDIR=" + h.path("tmp"), "TZ=UTC", "AWS_EC2_METADATA_DISABLED=true"}
	return cmd, stdout, stderr
}

// shell is like Site.Shell. The script has DATA, BACKUP, DISK, and COPY for a copy of the disk.
func (h *hosts) shell(m int, script string) (string, error) {
	cmd := exec.Command("sh", "-c", script)
	cmd.Env = []string{"PATH=" + filepath.Dir(h.Etcd) + ":" + os.Getenv("PATH"), "ETCDCTL_ENDPOINTS=" + h.clientURL(m), "DATA=" + h.dataDir(m), "DISK=" + h.disk(m),
		"COPY=" + h.path(fmt.Sprint("copies/", m)), "BACKUP=" + h.path("snapshots"),
		"SEARCH_ALSO=" + h.dataDir(m) + ".salvor-*/ " + h.disk(m) + "/state/cases/*/before.db"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", script, err, out)
	}
	return string(out), err
}

func (h *hosts) must(m int, script string) {
	h.Helper()
	_, err := h.shell(m, script)
	h.check(err)
}

// pid returns the process that has a member's data dir, or 0. Salvor may have started it.
func (h *hosts) pid(m int) int {
	processes, err := filepath.Glob("/proc/[0-9]*")
	h.check(err)
	for _, p := range processes {
		command, _ := os.ReadFile(p + "/cmdline") // it may have exited
		if bytes.Contains(command, []byte("\x00--data-dir="+h.dataDir(m)+"\x00")) {
			pid, _ := strconv.Atoi(filepath.Base(p))
			return pid
		}
	}
	return 0
}

func (h *hosts) signal(m int, signal syscall.Signal) {
	if pid := h.pid(m); pid != 0 {
		_ = syscall.Kill(pid, signal) // it may have exited
	}
}

// kill returns when all threads of the member have exited, and so released its files and ports.
func (h *hosts) kill(m int) {
	pid := h.pid(m)
	if pid == 0 {
		return
	}
	_ = syscall.Kill(pid, syscall.SIGKILL) // it may have exited
	wait.For(h.TB, "a member to exit", func() bool {
		threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
		return len(threads) <= 1
	})
}

func (h *hosts) start(m int) {
	log, err := os.OpenFile(h.log(m), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	h.check(err)
	defer log.Close()
	cmd := exec.Command(h.Etcd, h.etcdCommand(m)[1:]...)
	cmd.Env, cmd.Stdout, cmd.Stderr = []string{}, log, log
	h.check(child.Start(h.TB, cmd))
	go func() { _ = cmd.Wait() }()
}

// trimWAL removes most of the 64 MB that etcd preallocates, which Salvor would read in every command.
// etcd must be running. It extends the file as it writes, and a life writes far less than what is left.
func (h *hosts) trimWAL(m int) {
	const enough = 1 << 20
	files, err := filepath.Glob(h.dataDir(m) + "/member/wal/*")
	h.check(err)
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && info.Size() > enough {
			h.check(os.Truncate(file, enough))
		}
	}
}

// call sends a request to a member's JSON gateway. It fails at once if the member has no leader.
func (h *hosts) call(m int, method string, request map[string]any, response any) error {
	body, err := json.Marshal(request)
	h.check(err)
	r, err := http.NewRequestWithContext(h.Context(), http.MethodPost, h.clientURL(m)+"/v3/kv/"+method, bytes.NewReader(body))
	h.check(err)
	r.Header.Set("Grpc-Metadata-Hasleader", "true")
	answer, err := h.client.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if body, err = io.ReadAll(answer.Body); err != nil || answer.StatusCode != http.StatusOK {
		return errors.Join(err, errors.New(string(body)))
	}
	return json.Unmarshal(body, response)
}

func (h *hosts) put(m int, key, value string) error {
	return h.call(m, "put", map[string]any{"key": []byte(key), "value": []byte(value)}, new(any))
}

// read returns the ledger's keys and the revision, from a linearizable read.
func (h *hosts) read(m int) (keys, revision string, err error) {
	var response struct {
		Header struct{ Revision string }
		Kvs    []struct{ Key []byte }
	}
	err = h.call(m, "range", map[string]any{"key": []byte(keyPrefix), "range_end": []byte(keyPrefix + "~"), "keys_only": true}, &response)
	for _, kv := range response.Kvs {
		keys += string(kv.Key) + "\n"
	}
	return keys, response.Header.Revision, err
}
