package heal

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// Of all known failures, only those listed here are repaired unattended.
func TestRepairableFailures(t *testing.T) {
	worlds := map[string]*stories.World{}
	for name, s := range stories.All() {
		worlds[name] = s.World
	}
	for _, f := range stories.Fixtures() {
		worlds[string(f.Code)] = stories.HealthyControlPlane()
		f.Break(worlds[string(f.Code)])
	}
	got := "\n"
	for _, name := range slices.Sorted(maps.Keys(worlds)) {
		if s := Assess(worlds[name].Facts, diagnose.Diagnose(worlds[name].Facts), ""); s.Repair != "" && s.Doubt.Key == "" {
			got += fmt.Sprintln(name+":", s.Repair, s.Host, "by", s.By)
		}
	}
	const want = `
etcd-already-bootstrapped: replace-member hm2 by hm2
etcd-cluster-id-mismatch: replace-member hm3 by hm3
etcd-data-dir-lost: replace-member hm2 by hm2
etcd-db-behind-snapshot: replace-member hm2 by hm2
etcd-db-damaged: replace-member hm2 by hm2
etcd-db-lists-old-members: replace-member hm2 by hm2
etcd-db-truncated: replace-member hm2 by hm2
etcd-nospace-alarm: clear-space hm1 by hm1
etcd-quota-full-of-data: clear-space hm1 by hm1
etcd-silent-rebootstrap: replace-member hm3 by hm3
etcd-snap-db-missing: replace-member hm2 by hm2
etcd-wal-behind-db: replace-member hm2 by hm2
etcd-wal-damaged: replace-member hm2 by hm2
etcd-wal-missing: replace-member hm2 by hm2
etcd-wiped-member-rejoined: replace-member hm2 by hm2
host-unreachable: order-machine hm2 by hm1
k3s-cannot-rejoin: replace-member hm2 by hm2
no-space: clear-space hm1 by hm1
node-reset: join-machine hm2 by hm2
`
	if got != want {
		t.Errorf("got%swant%s", got, want)
	}
}

func observations(story string) (all []Observation) {
	at, term := time.Unix(0, 0), uint64(1)
	for _, c := range story {
		s := Observation{Need: Need{cluster.ReplaceMember, "b", "b"}, Agreed: c != 'a'}
		switch at = at.Add(time.Minute); c {
		case '-':
			s.Need = Need{}
		case 'e':
			term++
		case 'z':
			at = at.Add(25 * time.Hour)
		case 'd':
			s.Doubt = i18n.Stored("heal.login", "a")
		case 's':
			s.Repair = cluster.ClearSpace
		case 'g':
			s.Repair = cluster.OrderMachine
		case 'G':
			s.Repair, s.Doubt = cluster.OrderMachine, i18n.Stored("heal.also", "disk-full", "c")
		case 'j':
			s.Repair = cluster.JoinMachine
		}
		s.At, s.Term = at, term
		all = append(all, s)
	}
	return all
}

// Each letter is one observation: - is healthy, and x is a lost member. The same member is lost
// after an election (e), a day later (z), without a second healer (a), or with a doubt (d). s is
// NOSPACE, and g is an unreachable host.
func TestDecide(t *testing.T) {
	c := cluster.Heal{May: []cluster.Repair{cluster.ReplaceMember, cluster.OrderMachine}, GoneAfter: cluster.Duration(5 * time.Minute)}
	for story, want := range map[string]string{
		"xxxxx": "3 ", "xx-xx-xx": "", "xxexx": "5 ", "xxzx": "", "ssx": "", "d-d-d": "",
		"xexexexexexe": "12heal.unsteady ", "aaaax": "3heal.alone 5 ", "dddxxx": "3heal.login 6 ", "sss": "3heal.unapproved ",
		"xxx-xxxzxx": "3 7heal.limit 1510 ", "ggggg-gggggg": "12 ",
	} {
		got := ""
		for _, d := range Replay(c, observations(story)) {
			got += fmt.Sprint(d.At.Unix()/60, d.Call.Key, " ")
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", story, got, want)
		}
	}
}

