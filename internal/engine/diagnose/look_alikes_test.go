package diagnose_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// lookAlike is a symptom that several failures share, with the facts that distinguish them.
type lookAlike struct {
	name    string
	symptom func(*stories.World)
	// Each case adds the distinguishing fact, and names the finding that must result and those that
	// must not.
	cases []lookAlikeCase
}

type lookAlikeCase struct {
	fact func(*stories.World)
	want rules.Code
	not  []rules.Code
}

func nothing(*stories.World) {}

// The distinguishing fact determines which finding is reported.
func TestLookAlikes(t *testing.T) {
	at := stories.HealthyControlPlane().Facts.At
	expire := func(w *stories.World) {
		w.Dead("m2")
		w.Member("m2").Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 5})
		w.Member("m2").Certificates[1].Value.NotAfter = at.Add(-time.Minute)
	}
	down := func(w *stories.World) {
		w.API("m2").Layer, w.API("m2").Why = cluster.LayerNone, "connection refused"
		w.API("m2").Ready = cluster.Unknown[cluster.APIHealth]("not reached")
	}
	checkLookAlikes(t, []lookAlike{
		{"etcd exits with discovery failed", func(w *stories.World) { w.Dead("m2") }, []lookAlikeCase{
			{func(w *stories.World) { w.Gone("m2").Logged("m2", "etcd", cluster.CauseBootstrapped, 1) }, rules.AlreadyBootstrapped, []rules.Code{rules.WALDamaged, rules.PortInUse}},
			// The member has its WAL: a volume was unmounted and is back, or permissions were wrong.
			{func(w *stories.World) { w.Logged("m2", "etcd", cluster.CauseBootstrapped, 1) }, rules.MemberStopped, []rules.Code{rules.AlreadyBootstrapped, rules.EtcdPermission}},
			{func(w *stories.World) {
				w.Logged("m2", "etcd", cluster.CauseBootstrapped, 1)
				w.Member("m2").Disk.Value.Barred = "/d/m2/member/wal is drwx------ of root, and etcd runs as etcd"
			}, rules.EtcdPermission, []rules.Code{rules.AlreadyBootstrapped}},
			{func(w *stories.World) { w.Logged("m2", "etcd", cluster.CauseTLSFile, 1) }, rules.EtcdTLSFile, []rules.Code{rules.AlreadyBootstrapped, rules.EtcdPermission}},
			{func(w *stories.World) { w.Damaged("m2", cluster.DamageWAL) }, rules.WALDamaged, []rules.Code{rules.AlreadyBootstrapped, rules.WALTornTail}},
			{func(w *stories.World) { w.Damaged("m2", cluster.DamageTornTail) }, rules.WALTornTail, []rules.Code{rules.WALDamaged}},
			{func(w *stories.World) { w.Logged("m2", "etcd", cluster.CausePortInUse, 1) }, rules.PortInUse, []rules.Code{rules.AlreadyBootstrapped}}}},
		{"apply request took too long", func(w *stories.World) { w.Logged("m1", "etcd", cluster.CauseSlowApply, 50) }, []lookAlikeCase{
			{func(w *stories.World) { w.Dead("m2", "m3").NoQuorum("m1") }, rules.QuorumLost, []rules.Code{rules.DiskSlow}},
			{func(w *stories.World) { w.Member("m1").Metrics.Value.FsyncP99 = 4 }, rules.DiskSlow, []rules.Code{rules.QuorumLost}},
			{func(w *stories.World) { w.Dead("m1").Damaged("m1", cluster.DamageBehind) }, rules.WALBehindDB, []rules.Code{rules.DiskSlow}}}},
		{"x509: certificate has expired", expire, []lookAlikeCase{
			{nothing, rules.CertExpired, []rules.Code{rules.ClockSkew, rules.CertNotYetValid}},
			{func(w *stories.World) { // expired according to its own clock only
				w.Member("m2").Certificates[1].Value.NotAfter = at.Add(24 * time.Hour)
				w.Facts.Hosts[1].Reached.Value.Clock = at.AddDate(1, 0, 0)
			}, rules.ClockSkew, nil},
			{func(w *stories.World) { // the clock is in the past, as after a power cut
				w.Member("m2").Certificates[1].Value.NotAfter = at.Add(24 * time.Hour)
				w.Facts.Hosts[1].Reached.Value.Clock = at.AddDate(-6, 0, 0)
			}, rules.ClockSkew, []rules.Code{rules.CertExpired}}}},
		{"the API server restarts all the time", down, []lookAlikeCase{
			{func(w *stories.World) { w.Logged("m2", "kube-apiserver", cluster.CauseBadFlag, 5) }, rules.APIBadFlag, []rules.Code{rules.APIEtcdUnreachable}},
			{func(w *stories.World) { w.Logged("m2", "kube-apiserver", cluster.CauseEtcdUnreachable, 5) }, rules.APIEtcdUnreachable, []rules.Code{rules.APIBadFlag}},
			{func(w *stories.World) { w.Logged("m2", "kernel", cluster.CauseOOM, 1) }, rules.OutOfMemory, []rules.Code{rules.APIBadFlag, rules.APIEtcdUnreachable}},
			{func(w *stories.World) { w.ExpireCert("apiserver-etcd-client", "m2") }, rules.APIEtcdClientExpired, []rules.Code{rules.APIBadFlag}}}},
		{"401 Unauthorized", nothing, []lookAlikeCase{
			{func(w *stories.World) { w.ExpireCert("kubeconfig", "m2") }, rules.KubeconfigExpired, []rules.Code{rules.SAKeyDiffers}},
			{func(w *stories.World) {
				w.Fingerprint("m2", "service-account-public").Digest = cluster.Is("another-digest-there")
			}, rules.SAKeyDiffers, []rules.Code{rules.KubeconfigExpired}}}},
		{"pods are not created, the API is fine", nothing, []lookAlikeCase{
			{func(w *stories.World) { w.Logged("m1", "kube-controller-manager", cluster.CauseWebhook, 9) }, rules.WebhookDeadlock, []rules.Code{rules.NoSpaceAlarm, rules.ControllersDown}},
			{func(w *stories.World) { nospace(w) }, rules.NoSpaceAlarm, []rules.Code{rules.WebhookDeadlock, rules.ControllersDown}},
			{func(w *stories.World) { delete(w.Kube("m2").Running.Value, "kube-scheduler") }, rules.ControllersDown, []rules.Code{rules.WebhookDeadlock}}}},
		{"bbolt panics", func(w *stories.World) { w.Dead("m2") }, []lookAlikeCase{
			{func(w *stories.World) { w.Damaged("m2", cluster.DamageDB) }, rules.DBDamaged, []rules.Code{rules.RuntimeDBDamaged}},
			{func(w *stories.World) {
				w.Logged("m2", "containerd", cluster.CauseRuntimeDB, 3)
				w.Kube("m2").Runtime.Value.Answers = cluster.Is(false)
			}, rules.RuntimeDBDamaged, []rules.Code{rules.DBDamaged}}}},
		{"the load balancer's address is dead", func(w *stories.World) {
			for _, n := range []string{"m1", "m2", "m3"} {
				w.Balancer(n).Layer = cluster.LayerNone
				w.Balancer(n).Ready = cluster.Unknown[cluster.APIHealth]("not reached")
			}
		}, []lookAlikeCase{
			{nothing, rules.BalancerDown, []rules.Code{rules.APIDown}},
			{func(w *stories.World) {
				for _, n := range []string{"m1", "m2", "m3"} {
					w.API(n).Layer, w.API(n).Ready = cluster.LayerNone, cluster.Unknown[cluster.APIHealth]("not reached")
				}
			}, rules.APIDown, []rules.Code{rules.BalancerDown}}}},
		{"the load balancer presents a foreign certificate", func(w *stories.World) { w.CoordinatorBalancer().Certificate.Value.Issuer = "CN=another" }, []lookAlikeCase{
			{nothing, rules.BalancerOther, []rules.Code{rules.BalancerDown}},
			{func(w *stories.World) { // all hosts reach a kubelet's port instead
				for _, n := range []string{"m1", "m2", "m3"} {
					w.Balancer(n).Certificate, w.Balancer(n).Ready = w.CoordinatorBalancer().Certificate, cluster.Is(cluster.APIHealth{Status: 404})
				}
				w.CoordinatorBalancer().Ready = cluster.Is(cluster.APIHealth{Status: 404})
			}, rules.BalancerDown, []rules.Code{rules.BalancerUnready}}}},
		{"a member's data dir is empty", func(w *stories.World) { w.Gone("m2") }, []lookAlikeCase{
			{nothing, rules.DataDirLost, []rules.Code{rules.DataDirUnmounted}},
			{func(w *stories.World) { w.Member("m2").Mount.Value.Expected = "/d/m2" }, rules.DataDirUnmounted, nil}}},
		{"etcd starts on an empty directory", func(w *stories.World) {
			w.Dead("m2").Logged("m2", "etcd", cluster.CauseWiped, 3)
			d := &w.Member("m2").Disk.Value
			d.DB.Value.ConsistentIndex, d.DB.Value.Revision = 0, 1
		}, []lookAlikeCase{
			{nothing, rules.WipedRejoin, []rules.Code{rules.DataDirUnmounted}},
			{func(w *stories.World) { w.Member("m2").Mount.Value.Expected = "/d/m2" }, rules.DataDirUnmounted, nil}}},
		{"answers differ by member", nothing, []lookAlikeCase{
			{func(w *stories.World) {
				w.Member("m2").Live.Value.HashKV.Value.Hash, w.Member("m2").Live.Value.CommonHash.Value.Hash = 9, 9
			}, rules.Diverged, []rules.Code{rules.SingleMemberBoot}},
			{func(w *stories.World) { stories.OwnCluster(w, "m3") }, rules.SingleMemberBoot, []rules.Code{rules.Diverged}}}},
	})
}

