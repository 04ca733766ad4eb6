package diagnose_test

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// makeUnobservable makes the status and the disks of running members unknown.
func makeUnobservable(w *stories.World, live, disk cluster.Reason, ns ...string) {
	for _, n := range ns {
		w.Member(n).Live = cluster.WithReason(live, cluster.Unknown[cluster.LiveMember]("it was not asked"))
		w.Member(n).Disk = cluster.WithReason(disk, cluster.Unknown[cluster.DataDir]("it was not read"))
	}
	w.NoEtcd()
}

// actions returns the allowed actions.
func actions(d diagnose.Diagnosis) string {
	var out []string
	for _, a := range d.Allowed {
		out = append(out, a.Action)
	}
	return strings.Join(out, " ")
}

// Facts that could not be read because of a timeout or permissions are named with their remedy. The
// operator is not told to restore access to a host that was reached.
func TestUnobservedFactsNameTheirRemedy(t *testing.T) {
	all := []string{"m1", "m2", "m3"}
	for name, x := range map[string]struct {
		with              func(w *stories.World)
		next, tells, acts string
	}{
		"timeout": {func(w *stories.World) { makeUnobservable(w, cluster.ReasonCutOff, cluster.ReasonCutOff, all...) },
			"salvor diagnose --verbose", "unknown.disk-time", diagnose.ActReadRest},
		"hung, and no time for the files": {func(w *stories.World) { makeUnobservable(w, cluster.ReasonSilent, cluster.ReasonSilent, all...) },
			"salvor diagnose --verbose", "unknown.disk-time", diagnose.ActReadRest},
		"no permission": {func(w *stories.World) {
			makeUnobservable(w, cluster.ReasonRefused, cluster.ReasonDenied, all...)
			for i := range w.Facts.Config.Hosts {
				w.Facts.Config.Hosts[i].Via = cluster.ViaLocal
			}
		}, "sudo salvor diagnose", "unknown.disk-rights", diagnose.ActReadRest},
		"no permission over SSH": {func(w *stories.World) { makeUnobservable(w, cluster.ReasonRefused, cluster.ReasonDenied, all...) },
			"salvor diagnose --verbose", "unknown.disk-rights", diagnose.ActReadRest},
		"not reached": {func(w *stories.World) { w.Unreached(all...) }, "salvor diagnose --verbose", "unknown.host", diagnose.ActReachHosts},
		"both": {func(w *stories.World) {
			makeUnobservable(w, cluster.ReasonCutOff, cluster.ReasonCutOff, "m2", "m3")
			w.Unreached("m1")
		}, "salvor diagnose --verbose", "unknown.host", diagnose.ActReachHosts + " " + diagnose.ActReadRest},
	} {
		w := stories.HealthyControlPlane()
		for i := range w.Facts.Config.Hosts {
			w.Facts.Config.Hosts[i].Via = cluster.ViaSSH
		}
		x.with(w)
		d := diagnose.Diagnose(w.Facts)
		if d.Scenario != diagnose.Unreachable || d.Level.Data != diagnose.DUnknown || actions(d) != x.acts || d.Next != x.next {
			t.Errorf("%s: got %s %s, actions %q and next %q, want %q and %q", name, d.Scenario, d.Level, actions(d), d.Next, x.acts, x.next)
		}
		if len(d.Unknown) == 0 || d.Unknown[0].Key != x.tells || diagnose.HowToObserve(d.Unknown[0]).IsZero() {
			t.Errorf("%s: unknown %+v, want %s", name, d.Unknown, x.tells)
		}
		for _, lang := range []i18n.Language{i18n.English, i18n.Chinese} {
			text := d.Summary.In(lang)
			for _, a := range d.Allowed {
				text += a.Text.In(lang)
			}
			for _, n := range all {
				if strings.Count(text, n) != 2 {
					t.Errorf("%s: %s is named %d times, want once in the summary and once in the advice: %s", name, n, strings.Count(text, n), text)
				}
			}
		}
		if f, ok := find(d, rules.MemberStuck); ok && strings.Contains(f.Text.In(i18n.English), cluster.CutOff) {
			t.Errorf("%s: a member whose query was cut off is reported as unresponsive: %+v", name, f)
		}
	}
}