func TestConfer(t *testing.T) {
	last := func(story string) State { return State{Last: observations(story)[0]} }
	for i, c := range []struct {
		mine  string
		other cluster.Known[Status]
		want  string
	}{
		{"x", cluster.Is(Status{State: last("x")}), "true"}, {"x", cluster.Is(Status{State: last("z")}), "false"},
		{"x", cluster.Is(Status{State: last("d")}), "false"}, {"x", cluster.Is(Status{State: last("s")}), "false"},
		{"x", cluster.Is(Status{Off: "Li"}), "falseheal.is-off"}, {"-", cluster.Is(Status{Off: "Li"}), "false"},
		{"x", cluster.Is(Status{Terminals: 1}), "falseheal.login"}, {"x", cluster.Unknown[Status]("away"), "falseheal.unasked"},
		{"g", cluster.Is(Status{State: State{Ordered: []string{"b"}}}), "falseheal.ordered"}, {"G", cluster.Is(Status{State: State{Ordered: []string{"b"}}}), "falseheal.also"},
		{"-", cluster.Is(Status{Off: repairing}), "falseheal.is-off"}, {"-", cluster.Is(Status{Off: repairing, Busy: true}), "false"},
		{"g", cluster.Unknown[Status]("away"), "false"},
		{"j", cluster.Is(Status{State: last("j")}), "trueheal.unordered"}, {"j", cluster.Is(Status{State: State{Last: last("j").Last, Ordered: []string{"b"}}}), "true"},
	} {
		s := last(c.mine).Last
		s.Agreed = false
		s.ConsultPeers(cluster.Heal{}, "a", map[string]cluster.Known[Status]{"a": cluster.Is(Status{State: last(c.mine)}), "b": c.other})
		if got := fmt.Sprint(s.Agreed, s.Doubt.Key); got != c.want {
			t.Errorf("case %d: got %s, want %s", i, got, c.want)
		}
	}
}

func TestCheckPlan(t *testing.T) {
	c := cluster.Heal{May: cluster.Repairs()}
	p, err := plan.Compose(plan.TaskReplace, stories.HealthyControlPlane().Facts.Config, "c", plan.OneAfterAnother("hm1", action.StopMember{Member: "m1"}))
	if err != nil || CheckPlan(c, p, "hm1") != nil || CheckPlan(c, p, "hm2") == nil {
		t.Errorf("only its own healer may stop a member: %v", err)
	}
	if p.Loss.Proven = false; CheckPlan(c, p, "hm1") == nil {
		t.Error("a plan that is not proven lossless was allowed")
	}
}

func TestKillSwitchBlocksRepairs(t *testing.T) {
	f, s := Store(t.TempDir()), State{}
	if err := f.SetKillSwitch("Li"); err != nil {
		t.Fatal(err)
	}
	if _, err := f.BeginRepair(); err == nil {
		t.Error("BeginRepair succeeded although the kill switch is set")
	}
	s.RecallSwitches(map[string]cluster.Known[Status]{"b": cluster.From(f.Status())})
	for range 2 {
		away := map[string]cluster.Known[Status]{"b": {}}
		if s.RecallSwitches(away); away["b"].Value.Off != "Li" {
			t.Errorf("got %+v, want the unreachable host's kill switch to stay set", away)
		}
	}
}

// Healers wait only for a running repair. After one that failed or was killed, they must notify an
// operator.
func TestWaitsOnlyForRunningRepair(t *testing.T) {
	f, s := Store(t.TempDir()), observations("x")[0]
	awaits := func(s Observation) bool {
		return s.OtherRepairInProgress(map[string]cluster.Known[Status]{"b": cluster.From(f.Status())})
	}
	end, err := f.BeginRepair()
	if err = errors.Join(err, f.Save(State{Repairs: []Decision{{At: s.At}}})); err != nil {
		t.Fatal(err)
	}
	if !awaits(s) || awaits(Observation{At: s.At.Add(longestRepair)}) || awaits(Observation{At: s.At, Doubt: i18n.Stored(string(tooFew), 1, 3)}) {
		t.Error("a repair is awaited while it runs, unless it hangs or the quorum is gone")
	}
	end()
	if status, _ := f.Status(); awaits(s) || status.Off != repairing {
		t.Errorf("after the repair ended: got %+v, want no waiting and the kill switch still set", status)
	}
}

