package action

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/test/ports"
)

func TestOnlyASilentServerIsDisabled(t *testing.T) {
	if _, err := os.Stat("/usr/sbin/haproxy"); err != nil {
		t.Skip("install haproxy")
	}
	m, dir := machineOf(t, cluster.Node{}), t.TempDir()
	file, loaded := filepath.Join(dir, "haproxy.cfg"), filepath.Join(dir, "loaded")
	m.env.Config.Balancer = cluster.Balancer{Backend: "api", File: file, Reload: []string{"cp", file, loaded}}
	server, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", ports.Free(t)))
	m.must(err)
	off := SwitchServer{Address: server.Addr().String()}
	before := "listen api\n  bind 127.0.0.1:4\n  server a " + off.Address + " check\n"
	m.must(os.WriteFile(file, []byte(before), 0o600))
	m.refuses(off, "answers the load balancer")
	m.must(server.Close())
	m.refuses(SwitchServer{Address: "127.0.0.1:5", On: true}, "has no server")
	for _, a := range []Action{off, off.undo()[0]} {
		m.do(a)
		if got, _ := os.ReadFile(loaded); (a == off) != strings.Contains(string(got), "check disabled") || a != off && string(got) != before {
			t.Errorf("after %+v HAProxy has %q", a, got)
		}
	}
	if p, _ := m.is(SetPool{}, No).(Pool); p.Refused != "" {
		t.Errorf("a sound file: %s", p.Refused)
	}
	m.must(os.WriteFile(file, []byte(before+"nonsense\n"), 0o600))
	if p, _ := m.is(SetPool{}, No).(Pool); !strings.Contains(p.Refused, "unknown keyword") {
		t.Errorf("a broken file: %q", p.Refused)
	}
}
