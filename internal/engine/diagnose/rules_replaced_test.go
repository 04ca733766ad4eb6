package diagnose_test

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// holding sets the data of all members to that of a cluster with a kube-system UID.
func holding(w *stories.World, uid string, revision int64) *stories.World {
	for _, n := range []string{"m1", "m2", "m3"} {
		m := w.Member(n)
		m.Live.Value.KubeSystemUID, m.Hazards.Value.System = cluster.Is(uid), uid
		m.Live.Value.Revision, m.Disk.Value.DB.Value.Revision = revision, revision
	}
	return w
}

// replacement returns a running cluster "new" whose vault expects the cluster "uid".
func replacement(revision int64) *stories.World {
	w := holding(stories.HealthyControlPlane(), "new", revision)
	w.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: "uid", Backup: "b-proven"})
	return w
}

// A replacement that people may depend on is discarded only by an explicit restore.
func TestReplacementInUseNeedsRestore(t *testing.T) {
	recordCA := func(ca string) func(*stories.World) {
		return func(w *stories.World) {
			w.Facts.Config.Identity = cluster.RecordedIdentity{KubeSystemUID: "uid", CA: ca}
		}
	}
	for name, tc := range map[string]struct {
		revision int64
		change   func(*stories.World)
		want     string
	}{
		"just started":           {cluster.YoungClusterLimit - 1, nothing, "salvor case plan"},
		"in use":                 {cluster.YoungClusterLimit, nothing, "salvor restore "},
		"same CA":                {50, recordCA("digest-ca"), "salvor case plan"},
		"new CA":                 {50, recordCA("an earlier CA"), "salvor restore "},
		"no CA recorded":         {50, recordCA(""), "salvor case plan"},
		"a vault target is down": {50, func(w *stories.World) { w.Facts.Identity.Value.Partial = true }, "salvor restore "},
	} {
		w := replacement(tc.revision)
		tc.change(w)
		d, c := chosen(w)
		if !d.Replaced() || !strings.HasPrefix(d.Next, tc.want) || c.Loss.Revisions.OK {
			t.Errorf("%s: replaced %t, next command %q, loss %+v; want %q and an unknown loss", name, d.Replaced(), d.Next, c.Loss, tc.want)
		}
	}
}

func TestPodsOlderThanTheClusterRevealAReplacement(t *testing.T) {
	for name, tc := range map[string]struct {
		namespaceAge, podAge time.Duration
		revision             int64
		want                 bool
	}{
		"older pods":                   {time.Minute, time.Hour, 50, true},
		"younger pods":                 {time.Hour, time.Minute, 50, false},
		"older within the clock skew":  {time.Minute, 2 * time.Minute, 50, false},
		"namespace is from the future": {-time.Hour, time.Hour, 50, false},
		"cluster is in use":            {time.Minute, time.Hour, cluster.YoungClusterLimit, false},
	} {
		w := holding(stories.HealthyControlPlane(), "new", tc.revision)
		for _, n := range []string{"m1", "m2", "m3"} {
			w.Member(n).Live.Value.KubeSystemCreated = ago(w, tc.namespaceAge)
			w.Node(n).Pods = cluster.Is([]cluster.RunningPod{{UID: "11111111-" + n, Created: ago(w, tc.podAge)}})
		}
		withSnapshot(w, "of-new", 60, func(s *cluster.SnapshotFacts) { s.Hazards = cluster.Is(cluster.Hazards{System: "new"}) })
		if got := diagnose.Diagnose(w.Facts).Replaced(); got != tc.want {
			t.Errorf("%s: replaced is %t, want %t", name, got, tc.want)
		}
		if tc.want && (!candidate(w, "snapshot:hm1:of-new").OnlyByName || candidate(w, "snapshot:hm1:/b/s.db").Integrity != selection.Intact) {
			t.Errorf("%s: only the snapshot of the earlier cluster should be usable", name)
		}
	}
}