// checkLookAlikes checks that each case reports its own finding and none of the similar ones.
func checkLookAlikes(t *testing.T, rows []lookAlike) {
	t.Helper()
	for _, a := range rows {
		for _, c := range a.cases {
			w := stories.HealthyControlPlane()
			a.symptom(w)
			c.fact(w)
			d := diagnose.Diagnose(w.Facts)
			if _, ok := find(d, c.want); !ok {
				t.Errorf("%s: want finding %s, got %v", a.name, c.want, codesOf(d))
			}
			for _, n := range c.not {
				if _, ok := find(d, n); ok {
					t.Errorf("%s (%s): got unwanted finding %s", a.name, c.want, n)
				}
			}
		}
	}
}

func codesOf(d diagnose.Diagnosis) []rules.Code {
	var out []rules.Code
	for _, f := range d.Findings {
		out = append(out, f.Code)
	}
	return out
}

func nospace(w *stories.World) {
	for _, n := range []string{"m1", "m2", "m3"} {
		w.Member(n).Live.Value.Alarms = cluster.Is([]cluster.Alarm{{MemberID: '1', Type: "NOSPACE"}})
	}
}

// A log message that the facts do not support must not cause a finding.
func TestMisleadingLogMessages(t *testing.T) {
	for name, c := range map[string]struct {
		say func(*stories.World)
		not rules.Code
	}{
		"likely from slow disk, with a fast disk": {func(w *stories.World) { w.Logged("m1", "etcd", cluster.CauseLateHeartbeat, 99) }, rules.DiskSlow},
		"an alert of expiry for a certificate that is not valid yet": {func(w *stories.World) {
			w.Logged("m1", "etcd", cluster.CauseAlertExpired, 99)
			w.Member("m2").Certificates[1].Value.NotBefore = w.Facts.At.Add(time.Hour)
		}, rules.CertExpired},
		"already bootstrapped, from a serving member": {func(w *stories.World) { w.Logged("m1", "etcd", cluster.CauseBootstrapped, 1) }, rules.AlreadyBootstrapped},
		"database space exceeded, with no alarm":      {func(w *stories.World) { w.Logged("m1", "kube-apiserver", cluster.CauseNoSpaceQuota, 1) }, rules.NoSpaceAlarm},
		"no space left, with free space": {func(w *stories.World) {
			w.Dead("m1").Logged("m1", "etcd", cluster.CauseDiskFull, 1)
		}, rules.DiskFull},
		"etcd unreachable, from a ready API server": {func(w *stories.World) { w.Logged("m1", "kube-apiserver", cluster.CauseEtcdUnreachable, 1) }, rules.APIEtcdUnreachable},
		"a few conflicts": {func(w *stories.World) { w.Logged("m1", "kube-controller-manager", cluster.CauseObjectModified, 3) }, rules.ControllersFight},
		"a webhook that failed three hours ago": {func(w *stories.World) {
			w.LoggedAt("m1", "kube-apiserver", cluster.CauseWebhook, 3, w.Facts.At.Add(-3*time.Hour))
		}, rules.WebhookDeadlock},
	} {
		w := stories.HealthyControlPlane()
		c.say(w)
		if d := diagnose.Diagnose(w.Facts); has(d.Findings, c.not) {
			t.Errorf("%s: got unwanted finding %s", name, c.not)
		}
	}
	// A re-bootstrapped member reports itself as healthy, and /readyz passes during a quota alarm.
	w := stories.HealthyControlPlane()
	stories.OwnCluster(w, "m3")
	if d := diagnose.Diagnose(w.Facts); d.Scenario != diagnose.OtherCluster {
		t.Errorf("healthy single-member cluster: got %s, want impostor", d.Scenario)
	}
	w = stories.HealthyControlPlane()
	nospace(w)
	if d := diagnose.Diagnose(w.Facts); d.Scenario != diagnose.NoSpace || !w.API("m1").Ready.Value.OK {
		t.Errorf("quota alarm with a passing /readyz: got %s, want no-space", d.Scenario)
	}
}

