package diagnose_test

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func peerURLs(address string) []string { return []string{"https://" + address + ":2380"} }

// lostAddress returns a cluster in which m2 listens on 10.0.0.2, which its host no longer has.
func lostAddress(now ...string) *stories.World {
	w := stories.HealthyControlPlane().Dead("m2")
	w.Member("m2").Start = cluster.Is(cluster.NextStart{ListenURLs: append(peerURLs("10.0.0.2"), peerURLs("127.0.0.1")...)})
	w.Node("m2").Addresses.Value = now
	return w
}

func TestSuggestedAddress(t *testing.T) {
	type world = *stories.World
	ssh := func(w world) { w.Facts.Config.Hosts[1].Address = "192.168.0.2" }
	peer := func(i int) func(world) {
		return func(w world) { ssh(w); w.Facts.Config.Members[i].PeerURLs = peerURLs("172.16.0.2") }
	}
	all := []string{"172.16.0.2", "10.0.1.2", "192.168.0.2"}
	for name, tc := range map[string]struct {
		addresses []string
		change    func(world)
		want      string
	}{
		"longest common prefix":       {all, nothing, "10.0.0.2=10.0.1.2"},
		"first of two equal prefixes": {[]string{"10.0.1.2", "10.0.1.3"}, nothing, "10.0.0.2=10.0.1.2"},
		"no common prefix":            {[]string{"192.168.0.2"}, nothing, "10.0.0.2=192.168.0.2"},
		"SSH address before prefix":   {all, ssh, "10.0.0.2=192.168.0.2"},
		"peer URL before SSH address": {all, peer(1), "10.0.0.2=172.16.0.2"},
		"peer URL of another host":    {all, peer(0), "10.0.0.2=192.168.0.2"},
		"no usable address":           {[]string{"127.0.0.1", "169.254.0.2", "fd00::2"}, nothing, ""},
		"address is still there":      {[]string{"10.0.1.2", "10.0.0.2"}, nothing, ""},
		"addresses are unknown":       {nil, nothing, ""},
		"never the load balancer's": {[]string{"10.0.0.100", "10.0.1.2"},
			func(w world) { w.Facts.Config.Kubernetes.LoadBalancer = "https://10.0.0.100:6443" }, "10.0.0.2=10.0.1.2"},
		"a wrong move is corrected, others are kept": {all, func(w world) {
			w.Facts.Config.Moves = cluster.Moves{{From: "10.0.0.2", To: "10.9.9.9"}, {From: "10.0.0.7", To: "10.0.1.7"}}
		}, "10.0.0.7=10.0.1.7,10.0.0.2=10.0.1.2"},
		"only the kubelet uses it": {all, func(w world) {
			w.Member("m2").Start.Value.ListenURLs = nil
			w.Node("m2").AddressUse = cluster.Is(cluster.AddressFacts{NodeIPs: []string{"10.0.0.2"}})
		}, "10.0.0.2=10.0.1.2"},
		"only salvor.yaml uses it": {all, func(w world) {
			w.Member("m2").Start.Value = cluster.NextStart{PeerURLs: peerURLs("172.16.0.2")}
			w.Facts.Config.Members[1].PeerURLs = peerURLs("10.0.0.2")
		}, "10.0.0.2=172.16.0.2"},
		"the member advertises an address that it lacks": {all, func(w world) {
			w.Member("m2").Start.Value = cluster.NextStart{PeerURLs: peerURLs("10.9.9.9")}
			w.Facts.Config.Members[1].PeerURLs = peerURLs("10.0.0.2")
		}, ""},
	} {
		w := lostAddress(tc.addresses...)
		tc.change(w)
		d := diagnose.Diagnose(w.Facts)
		if got := d.Moves.String(); got != tc.want {
			t.Errorf("%s: suggested %q, want %q", name, got, tc.want)
		}
		if want := "salvor recover --readdress " + tc.want; tc.want != "" && (d.Next != want || !has(d.Findings, rules.AddressNotHere)) {
			t.Errorf("%s: next command %q, want %q; findings %v", name, d.Next, want, codesOf(d))
		}
	}
}

