package plan_test

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// moved changes the peer URLs of members in salvor.yaml and in their flags.
func moved(w *stories.World, names ...string) *stories.World {
	for _, n := range names {
		urls := []string{"https://new-" + n + ":2380"}
		w.Facts.Config.Members[n[1]-'1'].PeerURLs, w.Member(n).Start = urls, cluster.Is(cluster.NextStart{PeerURLs: urls})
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

// A member serves no client until it hears from a leader, which may need its new address first.
func TestMovedMemberThatDoesNotAnswerYet(t *testing.T) {
	w := moved(stories.Serving().Dead("m3"), "m2", "m3")
	w.Member("m3").Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 7, Since: w.Facts.At.Add(-time.Second)})
	p := kubePlan(t, w)
	_, updated := p.Step("update-member@m3")
	_, stopped := p.Step("stop-member@m3")
	if !updated || stopped {
		t.Errorf("m3 is updated: %t, stopped: %t; want only the update", updated, stopped)
	}
}

func TestTypoInPeerURLsMovesNoMember(t *testing.T) {
	w := moved(stories.Serving(), "m2")
	w.Member("m2").Start.Value.PeerURLs = []string{"https://m2:2380"}
	if _, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), choices()); !errors.Is(err, plan.ErrHealthy) {
		t.Errorf("got %v, want no plan", err)
	}
}

