package local

import (
	"fmt"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/demo/loopback"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

// A server exits when it loses the quorum, so a survivor has usually restarted without one.
func TestIntegrationMemberWithoutAFirstLeaderIsNotAwaited(t *testing.T) {
	ports, err := loopback.Reserve(6)
	if err != nil {
		t.Fatal(err)
	}
	defer ports.Release()
	url := func(i int) string { return fmt.Sprintf("http://127.0.0.1:%d", ports.Ports[i]) }
	start := func(name, dataDir, client, peer, metrics string) {
		cmd, _, _ := child.Command(t, etcds.Path(t, etcds.V3_7), "--name="+name, "--data-dir="+dataDir, "--listen-metrics-urls="+metrics,
			"--listen-client-urls="+client, "--advertise-client-urls="+client, "--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer,
			"--initial-cluster=a="+url(1)+",b="+url(4))
		if err := child.Start(t, cmd); err != nil {
			t.Fatal(err)
		}
	}
	h := newFakeServer(t, "")
	h.write(serverDir+"/db/etcd/config", []byte("listen-metrics-urls: "+url(2)))
	m := h.members()[0]
	m.DataDir, m.ClientURLs = t.TempDir(), []string{url(0)}
	await := func(what string, reached func(*memberState) bool) {
		wait.For(t, what, func() bool {
			state := &memberState{known: make(chan struct{})}
			h.observeMember(t.Context(), m, cluster.TLS{}, state)
			return reached(state)
		})
	}

	start("a", m.DataDir, url(0), url(1), url(2))
	await("a member without a leader", func(s *memberState) bool {
		return s.live.Why == errNoLeaderYet.Error() && s.live.Reason == cluster.ReasonSilent && s.lacksQuorum()
	})
	start("b", t.TempDir(), url(3), url(4), url(5))
	await("a serving member", func(s *memberState) bool { return s.serves() && !s.lacksQuorum() })
}
