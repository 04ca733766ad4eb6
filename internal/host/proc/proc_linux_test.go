package proc

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/test/wait"
)

func TestUnitOfCgroup(t *testing.T) {
	for group, want := range map[string]string{
		"0::/system.slice/etcd.service\n": "etcd.service",
		"9:memory:/other.service\n1:name=systemd:/system.slice/system-etcd.slice/etcd@a.service\n": "etcd@a.service",
		"0::/user.slice/user-0.slice/session-3.scope\n":                                            "",
		"0::/system.slice/docker-0123.scope\n":                                                     "",
		"1:name=systemd:/\n0::/\n":                                                                 "",
	} {
		p := Process{PID: 7, root: t.TempDir()}
		if err := errors.Join(os.Mkdir(p.Path(""), 0o700), os.WriteFile(p.Path("cgroup"), []byte(group), 0o600)); err != nil {
			t.Fatal(err)
		}
		if got := p.Group().Unit; got != want {
			t.Errorf("%q: %q, want %q", group, got, want)
		}
	}
}

func TestEmulatorIsNotTheProgram(t *testing.T) {
	const emulator, qemu = "/usr/libexec/qemu-binfmt/aarch64-binfmt-P", "/usr/bin/qemu-aarch64-static"
	for _, c := range []struct{ line, exe, command, binary string }{
		{emulator + " /usr/bin/etcd etcd --name m1", qemu, "etcd --name m1", ""},
		{emulator + " --version", qemu, emulator + " --version", qemu},
		{"strace -f etcd", "/usr/bin/strace", "strace -f etcd", "/usr/bin/strace"},
	} {
		p := At(t.TempDir(), 7)
		cmdline := []byte(strings.ReplaceAll(c.line, " ", "\x00") + "\x00")
		if err := errors.Join(os.Mkdir(p.Path(""), 0o700), os.WriteFile(p.Path("cmdline"), cmdline, 0o600), os.Symlink(c.exe, p.Path("exe"))); err != nil {
			t.Fatal(err)
		}
		if got, err := p.ReadCommand(); err != nil || !slices.Equal(got, strings.Fields(c.command)) || p.Binary() != c.binary {
			t.Errorf("%s: got %q with the binary %q, %v; want %q with %q", c.line, got, p.Binary(), err, c.command, c.binary)
		}
	}
}

// A child is listed with its exact command, is seen to freeze, and is gone once it is a zombie.
func TestLifeOfAProcess(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "sh", "-c", "read x", "")
	cmd.Env = []string{"A=b"}
	if _, err := cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // it was killed
	var p Process
	wait.For(t, "the process to be listed with its empty last argument", func() bool {
		all, err := List(Root)
		if err != nil {
			t.Fatal(err)
		}
		for _, p = range all {
			if p.PID == cmd.Process.Pid {
				return slices.Equal(p.Command, cmd.Args)
			}
		}
		return false
	})
	if env, err := p.Environ(); p.Parent != os.Getpid() || p.Frozen || p.Started.IsZero() || !slices.Equal(env, cmd.Env) {
		t.Errorf("got %+v with the environment %q, %v; want a running child with %q", p, env, err, cmd.Env)
	}
	if p.Writes("0") || !p.Writes("1") {
		t.Errorf("writes stdin: %t, stdout: %t; want only stdout", p.Writes("0"), p.Writes("1"))
	}
	if err := cmd.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "the process to freeze", func() bool {
		now, _ := Find(p.PID)
		return now.Frozen && now.Started.Equal(p.Started)
	})
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "the zombie to count as exited", func() bool {
		_, found := Find(p.PID)
		return !found
	})
}

func TestMountsOfALargeTable(t *testing.T) {
	const others = 40_000 // more than 1 MiB
	table := strings.Repeat("22 1 8:1 / / rw - ext4 /dev/sda1 rw\n", others) + `23 22 8:2 / /a\040b\134c ro shared:1 - xfs /dev/x\040y rw` + "\n"
	p := At(t.TempDir(), 1)
	if err := errors.Join(os.Mkdir(p.Path(""), 0o700), os.WriteFile(p.Path("mountinfo"), []byte(table), 0o600)); err != nil {
		t.Fatal(err)
	}
	got, err := Mounts(p.root, "1")
	if err != nil || len(got) != others+1 {
		t.Fatalf("got %d mounts, %v; want %d", len(got), err, others+1)
	}
	if want := (Mount{Point: `/a b\c`, Type: "xfs", Source: "/dev/x y", Device: "8:2", Root: "/", ReadOnly: true}); got[others] != want {
		t.Errorf("got %+v, want %+v", got[others], want)
	}
}

func TestTranslate(t *testing.T) {
	host := []Mount{{Point: "/", Device: "a", Root: "/"}, {Point: "/srv", Device: "b", Root: "/"}}
	container := []Mount{{Point: "/", Device: "c", Root: "/"}, {Point: "/data", Device: "b", Root: "/etcd"}, {Point: "/hidden", Device: "a", Root: "/srv/etcd"}}
	for path, want := range map[string]string{"/data": "/srv/etcd", "/data/member": "/srv/etcd/member", "/database": "", "/srv/etcd": "", "/hidden": ""} {
		if got := strings.Join(Translate(path, container, host), " "); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}