func TestPodsRevealAReplacementThatHasNoNamespaceYet(t *testing.T) {
	for name, tc := range map[string]struct {
		podAge   time.Duration
		revision int64
		want     bool
	}{
		"pods from before etcd started": {61 * time.Second, 999, true},
		"pods from after":               {59 * time.Second, 999, false},
		"another etcd prefix":           {time.Hour, 1000, false},
	} {
		w := holding(stories.HealthyControlPlane(), "", tc.revision)
		for _, n := range []string{"m1", "m2", "m3"} {
			w.Member(n).Process.Value.Since = ago(w, time.Minute)
			w.Node(n).Pods = cluster.Is([]cluster.RunningPod{{UID: "11111111-" + n, Created: ago(w, tc.podAge)}})
		}
		if got := diagnose.Diagnose(w.Facts).Replaced(); got != tc.want {
			t.Errorf("%s: replaced is %t, want %t", name, got, tc.want)
		}
	}
}

func TestUntrustedBackupCountsOnlyAgainstAYoungCluster(t *testing.T) {
	for revision, want := range map[int64]bool{500: true, cluster.YoungClusterLimit: false} {
		w := holding(stories.HealthyControlPlane(), "new", revision)
		w.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: "uid", Backup: "b", Untrusted: true})
		if got := diagnose.Diagnose(w.Facts).Replaced(); got != want {
			t.Errorf("revision %d: replaced is %t, want %t", revision, got, want)
		}
	}
}

// A cluster with another etcd prefix has no kube-system namespace where Salvor looks for it.
func TestUntrustedBackupMustBeNamedUnlessTheClusterIsEmpty(t *testing.T) {
	for revision, want := range map[int64]bool{view.FirstRevisions - 1: false, view.FirstRevisions: true} {
		w := holding(stories.HealthyControlPlane(), "", revision)
		w.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: "uid", Backup: "b", Untrusted: true})
		if got := selection.ReplacementMayBeWanted(view.New(w.Facts)); got != want {
			t.Errorf("revision %d: the operator must choose is %t, want %t", revision, got, want)
		}
	}
}

func TestYoungClusterWithACustomPrefixIsNotEmpty(t *testing.T) {
	for prefix, custom := range map[string]bool{"/prod": true, "/registry/prod": true, "": true, "/registry": false, "registry/": false} {
		w := holding(stories.HealthyControlPlane(), "", view.FirstRevisions-1)
		for _, n := range []string{"m1", "m2", "m3"} {
			w.Member(n).Process.Value.Since = ago(w, time.Minute)
			w.Node(n).Pods = cluster.Is([]cluster.RunningPod{{UID: "11111111-" + n, Created: ago(w, time.Hour)}})
		}
		running := w.Node("m2").Kubernetes.Value.Running.Value
		server := running["kube-apiserver"]
		server.Command = append(server.Command, "--etcd-prefix="+prefix)
		running["kube-apiserver"] = server
		if got := diagnose.Diagnose(w.Facts).Replaced(); got == custom {
			t.Errorf("prefix %q: replaced is %t, want %t", prefix, got, !custom)
		}
		w.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: "uid", Backup: "b", Untrusted: true})
		if got := selection.ReplacementMayBeWanted(view.New(w.Facts)); got != custom {
			t.Errorf("prefix %q: an untrusted backup must be named is %t, want %t", prefix, got, custom)
		}
	}
}

func TestSnapshotOfAReplacementIsNotChosen(t *testing.T) {
	w := withSnapshot(replacement(500), "cron", 400, func(s *cluster.SnapshotFacts) { s.Hazards = cluster.Is(cluster.Hazards{System: "new"}) })
	if c := candidate(w, "snapshot:hm1:cron"); c.Integrity != selection.Unusable || !c.OnlyByName {
		t.Errorf("the replacement's snapshot is %s, only by name: %t", c.Integrity, c.OnlyByName)
	}
	if _, c := chosen(w); c.Revision.Value != 70 {
		t.Errorf("chose %s at revision %d, want the backup at 70", c.ID, c.Revision.Value)
	}
}