// A quorum is serving, and nothing could be read about the third member.
func TestUnobservedMember(t *testing.T) {
	w := stories.HealthyControlPlane().Dead("m2")
	w.Facts.Config.Hosts[1].Via = cluster.ViaLocal
	w.Member("m2").Process = cluster.WithReason(cluster.ReasonDenied, cluster.Unknown[cluster.ProcessFacts]("process 7 is an etcd whose files may not be looked at: run salvor as root or as its user"))
	w.Member("m2").Disk = cluster.WithReason(cluster.ReasonDenied, cluster.Unknown[cluster.DataDir]("open /d: permission denied"))
	d := diagnose.Diagnose(w.Facts)
	if d.Scenario != diagnose.Degraded || d.Summary.Key != "scenario.unseen" || d.Next != "sudo salvor diagnose" || !strings.Contains(actions(d), diagnose.ActReadRest) {
		t.Errorf("got %s (%s), next %q and actions %s, want advice to run as root", d.Scenario, d.Summary, d.Next, actions(d))
	}
}

// Before 3.6, etcd shows its quota only in its metrics and on its command line.
func TestQuotaOfOlderEtcd(t *testing.T) {
	for name, x := range map[string]struct {
		quota int64
		flag  []string
		near  bool
	}{
		"none":    {0, nil, true},
		"metrics": {8 << 30, nil, false},
		"flag":    {0, []string{"etcd", "--quota-backend-bytes=8589934592"}, false},
	} {
		w := stories.HealthyControlPlane()
		m := w.Member("m2")
		m.Live.Value.DBQuota, m.Metrics.Value.Quota = 0, x.quota
		m.Live.Value.DBSize, m.Live.Value.DBInUse = 3<<30, 3<<30
		if x.flag != nil {
			m.Process.Value.Command = x.flag
		}
		if _, near := find(diagnose.Diagnose(w.Facts), rules.NearQuota); near != x.near {
			t.Errorf("quota from %s: near it %v, want %v", name, near, x.near)
		}
	}
}

// An unreadable snapshot location may hold the newest snapshot, and its file system is unknown.
func TestUnreadableSnapshotLocation(t *testing.T) {
	w := stories.HealthyControlPlane().Gone("m1", "m2", "m3")
	var h *cluster.HostFacts
	for i := range w.Facts.Hosts {
		if len(w.Facts.Hosts[i].Node.Places) > 0 {
			h = &w.Facts.Hosts[i]
		}
	}
	if h == nil {
		t.Fatal("no host has a snapshot location")
	}
	for i, f := range h.Node.FileSystems {
		if f.Value.Role == "snapshots" { // a missing directory reports its parent's file system
			h.Node.FileSystems[i].Value.Device = deviceOf(h, "etcd-data")
		}
	}
	has := func(d diagnose.Diagnosis) bool {
		for _, u := range d.Unknown {
			if u.Key == "unknown.place" {
				return true
			}
		}
		return false
	}
	d := diagnose.Diagnose(w.Facts)
	if _, same := find(d, rules.BackupSameDisk); !same || has(d) {
		t.Errorf("readable location: same disk = %v with unknown %v, want true and none", same, d.Unknown)
	}
	h.Node.Places[0].Files = cluster.Unknown[int]("no such file or directory")
	d = diagnose.Diagnose(w.Facts)
	if _, same := find(d, rules.BackupSameDisk); same || !has(d) {
		t.Errorf("missing location: same disk = %v with unknown %v, want false and the location", same, d.Unknown)
	}
}

func deviceOf(h *cluster.HostFacts, role string) uint64 {
	for _, f := range h.Node.FileSystems {
		if f.Value.Role == role {
			return f.Value.Device
		}
	}
	return 0
}

// A WAL that ends where the chosen one does is not described as behind it.
func TestEqualSurvivorsAreNotBehind(t *testing.T) {
	w := stories.HealthyControlPlane().Gone("m3").Dead("m1").Dead("m2").Damaged("m2", cluster.DamageWAL)
	for _, c := range diagnose.Diagnose(w.Facts).Candidates {
		if c.Why.Key == "candidate.behind" && c.Why.Args[0] == c.Why.Args[2] && c.Why.Args[1] == c.Why.Args[3] {
			t.Errorf("%s is behind itself: %s", c.ID, c.Why)
		}
	}
}

func TestSummaryNamesTheHostThatAQuorumNeeds(t *testing.T) {
	opaque := stories.Serving().Gone("m2").Unreached("m3")
	makeUnobservable(opaque, cluster.ReasonLogin, cluster.ReasonLogin, "m1")
	for want, w := range map[string]*stories.World{
		"scenario.quorum-needs": stories.Serving().Dead("m1").Gone("m2").Unreached("m3"),
		"scenario.unreachable":  opaque,
	} {
		if s := diagnose.Diagnose(w.Facts).Summary; s.Key != want {
			t.Errorf("summary %s, want %s: %s", s.Key, want, s)
		}
	}
}
