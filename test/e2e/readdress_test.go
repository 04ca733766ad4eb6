package e2e

import (
	"testing"

	"github.com/salvor-project/salvor/test/ports"
)

// First one member, then all three, get a new peer URL in their configuration and in salvor.yaml.
func TestIntegrationPeerURLsChanged(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.write()
	l.start(l.names()...)
	l.ready(l.names()...)
	l.put("m1", "before", keys)
	for _, c := range []struct {
		moved []string
		says  string
	}{{[]string{"m2"}, "Change the peer URL of m2"}, {l.names(), "Build a new data dir for m3"}} {
		l.kill(c.moved...)
		for _, name := range c.moved {
			l.node(name).peer = ports.Free(t)
		}
		l.write()
		if d := l.diagnose(); d.Scenario != "readdressed" || d.Level.Data != "D0" {
			t.Errorf("with %v moved, diagnosed %+v", c.moved, d)
		}
		l.salvor("recover", "--yes").want(t, 0, c.says, "Recovered and verified")
		l.wantAllData()
		if d := l.diagnose(); d.Scenario != "healthy" || d.hasFinding("etcd-peer-url-drift") {
			t.Errorf("after the repair of %v, diagnosed %+v", c.moved, d)
		}
	}
}
