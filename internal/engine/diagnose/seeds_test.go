package diagnose_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// Seeds are real incidents in which the wrong repair was made. Each must get the diagnosis that would
// have prevented that.

// seeds returns a builder for each incident.
func seeds() map[string]func() *stories.World {
	return map[string]func() *stories.World{"quota": seedQuota, "full disks": seedFullDisks, "power cut": seedPowerCut, "two weeks": seedTwoWeeks,
		"largest db": seedLargestDB, "stopped": func() *stories.World { return stories.HealthyControlPlane().WithoutVault().Dead("m1", "m2", "m3") }}
}

func seedQuota() *stories.World {
	w := stories.HealthyControlPlane().WithoutVault()
	nospace(w)
	return w.Logged("m1", "kube-apiserver", cluster.CauseNoSpaceQuota, 40)
}

func seedFullDisks() *stories.World {
	w := stories.HealthyControlPlane().WithoutVault()
	w.Dead("m1", "m2", "m3")
	for _, n := range []string{"m1", "m2", "m3"} {
		w.Member(n).Space.Value.FreeBytes = 0
		w.Logged(n, "etcd", cluster.CauseDiskFull, 5)
	}
	w.Facts.Hosts[0].Snapshots[0].Modified = w.Facts.At.Add(-2 * time.Hour)
	return w
}

func seedPowerCut() *stories.World {
	w := stories.HealthyControlPlane().WithoutVault()
	w.Dead("m1", "m2", "m3")
	for i, n := range []string{"m1", "m2", "m3"} {
		w.Damaged(n, cluster.DamageTornTail)
		w.Facts.Hosts[i].Reached.Value.Clock = w.Facts.At.AddDate(-6, 0, 0)
		w.Logged(n, "kube-apiserver", cluster.CauseEtcdUnreachable, 9)
	}
	w.Facts.Hosts[0].Snapshots[0].Modified = w.Facts.At.Add(-5 * time.Hour)
	w.Facts.Hosts[0].Snapshots[0].Path = "/backup/etcd-0400.db"
	return w
}

func seedTwoWeeks() *stories.World {
	w := stories.HealthyControlPlane().WithoutVault()
	w.Gone("m2", "m3").NoQuorum("m1")
	s := &w.Facts.Hosts[0].Snapshots[0]
	s.Modified = w.Facts.At.Add(-14 * 24 * time.Hour)
	s.Hazards.Value.Webhooks = []cluster.Webhook{{Object: "MutatingWebhookConfiguration/kruise", Name: "mpod.kb.io", Service: "kruise-system/kruise-webhook-service", Intercepts: []string{"pods"}}}
	return w
}

func seedLargestDB() *stories.World {
	w := stories.HealthyControlPlane().WithoutVault()
	w.Dead("m1", "m2", "m3").Damaged("m1", cluster.DamageWAL).Damaged("m2", cluster.DamageDB)
	w.Member("m1").Disk.Value.DB.Value.Revision = 95
	w.Member("m1").Disk.Value.Log.Value.LastIndex = 50
	w.Member("m3").Disk.Value.Log.Value.LastIndex = 130
	return w
}

func mustForbidRestore(t *testing.T, d diagnose.Diagnosis) {
	t.Helper()
	for _, a := range d.Allowed {
		if a.Action == diagnose.ActRestore {
			t.Errorf("a restore is allowed: %s %s", d.Scenario, d.Level)
		}
	}
	for _, a := range d.Forbidden {
		if a.Action == diagnose.ActRestore {
			return
		}
	}
	t.Errorf("a restore is not forbidden: %s %s %v", d.Scenario, d.Level, d.Forbidden)
}

// A quota alarm: reads work and writes fail. A restore is the wrong repair.
func TestSeedQuota(t *testing.T) {
	w := seedQuota()
	d := diagnose.Diagnose(w.Facts)
	if d.Scenario != diagnose.NoSpace || d.Cause.Code != rules.NoSpaceAlarm {
		t.Errorf("got %s with cause %+v, want no-space", d.Scenario, d.Cause)
	}
	mustForbidRestore(t, d)
}

// Three full disks. Restoring the snapshot would lose two hours, although freeing space is enough.
func TestSeedFullDisks(t *testing.T) {
	w := seedFullDisks()
	d := diagnose.Diagnose(w.Facts)
	if d.Scenario != diagnose.Blocked || d.Cause.Code != rules.DiskFull || d.Level.Data != diagnose.D0 {
		t.Errorf("got %s %s with cause %+v, want blocked by disk-full with D0", d.Scenario, d.Level, d.Cause)
	}
	mustForbidRestore(t, d)
}

// After a power cut, the hosts boot with a wrong clock, the WALs have torn tails, the certificates
// appear invalid, and there is a snapshot from 04:00.
func TestSeedPowerCut(t *testing.T) {
	w := seedPowerCut()
	d := diagnose.Diagnose(w.Facts)
	if _, ok := find(d, rules.ClockSkew); !ok {
		t.Errorf("got %v, want clock-skew", codesOf(d))
	}
	if c, ok := d.Chosen(); !ok || c.Kind != selection.FromDisks {
		t.Errorf("chose %+v, want the disks as they are", c)
	}
	mustForbidRestore(t, d)
}