func TestGivenMovesAreRepeatedOnlyForPlans(t *testing.T) {
	for want, w := range map[string]*stories.World{
		"salvor recover --readdress 10.0.0.7=10.0.1.7": stories.HealthyControlPlane().Gone("m2"),
		"": stories.HealthyControlPlane(),
	} {
		w.Facts.Config.Moves = cluster.Moves{{From: "10.0.0.7", To: "10.0.1.7"}}
		if got := diagnose.Diagnose(w.Facts).Next; got != want {
			t.Errorf("next command %q, want %q", got, want)
		}
	}
}

// moved stops members and gives them new peer URLs, in their flags and in salvor.yaml.
func moved(names ...string) *stories.World {
	w := stories.Serving().Dead(names...)
	for _, n := range names {
		urls := peerURLs("new-" + n)
		w.Member(n).Start, w.Facts.Config.Members[n[1]-'1'].PeerURLs = cluster.Is(cluster.NextStart{PeerURLs: urls}), urls
	}
	return w
}

func TestMovedMember(t *testing.T) {
	type world = *stories.World
	for name, tc := range map[string]struct {
		change func(world)
		want   bool
	}{
		"flags and salvor.yaml agree": {nothing, true},
		"typing error in salvor.yaml": {func(w world) { w.Member("m2").Start.Value.PeerURLs = peerURLs("m2") }, false},
		"its ID is another's too":     {func(w world) { w.Member("m2").Disk.Value.MemberID = w.Member("m1").Disk.Value.MemberID }, false},
		"its disk is full":            {func(w world) { w.Member("m2").Space.Value.FreeBytes = 4096 }, false},
		"flags agree after --readdress": {func(w world) {
			w.Member("m2").Start.Value.PeerURLs, w.Facts.Config.Moves = peerURLs("m2"), cluster.Moves{{From: "m2", To: "new-m2"}}
		}, true},
	} {
		w := moved("m2")
		tc.change(w)
		d := diagnose.Diagnose(w.Facts)
		if got := d.Scenario == diagnose.Readdressed; got != tc.want || allows(d, diagnose.ActReaddress) != tc.want {
			t.Errorf("%s: scenario %s, allowed %v; want readdressed: %t", name, d.Scenario, d.Allowed, tc.want)
		}
		if s := d.Summary.String(); tc.want && (!strings.Contains(s, "m2") || strings.Contains(s, "m1")) {
			t.Errorf("%s: the summary should name only m2: %s", name, s)
		}
	}
}

// Only a quorum can change the member list, so a moved majority needs a rebuild.
func TestMovedMajorityIsRebuilt(t *testing.T) {
	for want, w := range map[selection.CandidateKind]*stories.World{
		selection.FromQuorum:   moved("m2"),
		selection.FromDisks:    moved("m2").Dead("m1", "m3"),
		selection.FromSurvivor: moved("m2", "m3").Dead("m1"),
	} {
		if d, c := chosen(w); c.Kind != want {
			t.Errorf("%s: chose %q, want kind %s", d.Scenario, c.ID, want)
		}
	}
}

func TestSnapshotOfUnnamedMembersIsKnownByTheOldAddress(t *testing.T) {
	w := stories.Serving().Gone("m1", "m2", "m3").Snapshot(50)
	w.Facts.Hosts[0].Snapshots[0].DB.Value.Members = []cluster.MemberEntry{{ID: 7, PeerURLs: peerURLs("10.0.0.2")}}
	w.Facts.Config.Members[1].PeerURLs = peerURLs("10.0.1.2")
	if _, c := chosen(w); c.ID != "" {
		t.Errorf("without a move: got %s, want no source", c.ID)
	}
	w.Facts.Config.Moves = cluster.Moves{{From: "10.0.0.2", To: "10.0.1.2"}}
	if _, c := chosen(w); c.Revision.Value != 50 {
		t.Errorf("got %q, want the snapshot", c.ID)
	}
}

// The facts do not show whether the host's name has changed.
func TestNodeNameDiffersFromHostName(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms()
	w.Facts.Hosts[1].Reached.Value.Hostname = "cp-2"
	w.Node("m2").AddressUse = cluster.Is(cluster.AddressFacts{NodeName: "m2"})
	const want = "the host is named cp-2, but the kubelet's certificate is for the node m2"
	if got := diagnose.Diagnose(w.Facts).Outages; len(got) != 1 || got[0].Link.Why.String() != want {
		t.Errorf("got the outages %+v, want one that says %q", got, want)
	}
}
