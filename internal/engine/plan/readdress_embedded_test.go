package plan_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// movedServers gives servers new addresses. The settings of all hosts name one of them.
func movedServers(w *stories.World, names ...string) *stories.World {
	for _, n := range names {
		w.Facts.Config.Moves = append(w.Facts.Config.Moves, cluster.Move{From: n, To: "new-" + n})
		w.Facts.Config.Members[n[1]-'1'].PeerURLs = []string{"https://new-" + n + ":2380"}
	}
	for i := range w.Facts.Hosts {
		w.Facts.Hosts[i].Node.AddressUse = cluster.Is(cluster.AddressFacts{Outdated: []string{"/k3s/config.yaml"}})
	}
	return w
}

func TestReaddressServers(t *testing.T) {
	newName := movedServers(serversAndAgent().NoQuorum("m3"), "m3")
	newName.Node("m1").AddressUse.Value.NeedsRestart = true
	noNodeIP := movedServers(serversAndAgent().NoQuorum("m2"), "m2")
	noNodeIP.Member("m2").Start.Value.PeerURLs = []string{"https://new-m2:2380"}
	for name, c := range map[string]struct {
		world *stories.World
		chain string
	}{
		"stopped": {movedServers(serversAndAgent().ServerDown("m2"), "m2"),
			"stop-member@m2 readdress-files@hm2 start-member@m2 update-member@m2 await-api@hm2 restart-kubelet@agent await-nodes@hm1 !start-member@m1 !readdress-objects@hm1"},
		"running without node-ip": {noNodeIP, "stop-member@m2-moved start-member@m2 update-member@m2 !start-member@m3"},
		"voters restart last":     {newName, "start-member@m3 update-member@m3 await-quorum@m3-moved stop-member@m1-moved !start-member@m2"},
		"all, serving":            {movedServers(serversAndAgent(), "m1", "m2", "m3"), "update-member@m1 await-quorum@m1-moved stop-member@m2-moved update-member@m3"},
		"all, down": {movedServers(serversAndAgent().ServerDown("m1", "m2", "m3"), "m1", "m2", "m3"),
			"readdress-files@hm3 start-member@m1 restart-kubelet@agent !update-member@m1"},
	} {
		t.Run(name, func(t *testing.T) {
			p := kubePlan(t, c.world)
			checkChain(t, p, c.chain)
			checkChain(t, p, "renew-serving-secret@hm1 await-api@hm1 renew-serving-secret@hm2 await-api@hm2")
			if s, ok := p.Step("renew-serving-secret@hm1"); ok && !slices.Equal(s.Action.(action.RenewServingSecret).Moves, c.world.Facts.Config.Moves) {
				t.Errorf("got %+v, want the new addresses", s.Action)
			}
			checkChain(t, undone(t, p, c.world), "restore-addresses@agent restart-kubelet@agent")
		})
	}
}