func TestFoundIdentity(t *testing.T) {
	twoCAs := replacement(500)
	twoCAs.Fingerprint("m2", "ca").Digest = cluster.Is("another")
	stoppedHasOld := replacement(500).Dead("m1")
	stoppedHasOld.Member("m1").Hazards.Value.System, stoppedHasOld.Member("m1").Disk.Value.DB.Value.Revision = "uid", 900
	for name, tc := range map[string]struct {
		world *stories.World
		want  cluster.RecordedIdentity
	}{
		"all agree":                  {replacement(500), cluster.RecordedIdentity{KubeSystemUID: "new", CA: "digest-ca", Revision: 500}},
		"two CAs":                    {twoCAs, cluster.RecordedIdentity{KubeSystemUID: "new", Revision: 500}},
		"a stopped member disagrees": {stoppedHasOld, cluster.RecordedIdentity{KubeSystemUID: "new", CA: "digest-ca", Revision: 500}},
		"no kube-system":             {holding(replacement(1), "", 1), cluster.RecordedIdentity{}},
	} {
		if got := selection.FoundIdentity(tc.world.Facts); got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
		if got, want := selection.HoldsUnexpected(tc.world.Facts), tc.want.KubeSystemUID == "new"; got != want {
			t.Errorf("%s: HoldsUnexpected is %t, want %t", name, got, want)
		}
	}
}

func TestRecordedRevisionCountsUnlessSalvorRestored(t *testing.T) {
	for _, restored := range []bool{false, true} {
		w := stories.Serving()
		w.Facts.Config.Identity = cluster.RecordedIdentity{KubeSystemUID: "uid", Revision: 900}
		if restored {
			w.Facts.Hosts[0].BuiltClusters = []cluster.ID{w.Member("m1").Disk.Value.ClusterID.Value}
		}
		if d := diagnose.Diagnose(w.Facts); has(d.Findings, rules.HistoryRewound) == restored {
			t.Errorf("restored by Salvor: %t; findings %v", restored, codesOf(d))
		}
	}
	w := allGone().Snapshot(70).Witness(100)
	w.Facts.Config.Identity = cluster.RecordedIdentity{KubeSystemUID: "uid", Revision: 900}
	if _, c := chosen(w); !cluster.Equal(c.Loss.Revisions, cluster.Is[int64](830)) {
		t.Errorf("the snapshot loses %+v revisions, want 830", c.Loss.Revisions)
	}
}

func TestUnknownPodsRevealARestoreByHand(t *testing.T) {
	for name, tc := range map[string]struct {
		restored, index uint64
		want            bool
	}{
		"just restored":     {3, cluster.YoungClusterLimit - 1, true},
		"restored long ago": {3, cluster.YoungClusterLimit, false},
		"never restored":    {0, 101, false},
	} {
		w := stories.HealthyControlPlane()
		w.Node("m2").Pods.Value = append(w.Node("m2").Pods.Value, cluster.RunningPod{Name: "web", UID: "22222222-x", Created: ago(w, time.Hour)})
		for _, n := range []string{"m1", "m2", "m3"} {
			m := w.Member(n)
			m.Disk.Value.Log.Value.Restored, m.Live.Value.Index, m.Live.Value.AppliedIndex = tc.restored, tc.index, tc.index
		}
		if d := diagnose.Diagnose(w.Facts); has(d.Findings, rules.HistoryRewound) != tc.want {
			t.Errorf("%s: findings %v, want a rewound history: %t", name, codesOf(d), tc.want)
		}
	}
}

func TestIdentityIsUnknownWithoutTheVault(t *testing.T) {
	for name, tc := range map[string]struct {
		identity cluster.Known[cluster.Identity]
		want     bool
	}{
		"unreadable":            {cluster.Unknown[cluster.Identity]("timeout"), true},
		"partly read, no UID":   {cluster.Is(cluster.Identity{Partial: true}), true},
		"partly read, with UID": {cluster.Is(cluster.Identity{Partial: true, KubeSystemUID: "uid", Backup: "b-proven"}), false},
		"read, no UID":          {cluster.Is(cluster.Identity{}), false},
	} {
		w := stories.HealthyControlPlane()
		w.Facts.Identity = tc.identity
		if got := isUnjudged(diagnose.Diagnose(w.Facts), rules.ClusterReplaced); got != tc.want {
			t.Errorf("%s: unknown is %t, want %t", name, got, tc.want)
		}
	}
}
