package plan_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/diagnose"
	"github.com/salvor-project/salvor/internal/diagnose/stories"
	"github.com/salvor-project/salvor/internal/plan"
	"github.com/salvor-project/salvor/internal/run/action"
)

// moved changes the peer URLs of members in salvor.yaml and in their flags.
func moved(w *stories.World, names ...string) *stories.World {
	for _, n := range names {
		urls := []string{"https://new-" + n + ":2380"}
		w.Facts.Config.Members[n[1]-'1'].PeerURLs, w.M(n).Start = urls, cluster.Is(cluster.NextStart{PeerURLs: urls})
	}
	return w
}

func TestMovedMembers(t *testing.T) {
	for name, c := range map[string]struct {
		world        *stories.World
		source, step string
	}{
		"one, with a quorum": {moved(stories.Serving(), "m2"), "quorum", "update-member@m2"},
		"all, with a quorum": {moved(stories.Serving(), "m1", "m2", "m3"), "quorum", "update-member@m3"},
		"one, all stopped":   {moved(stories.Serving().Dead("m1", "m2", "m3"), "m2"), "disks", "update-member@m2"},
		"two, all stopped":   {moved(stories.Serving().Dead("m1", "m2", "m3"), "m2", "m3"), "survivor:m1", "build-member@m2"},
	} {
		d := diagnose.Diagnose(c.world.Facts)
		p := kubePlan(t, c.world)
		if _, ok := p.Step(plan.StepID(c.step)); !ok || p.Source.ID != c.source || !p.Loss.None() || d.Scenario != diagnose.Readdressed || d.Next != "salvor recover" {
			t.Errorf("%s: %s, next %q, from %s with loss %+v; has %s: %t", name, d.Scenario, d.Next, p.Source.ID, p.Loss, c.step, ok)
		}
	}
}

// A member answers no client until it hears from a leader, which may need its new address first.
func TestMovedMemberThatDoesNotAnswerYet(t *testing.T) {
	w := moved(stories.Serving().Dead("m3"), "m2", "m3")
	w.M("m3").Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 7, Since: w.Facts.At.Add(-time.Second)})
	p := kubePlan(t, w)
	_, updated := p.Step("update-member@m3")
	_, stopped := p.Step("stop-member@m3")
	if !updated || stopped {
		t.Errorf("m3 is updated: %t, stopped: %t; want only the update", updated, stopped)
	}
}

func TestTypoInPeerURLsMovesNoMember(t *testing.T) {
	w := moved(stories.Serving(), "m2")
	w.M("m2").Start.Value.PeerURLs = []string{"https://m2:2380"}
	if _, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices()); !errors.Is(err, plan.ErrHealthy) {
		t.Errorf("got %v, want no plan", err)
	}
}

// lostAddress is a kubeadm cluster whose m2 has 10.0.1.2 instead of 10.0.0.2.
func lostAddress() *stories.World {
	w := kubeadm(stories.Serving().Dead("m2"))
	w.M("m2").Start = cluster.Is(cluster.NextStart{ListenURLs: []string{"https://10.0.0.2:2380"}})
	w.Node("m2").Addresses = cluster.Is([]string{"172.17.0.1", "10.0.1.2"})
	return w
}

func TestLostAddressNamesTheCommand(t *testing.T) {
	w := lostAddress()
	for _, moves := range []cluster.Moves{nil, {{From: "10.0.0.2", To: "10.0.1.99"}}} {
		w.Facts.Config.Moves = moves
		d := diagnose.Diagnose(w.Facts)
		if want := "salvor recover --readdress 10.0.0.2=10.0.1.2"; d.Next != want {
			t.Errorf("with %v the next command is %q, want %q", moves, d.Next, want)
		}
		c := choices()
		c.Source, c.Rewind = "snapshot:hm1:"+w.Snapshot(50).Facts.Hosts[0].Snapshots[0].Path, true
		if _, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c); err == nil {
			t.Errorf("with %v a restore would start m2 at an address that it lacks", moves)
		}
	}
}

func TestReaddressOrderAndRollback(t *testing.T) {
	w := lostAddress()
	w.Facts.Config.Moves = cluster.Moves{{From: "10.0.0.2", To: "10.0.1.2"}}
	w.Node("m2").AddressUse = cluster.Is(cluster.AddressFacts{Outdated: []string{"/etc/kubernetes/manifests/etcd.yaml", "/etc/kubernetes/scheduler.conf", "/etc/default/kubelet"}})
	p := kubePlan(t, w)
	effects := map[plan.StepID]plan.Effect{}
	for _, s := range p.Steps {
		effects[s.ID] = plan.EffectHad
	}
	back, err := plan.Rollback(p, w.Facts, effects, plan.Choices{Case: "case-2"})
	if err != nil {
		t.Fatal(err)
	}
	if s, _ := back.Step("start-member@m2"); s.Action.(action.StartMember).Back.String() != "10.0.1.2=10.0.0.2" {
		t.Errorf("the rollback does not wait for m2 at its old address: %+v", s.Action)
	}
	for order, p := range map[string]plan.Plan{
		"stop-member@m2-moved fence-component@kube-scheduler.hm2 readdress-files@hm2 restart-kubelet@hm2 start-member@m2 readdress-objects@hm1": p,
		"readdress-objects@hm1 stop-member@m2 restore-addresses@hm2 restart-kubelet@hm2 start-member@m2":                                        back,
	} {
		steps := strings.Fields(order)
		for i := 1; i < len(steps); i++ {
			if !comesAfter(p, plan.StepID(steps[i]), plan.StepID(steps[i-1])) {
				t.Errorf("%s does not wait for %s", steps[i], steps[i-1])
			}
		}
	}
}

func TestSnapshotFromOldAddressesIsOurs(t *testing.T) {
	w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(80)
	w.Facts.Hosts[0].Snapshots[0].DB.Value.Members = []cluster.MemberEntry{{ID: 99, Name: "m1", PeerURLs: []string{"https://old:2380"}}}
	w.Facts.Config.Moves = cluster.Moves{{From: "old", To: "m1"}}
	if p := kubePlan(t, w); strings.Contains(p.Loss.Revisions.Why, "another cluster") {
		t.Errorf("the loss is unknown because %s", p.Loss.Revisions.Why)
	}
}