// Old log lines make a cause only possible, with a reason for the doubt.
func TestConfidence(t *testing.T) {
	for minutes, want := range map[int]rules.Confidence{1: rules.Likely, 60: rules.Possible} {
		w := stories.HealthyControlPlane()
		w.LoggedAt("m1", "kube-apiserver", cluster.CauseWebhook, 3, w.Facts.At.Add(-time.Duration(minutes)*time.Minute))
		f, ok := find(diagnose.Diagnose(w.Facts), rules.WebhookDeadlock)
		if !ok || f.Confidence != want || (want == rules.Possible) != (len(f.Against) > 0) {
			t.Errorf("%d minutes old: %+v, want %s", minutes, f, want)
		}
	}
}

// These are situations in which the obvious advice is wrong.
func TestRightAdvice(t *testing.T) {
	allowed, forbidden := allows, forbids
	w := stories.HealthyControlPlane()
	nospace(w)
	w.Member("m1").Live.Value.DBInUse = 2<<30 - 1
	if d := diagnose.Diagnose(w.Facts); !allowed(d, diagnose.ActCompact) {
		t.Errorf("a quota whose bytes in use may be old revisions: got %v, want to compact first", d.Allowed)
	}
	w = stories.HealthyControlPlane()
	w.Facts.Hosts[1].Reached.Value.Clock = w.Facts.At.AddDate(-6, 0, 0)
	if d := diagnose.Diagnose(w.Facts); !forbidden(d, diagnose.ActRenewCerts) || allowed(d, diagnose.ActRenewCerts) || !allowed(d, diagnose.ActSetClock) {
		t.Errorf("a wrong clock: got allowed %v and forbidden %v, want to set the clock and not to renew", d.Allowed, d.Forbidden)
	}
	w = stories.HealthyControlPlane()
	w.Gone("m1", "m2", "m3")
	for _, n := range []string{"m2", "m3"} {
		w.Member(n).Mount.Value.Expected = "/d"
	}
	d := diagnose.Diagnose(w.Facts)
	if d.Scenario != diagnose.Blocked || !forbidden(d, diagnose.ActRebuild) || !forbidden(d, diagnose.ActRestore) || allowed(d, diagnose.ActRestore) {
		t.Errorf("two volumes that are not mounted: got %s with forbidden %v, want blocked with no rebuild or restore", d.Scenario, d.Forbidden)
	}
	// One full disk among three stopped members does not block the other two.
	w = stories.HealthyControlPlane()
	w.Dead("m1", "m2", "m3")
	w.Member("m1").WALSpace.Value.FreeBytes = 0
	if d = diagnose.Diagnose(w.Facts); d.Scenario != diagnose.Stopped || d.Members[0].State != cluster.StateHeld {
		t.Errorf("one full WAL disk: got %s with %v, want stopped with m1 held", d.Scenario, d.Members)
	}
	w.Member("m2").Space.Value.FreeBytes = 0
	if d = diagnose.Diagnose(w.Facts); d.Scenario != diagnose.Blocked {
		t.Errorf("two full disks of three: got %s, want blocked", d.Scenario)
	}
	// A kubelet that cannot start keeps its static pods down, which a restore does not fix.
	w = stories.HealthyControlPlane()
	w.Dead("m1", "m2", "m3")
	for _, n := range []string{"m1", "m2", "m3"} {
		w.ExpireCert("kubelet-client", n)
		w.Kube(n).Kubelet.Value.Process, w.Kube(n).Kubelet.Value.Answers = cluster.Is(false), cluster.Is(false)
	}
	d = diagnose.Diagnose(w.Facts)
	if d.Scenario != diagnose.Blocked || d.Cause == nil || d.Cause.Code != rules.KubeletCertExpired || !forbidden(d, diagnose.ActRestore) {
		t.Errorf("kubelets' certificates expired: got %s with cause %+v, want blocked by those certificates", d.Scenario, d.Cause)
	}
}
