package proc

import (
	"errors"
	"os"
	"testing"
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