// lostAddress is a kubeadm cluster whose m2 has 10.0.1.2 instead of 10.0.0.2.
func lostAddress() *stories.World {
	w := kubeadm(stories.Serving().Dead("m2"))
	w.Member("m2").Start = cluster.Is(cluster.NextStart{ListenURLs: []string{"https://10.0.0.2:2380"}})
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
	w := readdressed("/etc/kubernetes/manifests/etcd.yaml", "/etc/kubernetes/scheduler.conf", "/etc/default/kubelet")
	p := kubePlan(t, w)
	back := undone(t, p, w)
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

func TestRollbackEnablesAManifestOnAHostThatKeptRunning(t *testing.T) {
	w := readdressed()
	n, _ := w.Facts.Config.Node("hm1")
	w.Node("m1").AddressUse = cluster.Is(cluster.AddressFacts{Outdated: []string{n.APIServer.StaticPod}})
	back := undone(t, kubePlan(t, w), w)
	inOrder(t, back, "restore-addresses@hm1", "release-component@kube-apiserver.hm1")
	if _, ok := back.Step("release-component@kube-scheduler.hm1"); ok {
		t.Error("the rollback enables the scheduler on hm1, whose manifest the recovery did not change")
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

// readdressed is lostAddress with --readdress, and with outdated files on m2's host.
func readdressed(files ...string) *stories.World {
	w := lostAddress()
	w.Facts.Config.Moves = cluster.Moves{{From: "10.0.0.2", To: "10.0.1.2"}}
	w.Node("m2").AddressUse = cluster.Is(cluster.AddressFacts{Outdated: files})
	return w
}

func TestReaddressWarningsAndRefusals(t *testing.T) {
	type use = cluster.AddressFacts
	for name, c := range map[string]struct {
		worker            cluster.Known[use]
		unreached         bool
		warnings, refusal string
	}{
		"nothing to change":    {warnings: "outside"},
		"unreachable host":     {unreached: true, warnings: "unreached outside"},
		"unreadable files":     {worker: cluster.Unknown[use]("permission denied"), refusal: "worker: permission denied"},
		"missing CA key":       {worker: cluster.Is(use{Unsignable: []string{"peer.crt"}}), refusal: "peer.crt on worker"},
		"other programs' file": {worker: cluster.Is(use{Unmanaged: []string{"haproxy.cfg"}}), warnings: "unmanaged outside"},
		"new hostname":         {worker: cluster.Is(use{NodeName: "old"}), warnings: "name outside"},
	} {
		w := readdressed()
		worker := &w.Facts.Hosts[3]
		worker.Node.AddressUse, worker.Reached.OK = c.worker, !c.unreached
		p, err := planFrom(w, "")
		wantError(t, name, err, c.refusal)
		var got []string
		for _, text := range p.Warnings {
			if key, ok := strings.CutPrefix(text.Key, "warning.readdress-"); ok {
				got = append(got, key)
			}
		}
		if strings.Join(got, " ") != c.warnings {
			t.Errorf("%s: got warnings %q, want %q", name, got, c.warnings)
		}
	}
}

func TestNoAddressWarningsWithoutMoves(t *testing.T) {
	w := kubeadm(stories.Serving().Dead("m2"))
	w.Facts.Hosts[3].Reached.OK, w.Node("m1").AddressUse.Why = false, "permission denied"
	if p := kubePlan(t, w); warns(p, "warning.readdress-unreached") || warns(p, "warning.readdress-outside") {
		t.Errorf("got %v, want no warning about addresses", p.Warnings)
	}
}

func TestRebuildReaddressesFiles(t *testing.T) {
	w := readdressed("/etc/kubernetes/manifests/etcd.yaml").Gone("m2", "m3").NoQuorum("m1")
	p := kubePlan(t, w)
	inOrder(t, p, "stop-member@m2", "readdress-files@hm2", "start-member@m2")
	back := undone(t, p, w)
	if _, ok := back.Step("readdress-objects@hm1"); ok {
		t.Error("the rollback edits ConfigMaps, although the old data dirs have the old addresses")
	}
	// m2 starts from the manifest that restore-addresses has put back.
	for id, want := range map[plan.StepID]string{"start-member@m1": p.Case, "start-member@m2": ""} {
		s, _ := back.Step(id)
		if a, ok := s.Action.(action.StartMember); !ok || a.Original != want {
			t.Errorf("%s: got %+v, want the manifest of case %q", id, s.Action, want)
		}
	}
	clean, err := plan.Cleanup(p, plan.Choices{Case: "case-3"})
	s, _ := p.Step("readdress-files@hm2")
	files, ok := s.Action.(action.ReaddressFiles)
	if err != nil || !ok {
		t.Fatalf("cleanup: %v; the step that changes the files: %+v", err, s)
	}
	for _, path := range []string{files.Aside, files.Aside + ".undone"} {
		if !slices.ContainsFunc(clean.Steps, func(s plan.Step) bool {
			a, _ := s.Action.(action.Discard)
			return s.Host == "hm2" && a.Path == path
		}) {
			t.Errorf("the cleanup leaves %s", path)
		}
	}
}

// undone returns the rollback of a plan that has run completely.
func undone(t *testing.T, p plan.Plan, w *stories.World) plan.Plan {
	t.Helper()
	effects := map[plan.StepID]plan.Effect{}
	for _, s := range p.Steps {
		effects[s.ID] = plan.EffectApplied
	}
	back, err := plan.Rollback(p, w.Facts, effects, plan.Choices{Case: "case-2"})
	if err != nil {
		t.Fatal(err)
	}
	return back
}

func TestRollbackOfAMemberUpdateStopsNothing(t *testing.T) {
	w := moved(stories.Serving(), "m2")
	back := undone(t, kubePlan(t, w), w)
	want := action.UpdateMember{ID: '2', Name: "m2", PeerURLs: []string{"https://m2:2380"}, Before: []string{"https://new-m2:2380"}}
	if len(back.Steps) != 1 || !reflect.DeepEqual(back.Steps[0].Action, want) {
		t.Errorf("got %+v, want only %+v", back.Steps, want)
	}
	p, _ := build(t, "no-space") // neither stops nor readdresses anything
	_, err := plan.Rollback(p, w.Facts, nil, plan.Choices{Case: "case-2"})
	wantError(t, "no-space", err, "cannot be rolled back")
}

func TestRollbackRestartsOnlyAKubeletWhoseFilesChanged(t *testing.T) {
	for file, want := range map[string]bool{"/etc/kubernetes/kubelet.conf": true, etcdManifest: false} {
		w := readdressed(file)
		if steps := stepsInOrder(undone(t, kubePlan(t, w), w)); strings.Contains(steps, "restart-kubelet@hm2") != want {
			t.Errorf("%s: got %s, want a restart of the kubelet: %t", file, steps, want)
		}
	}
}

// A member must be stopped if either its URLs or its manifest change.
func TestMemberIsStoppedWhileItsFilesChange(t *testing.T) {
	manifest := readdressed("/etc/kubernetes/manifests/etcd.yaml")
	manifest.Member("m2").Start.Value.ListenURLs = nil
	for name, w := range map[string]*stories.World{"URLs": readdressed("/etc/default/etcd"), "manifest": manifest} {
		t.Run(name, func(t *testing.T) {
			inOrder(t, kubePlan(t, w), "stop-member@m2-moved", "readdress-files@hm2", "start-member@m2")
		})
	}
}

func TestReaddressedMemberCompletesTheQuorumThatReplacesAnother(t *testing.T) {
	w := readdressed("/etc/kubernetes/manifests/etcd.yaml").Gone("m3").NoQuorum("m1")
	inOrder(t, kubePlan(t, w), "readdress-files@hm2", "start-member@m2", "remove-member@m3")
}

func TestObjectsAreReaddressedOnlyWithMoves(t *testing.T) {
	for want, w := range map[bool]*stories.World{true: readdressed("/etc/default/etcd"), false: kubeadm(stories.Serving())} {
		p := kubePlan(t, w.Gone("m2", "m3").NoQuorum("m1"))
		if got := slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Action.Kind() == action.KindReaddressObjects }); got != want {
			t.Errorf("with the moves %q, the plan edits ConfigMaps: %t", w.Facts.Config.Moves, got)
		}
	}
}

func TestReaddressNeedsAMovedMember(t *testing.T) {
	w := kubeadm(stories.Serving())
	move := func(name string) {
		moved(w, name)
		w.Facts.Config.Moves = append(w.Facts.Config.Moves, cluster.Move{From: name, To: "new-" + name})
	}
	w.Node("m1").AddressUse = cluster.Is(cluster.AddressFacts{Outdated: []string{"/etc/hosts"}})
	w.Node("m1").Addresses = cluster.Is([]string{"10.0.0.1"})
	move("m3")
	w.Facts.Hosts[2] = cluster.HostFacts{Name: "hm3", Reached: cluster.Unknown[cluster.HostInfo]("unknown host key")}
	_, err := planFrom(w, "")
	wantError(t, "the only moved member is unreachable", err, "hm3: unknown host key")
	outage := kubeadm(stories.Serving().Dead("m1", "m2"))
	outage.Facts.Config, outage.Facts.Hosts[2] = w.Facts.Config, w.Facts.Hosts[2]
	_, err = planFrom(outage, "")
	wantError(t, "the others can be started", err, "")
	move("m2")
	_, err = planFrom(w, "")
	wantError(t, "another can be repaired", err, "")
}