// A host whose files were restored from a backup is compared with the other hosts before it joins.
func TestJoinStopsAtSecondFault(t *testing.T) {
	need := Need{cluster.JoinMachine, "hm2", "hm2"}
	for codes, want := range map[string]string{
		"etcd-data-dir-lost": "", "": "heal.unsteady", "etcd-cluster-id-mismatch": "heal.unsteady", "etcd-data-dir-lost etcd-cluster-id-mismatch": string(tooFew),
		"etcd-data-dir-lost encryption-config-differs": "heal.also", "etcd-data-dir-lost service-account-key-differs": "heal.also",
	} {
		w := worldWithFailures(codes)
		if got := RecheckJoin(w.Facts, diagnose.Diagnose(w.Facts), need); got.Key != want {
			t.Errorf("%s: %q (%s), want %q", codes, got.Key, got, want)
		}
	}
}

func TestWaitsForReplacementHost(t *testing.T) {
	c := cluster.Heal{GoneAfter: cluster.Duration(5 * time.Minute)}
	order := []Decision{{At: time.Unix(0, 0), Need: Need{cluster.OrderMachine, "b", "a"}}}
	for look, want := range map[[2]string]int{{"b", string(notThereYet)}: 5, {"b", string(notRepairable)}: 5, {"c", string(notRepairable)}: 3, {"b", "heal.also"}: 3} {
		var k Streak
		minute := 1
		for minute < 10 && k.Decide(c, Observation{At: time.Unix(int64(60*minute), 0), Down: look[0], Doubt: i18n.Stored(look[1])}, order).Call.Key == "" {
			minute++
		}
		if minute != want {
			t.Errorf("%v: an operator is notified after %d minutes, want %d", look, minute, want)
		}
	}
}

// worldWithFailures returns a healthy cluster with the failures that have the given codes.
func worldWithFailures(codes string) *stories.World {
	w := stories.HealthyControlPlane()
	for _, f := range stories.Fixtures() {
		if slices.Contains(strings.Fields(codes), string(f.Code)) {
			f.Break(w)
		}
	}
	return w
}

// A host that is being installed responds, but does not have Salvor yet.
func TestHostBeingInstalledDoesNotHideSecondFault(t *testing.T) {
	for host, want := range map[string]string{"hm2": string(notRepairable), "hm1": "heal.also"} {
		w := worldWithFailures("host-unreachable")
		w.Facts.Hosts[1].StillListening = []string{"sshd"}
		d := diagnose.Diagnose(w.Facts)
		d.Findings = append(d.Findings, rules.Finding{Code: "kubelet-down", Subject: host})
		if got := Assess(w.Facts, d, ""); got.Doubt.Key != want || got.Down != "hm2" {
			t.Errorf("no kubelet on %s: %+v, want %s", host, got, want)
		}
	}
}

func TestRemember(t *testing.T) {
	st := State{Ordered: []string{"hm2"}}
	look := func(codes, mount string) (s Observation, back []string) {
		f := worldWithFailures(codes).Facts
		f.Hosts[1].Members[0].Mount = cluster.Is(cluster.FileSystem{MountPoint: mount})
		back = st.Remember(f, diagnose.Diagnose(f), "hm1", &s)
		return s, back
	}
	if _, back := look("etcd-data-dir-lost", "/data"); len(back) > 0 {
		t.Errorf("got %v as back, want none while the member is lost", back)
	}
	if _, back := look("", "/data"); !slices.Equal(back, []string{"hm2"}) || len(st.Ordered) > 0 {
		t.Errorf("got back %v and ordered %v, want hm2 and none", back, st.Ordered)
	}
	for mount, want := range map[string]string{"/data": "", "/": "heal.mount"} {
		if s, _ := look("etcd-data-dir-lost", mount); s.Doubt.Key != want {
			t.Errorf("member lost on another host, with mount %s: got %q, want %q", mount, s.Doubt.Key, want)
		}
	}
	order, join := Decision{At: time.Unix(1, 0), Need: Need{cluster.OrderMachine, "b", "a"}}, Decision{At: time.Unix(2, 0), Need: Need{cluster.JoinMachine, "b", "b"}}
	if Joined("b", []Decision{order}) || !Joined("b", []Decision{join, order}) {
		t.Error("want Joined to be true only after a repair that follows the order")
	}
}

// A wiped member can rejoin on its own with different data, which must not count as healthy.
func TestDisagreeingMembersAreNotHealthy(t *testing.T) {
	f := worldWithFailures("etcd-members-disagree").Facts
	if s := Assess(f, diagnose.Diagnose(f), ""); s.Repair != "" || s.Doubt.Key != "heal.disagree" {
		t.Errorf("got %+v, want the doubt heal.disagree and no repair", s)
	}
}
