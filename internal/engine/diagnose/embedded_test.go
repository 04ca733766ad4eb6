package diagnose_test

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestHealthyServersHaveNoFindings(t *testing.T) {
	d := diagnose.Diagnose(stories.HealthyServers().Facts)
	if d.Scenario != diagnose.Healthy || len(d.Findings)+len(d.Unknown)+len(d.Unjudged) > 0 {
		t.Errorf("got %s", answer(d, ""))
	}
}

func TestServerFailures(t *testing.T) {
	type W = *stories.World
	const repair = "salvor recover"
	all := []string{"m1", "m2", "m3"}
	expire := func(w W) W { return w.Certs(w.Facts.At.Add(-time.Hour), w.Facts.At.Add(-time.Minute)) }
	for name, x := range map[string]struct {
		change       func(W)
		scenario     diagnose.Scenario
		cause        rules.Code
		source, next string
	}{
		"stopped":               {func(w W) { w.ServerDown("m2") }, diagnose.Stopped, rules.MemberStopped, "quorum", repair},
		"empty":                 {func(w W) { w.RestartedEmpty("m1").Fingerprint("m1", "ca").Digest.Value = "new" }, diagnose.OtherCluster, rules.SingleMemberBoot, "quorum", repair},
		"empty, others stopped": {func(w W) { w.RestartedEmpty("m1").ServerDown("m2", "m3") }, diagnose.Stopped, rules.SingleMemberBoot, "disks", repair},
		"empty, one survivor":   {func(w W) { w.RestartedEmpty("m1").ServerDown("m2", "m3").Gone("m2") }, diagnose.MajorityLost, rules.DataDirLost, "survivor:m3", repair},
		"empty and crashed":     {func(w W) { w.CrashedEmpty("m1") }, diagnose.MemberLost, rules.DataDirLost, "quorum", repair},
		"crashed, one survivor": {func(w W) { w.CrashedEmpty("m1").ServerDown("m2", "m3").Gone("m2") }, diagnose.MajorityLost, rules.DataDirLost, "survivor:m3", repair},
		"crashed, and one lags": {func(w W) {
			w.CrashedEmpty("m1").ServerDown("m2", "m3")
			log := &w.Member("m3").Disk.Value.Log.Value
			log.LastIndex, log.ReachIndex, log.Commit = log.LastIndex+1, log.LastIndex+1, log.LastIndex+1
		}, diagnose.Stopped, rules.DataDirLost, "disks", repair},
		"SQLite": {func(w W) { w.OnSQLite("m1") }, diagnose.MemberLost, rules.ServerOnSQLite, "quorum", repair},
		"SQLite, one survivor": {func(w W) {
			ready := *w.API("m1")
			*w.OnSQLite("m1").ServerDown("m2", "m3").Gone("m2").API("m1") = ready
		}, diagnose.MajorityLost, rules.ServerOnSQLite, "survivor:m3", repair},
		"reset beside a quorum": {func(w W) { w.ClusterReset("m1") }, diagnose.OtherCluster, rules.ResetUnfinished, "quorum", repair},
		"reset, others stopped": {func(w W) { w.ClusterReset("m1").ServerDown("m2", "m3") }, diagnose.Stopped, rules.ResetUnfinished, "disks", repair},
		"reset, others lost":    {func(w W) { w.ClusterReset("m1").ServerDown("m2", "m3").Gone("m2", "m3") }, diagnose.Stopped, rules.ResetUnfinished, "disks", repair},
		"reset and used since":  {func(w W) { w.ClusterReset("m1").ServerDown("m2", "m3").Server("m1").Obstacles = nil }, diagnose.Rewound, rules.ResetUnfinished, "survivor:m1", "salvor restore survivor:m1"},
		"tombstone":             {func(w W) { w.ServerDown("m1").Obstructed("m1", cluster.ObstacleTombstone) }, diagnose.MemberLost, rules.MemberRemoved, "quorum", repair},
		"newer CA": {func(w W) {
			w.ServerDown("m2").Obstructed("m2", cluster.ObstacleNewerFile).Fingerprint("m2", "ca").Digest.Value = "new"
		}, diagnose.Stopped, rules.NewerFiles, "quorum", repair},
		"expired and down":    {func(w W) { expire(w).ServerDown(all...) }, diagnose.Stopped, rules.CertExpired, "disks", repair},
		"expired and serving": {func(w W) { expire(w) }, diagnose.Degraded, rules.CertExpired, "quorum", "salvor cluster certs renew"},
		"no token on one":     {func(w W) { w.ServerDown("m2").Server("m2").Tokens = nil }, diagnose.Stopped, rules.TokenWrong, "quorum", repair},
		"expired and rejecting clients": {func(w W) {
			for _, n := range all {
				expire(w).ServerDown(n).Member(n).Process.Value.Running = true
				w.Member(n).Live = cluster.Unknown[cluster.LiveMember]("certificate has expired")
			}
		}, diagnose.CertsExpired, rules.CertExpired, "disks", "salvor cluster certs renew"},
		"no token anywhere": {func(w W) {
			for _, n := range all {
				w.ServerDown(n).Server(n).Tokens = nil
			}
		}, diagnose.Blocked, rules.TokenMissing, "disks", "salvor explain k3s-token-missing"},
		"Rancher": {func(w W) { w.ServerDown(all...).Gone("m2", "m3").Server("m1").ManagedBy = "Rancher" }, diagnose.MajorityLost, rules.DataDirLost, "survivor:m1", "salvor explain k3s-managed-by-rancher"},
	} {
		w := stories.HealthyServers()
		x.change(w)
		d := diagnose.Diagnose(w.Facts)
		if source, _ := d.Chosen(); d.Scenario != x.scenario || d.Cause == nil || d.Cause.Code != x.cause || source.ID != x.source || d.Next != x.next {
			t.Errorf("%s: got %s", name, answer(d, ""))
		}
	}
}