// Two members are lost and one is running. A snapshot from two weeks ago has a webhook that would
// block every pod.
func TestSeedTwoWeeks(t *testing.T) {
	w := seedTwoWeeks()
	d := diagnose.Diagnose(w.Facts)
	if c, ok := d.Chosen(); !ok || c.Kind != selection.FromSurvivor || c.Member != "m1" {
		t.Errorf("chose %+v, want the running member", c)
	}
	mustForbidRestore(t, d)
	warned := false
	for _, c := range d.Candidates {
		for _, h := range c.Hazards {
			warned = warned || c.Kind == selection.FromSnapshot && h.Key == "finding."+string(rules.HazardWebhook)
		}
	}
	if !warned {
		t.Error("the webhook in the snapshot is missing from the candidate's hazards")
	}
	w.Gone("m1") // if the snapshot is the only source, the hazard becomes a finding
	if _, ok := find(diagnose.Diagnose(w.Facts), rules.HazardWebhook); !ok {
		t.Error("got no webhook finding, although the snapshot is to be restored")
	}
}

// The db with the highest revision has the shortest WAL, and must not be chosen. Members that are
// merely stopped only need to be started.
func TestSeedLargestDB(t *testing.T) {
	w := seedLargestDB()
	d := diagnose.Diagnose(w.Facts)
	if c, ok := d.Chosen(); !ok || c.Log != "m3" {
		t.Errorf("chose %+v, want the longest WAL", c)
	}
	mustForbidRestore(t, d)
	w = stories.HealthyControlPlane().WithoutVault()
	w.Dead("m1", "m2", "m3")
	if d = diagnose.Diagnose(w.Facts); d.Scenario != diagnose.Stopped || d.Next != "salvor recover" {
		t.Errorf("stopped members: got %s and %q, want stopped and salvor recover", d.Scenario, d.Next)
	}
	mustForbidRestore(t, d)
}

// The same power cut with correct clocks: the certificates expired long ago, and the restart revealed
// it. This etcd version can lose data if all members lose power.
func TestSeedPowerCutCertificates(t *testing.T) {
	w := stories.HealthyControlPlane().WithoutVault()
	for _, n := range []string{"m1", "m2", "m3"} {
		w.Dead(n).Damaged(n, cluster.DamageTornTail)
		w.Member(n).Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 5, Version: "3.5.4"})
		w.Member(n).Live = cluster.WithReason(cluster.ReasonRejected, cluster.Unknown[cluster.LiveMember]("transport: authentication handshake failed: x509: certificate has expired or is not yet valid"))
		for i := range w.Member(n).Certificates {
			w.Member(n).Certificates[i].Value.NotAfter = w.Facts.At.Add(-40 * 24 * time.Hour)
		}
	}
	d := diagnose.Diagnose(w.Facts)
	if d.Scenario != diagnose.CertsExpired || d.Cause == nil || d.Cause.Code != rules.CertExpired || d.Level.Data != diagnose.D0 {
		t.Errorf("got %s %s with cause %+v, want certs-expired with D0", d.Scenario, d.Level, d.Cause)
	}
	if _, ok := find(d, rules.ClockSkew); ok {
		t.Error("got clock-skew, although the clocks are correct")
	}
	if _, ok := find(d, rules.VersionHazard); !ok {
		t.Error("got no version warning for etcd 3.5.4 after a power cut")
	}
	mustForbidRestore(t, d)
}

// If the disks are really lost, the snapshot from 16:00 is chosen over the one from 04:00.
func TestSeedTwoFiles(t *testing.T) {
	w := stories.HealthyControlPlane().WithoutVault()
	w.Gone("m1", "m2", "m3")
	w.Snapshot(60)
	early, late := &w.Facts.Hosts[0].Snapshots[0], &w.Facts.Hosts[0].Snapshots[1]
	*late = *early
	early.Path, early.Modified, early.DB.Value.Revision = "/backup/etcd/etcd-snapshot-20240315.db", w.Facts.At.Add(-17*time.Hour), 60
	late.Path, late.Modified = "/backup/etcd/etcd-snapshot-20240315-2.db", w.Facts.At.Add(-5*time.Hour)
	if c, ok := diagnose.Diagnose(w.Facts).Chosen(); !ok || c.Path != late.Path {
		t.Errorf("chose %+v, want the later snapshot", c)
	}
	late.Trailer = cluster.TrailerWrong // unless it is corrupted, which `snapshot status` does not show
	if c, ok := diagnose.Diagnose(w.Facts).Chosen(); !ok || c.Path != early.Path {
		t.Errorf("with the later one corrupted: chose %+v, want the earlier one", c)
	}
}

// Two halves of a control plane each report their own leader. Force-deleting the pods of kube-system
// is the wrong repair.
func TestSeedSplit(t *testing.T) {
	w := stories.HealthyControlPlane().WithoutVault()
	stories.OwnCluster(w, "m3")
	w.Objects("m3").Leases.Value[0].Holder = "hm3_c"
	d := diagnose.Diagnose(w.Facts)
	f, ok := find(d, rules.LeadersDisagree)
	if !ok || len(f.CausedBy) == 0 || d.Cause.Code != rules.SingleMemberBoot || d.Scenario != diagnose.OtherCluster {
		t.Errorf("got %s with cause %+v and leases %+v, want a re-bootstrapped member as the cause", d.Scenario, d.Cause, f)
	}
	mustForbidRestore(t, d)
}

// Most nodes fail at once while etcd is serving, so nothing is restored.
func TestSeedManyNodes(t *testing.T) {
	w := stories.HealthyControlPlane().WithoutVault()
	w.EachObjects(func(o *cluster.APIObjects) {
		for i := range o.Nodes.Value {
			o.Nodes.Value[i].Ready, o.Nodes.Value[i].Why = false, "NodeStatusUnknown: Kubelet stopped posting node status."
		}
	})
	d := diagnose.Diagnose(w.Facts)
	if d.Cause == nil || d.Cause.Code != rules.NodesDown || d.Level.Data != diagnose.D0 {
		t.Errorf("got %s %s with cause %+v, want nodes-not-ready-together with D0", d.Scenario, d.Level, d.Cause)
	}
	mustForbidRestore(t, d)
}