// Members that were removed on purpose keep a longer member list than the one that is left.
func TestShrunkClusterIsNotSeparate(t *testing.T) {
	w := stories.HealthyServers().ServerDown("m2", "m3")
	list := &w.Member("m1").Live.Value.Members.Value
	*list = (*list)[:1]
	if d := diagnose.Diagnose(w.Facts); d.Members[0].State != cluster.StateServing {
		t.Errorf("got %s", answer(d, ""))
	}
}

func TestServerCrashLoopKeepsTheFingerprint(t *testing.T) {
	w := stories.HealthyServers().ServerDown("m2")
	want := diagnose.Diagnose(w.Facts).Fingerprint()
	w.Member("m2").Process.Value.Running, w.Kube("m2").Kubelet.Value.Process.Value, w.API("m2").Layer = true, true, cluster.LayerTCP
	for _, reason := range []cluster.Reason{cluster.ReasonRefused, cluster.ReasonSilent} {
		w.Member("m2").Live.Reason = reason
		if d := diagnose.Diagnose(w.Facts); d.Fingerprint() != want {
			t.Errorf("%s: the fingerprint changed: %s", reason, answer(d, ""))
		}
	}
}

func TestServersGetNoKubeadmAdvice(t *testing.T) {
	for _, x := range stories.Fixtures() {
		w := stories.HealthyControlPlane()
		if x.Break(w); w.Facts.Config.Managed != nil {
			continue
		}
		for _, f := range diagnose.Diagnose(w.AsServers().Facts).Findings {
			for _, text := range []i18n.Text{f.Text, f.Code.Repair(), f.Code.WrongRepair()} {
				if s := rules.ServerVariant(text).String(); strings.Contains(strings.ReplaceAll(s, "kubeadm-flags.env", ""), "kubeadm") || strings.Contains(s, "%!") {
					t.Errorf("%s: %s", f.Code, s)
				}
			}
		}
	}
}

// Servers that have started empty must not outvote the one that has the recorded cluster.
func TestRecordedClusterIsNotSeparate(t *testing.T) {
	w := stories.HealthyServers().ClusterReset("m3")
	w.Facts.Config.Identity.KubeSystemUID = "uid"
	w.Member("m1").Live.Value.KubeSystemUID, w.Member("m2").Live.Value.KubeSystemUID = cluster.Is("new"), cluster.Is("new")
	d := diagnose.Diagnose(w.Facts)
	if source, _ := d.Chosen(); source.Member != "m3" {
		t.Errorf("got %s", answer(d, ""))
	}
}

// After a failed restore, the cluster's data is in the directory that k3s moved aside.
func TestCopyOfEmptyServerIsNoSource(t *testing.T) {
	w := stories.HealthyServers().WithoutVault()
	w.Facts.Config.Identity.KubeSystemUID = "uid"
	old := cluster.CopyFacts{Path: "/d/etcd-old-1", Disk: w.Member("m1").Disk, Hazards: w.Member("m1").Hazards}
	empty := old
	empty.Path, empty.Hazards.Value.System, empty.Disk.Value.DB.Value.Revision = "/d/etcd-backup-2", "new", 500
	w.ServerDown("m2", "m3").Gone("m2", "m3").RestartedEmpty("m1").Facts.Hosts[0].Copies = []cluster.CopyFacts{empty, old}
	d := diagnose.Diagnose(w.Facts)
	if source, _ := d.Chosen(); source.Path != old.Path {
		t.Errorf("got %s", answer(d, ""))
	}
}

func TestExpiredServerHasOneAlarm(t *testing.T) {
	w := stories.HealthyServers().ExpireCert("apiserver", "m1", "m2").ExpireCert("kubelet-client", "m1")
	d := diagnose.Diagnose(w.Certs(w.Facts.At.Add(-time.Hour), w.Facts.At.Add(-time.Minute)).Facts)
	if len(d.Alarms()) != len(d.Members) {
		t.Errorf("got %s", answer(d, ""))
	}
}

func TestLossMentionsSQLite(t *testing.T) {
	for want, w := range map[bool]*stories.World{true: stories.HealthyServers().OnSQLite("m1"), false: stories.HealthyServers().ServerDown("m1").Gone("m1")} {
		if source, _ := diagnose.Diagnose(w.Facts).Chosen(); source.Loss.SeparateSQLite != want {
			t.Errorf("got the loss %+v, want SeparateSQLite to be %v", source.Loss, want)
		}
	}
}

// A server that was reset soon passes the others' revision, but can still lack their last writes.
func TestResetServerMayLackWrites(t *testing.T) {
	w := stories.HealthyServers()
	live, process := w.Member("m1").Live, w.Member("m1").Process
	m := w.ClusterReset("m1").ServerDown("m2", "m3").Member("m1")
	live.Value.Members.Value, live.Value.Revision, live.Value.Index, live.Value.AppliedIndex = m.Disk.Value.DB.Value.Members, 500, 600, 600
	m.Live, m.Process, w.Server("m1").Obstacles = live, process, nil
	if d := diagnose.Diagnose(w.Facts); d.Level.Data != diagnose.DUnknown {
		t.Errorf("while the others have data: got %s", answer(d, ""))
	}
	if d := diagnose.Diagnose(w.Gone("m2", "m3").Facts); d.Level.Data != diagnose.D0 {
		t.Errorf("without other data: got %s", answer(d, ""))
	}
}
