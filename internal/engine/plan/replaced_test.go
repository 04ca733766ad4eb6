package plan_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestReplacementClusterIsDiscardedOnlyIfNew(t *testing.T) {
	for name, c := range map[string]struct {
		uid      string
		revision int64
		partial  bool
		says     string
	}{
		"the same cluster": {"real", 90, false, "nothing to recover"},
		"just started":     {"new", 90, false, ""},
		"still empty":      {"", 90, false, ""},
		"in use":           {"new", cluster.YoungClusterLimit, false, "--new-cluster"},
		"a target is down": {"new", 90, true, "--new-cluster"},
	} {
		w := stories.Serving().Snapshot(70).Witness(70)
		w.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: "real", Backup: "b", Partial: c.partial})
		for _, n := range []string{"m1", "m2", "m3"} {
			live := &w.Member(n).Live.Value
			live.KubeSystemUID, live.Revision = cluster.Is(c.uid), c.revision
		}
		_, err := planFrom(w, "")
		wantError(t, name, err, c.says)
		if c.uid == "real" {
			continue
		}
		if p, err := planFrom(w, theSnapshot); err != nil || p.Loss.Revisions.OK {
			t.Errorf("%s, with a named source: error %v, loss %+v; want a plan with an unknown loss", name, err, p.Loss)
		}
	}
}

func TestEvidenceOfAReplacement(t *testing.T) {
	recorded := func(id cluster.RecordedIdentity) func(*stories.World) {
		return func(w *stories.World) { w.Facts.Config.Identity = id }
	}
	pods := func(ages ...time.Duration) func(*stories.World) {
		return func(w *stories.World) {
			for _, age := range ages {
				w.Node("m1").Pods.Value = append(w.Node("m1").Pods.Value, cluster.RunningPod{UID: "p", Created: w.Facts.At.Add(-age)})
			}
		}
	}
	type changes = []func(*stories.World)
	old := recorded(cluster.RecordedIdentity{KubeSystemUID: "old", CA: "old CA"})
	vault := func(id cluster.Known[cluster.Identity]) func(*stories.World) {
		return func(w *stories.World) { w.Facts.Config.Vault, w.Facts.Identity = &cluster.Vault{}, id }
	}
	down := vault(cluster.Unknown[cluster.Identity]("no route"))
	earlier := func(w *stories.World) {
		w.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: "old", Case: "c"})
	}
	inUse := func(w *stories.World) {
		for _, n := range []string{"m1", "m2", "m3"} {
			w.Member(n).Live.Value.Revision = cluster.YoungClusterLimit
		}
	}
	newCA := func(w *stories.World) {
		w.Node("m1").Kubernetes.Value.Identity = []cluster.Fingerprint{{Name: "ca", Digest: cluster.Is("new CA")}}
	}
	future := func(w *stories.World) {
		for _, n := range []string{"m1", "m2", "m3"} {
			w.Member(n).Live.Value.KubeSystemCreated = w.Facts.At.Add(8 * time.Hour)
		}
	}
	unknownToAPI := func(w *stories.World) {
		w.Node("m1").Objects = cluster.Is(cluster.APIObjects{Pods: cluster.Is([]string{})})
		w.Node("m1").Pods = cluster.Is([]cluster.RunningPod{{Namespace: "shop", Name: "web", UID: "p", Created: w.Facts.At.Add(-time.Minute)}})
	}
	restoredByHand := func(w *stories.World) {
		for _, n := range []string{"m1", "m2", "m3"} {
			w.Member(n).Disk.Value.Log.Value.Restored = 3
		}
	}
	const healthy, discarded = "nothing to recover", ""
	for name, c := range map[string]struct {
		changes changes
		says    string
	}{
		"salvor.yaml":                       {changes{old}, discarded},
		"salvor.yaml, and a new CA":         {changes{old, newCA}, "init --new-cluster"},
		"an outdated salvor.yaml":           {changes{old, vault(cluster.Is(cluster.Identity{KubeSystemUID: "new", Backup: "b"}))}, healthy},
		"salvor.yaml, vault down":           {changes{old, down}, "backup --new-cluster"},
		"outdated salvor.yaml, vault down":  {changes{old, down, inUse}, healthy},
		"salvor.yaml has a higher revision": {changes{recorded(cluster.RecordedIdentity{KubeSystemUID: "new", Revision: 5000})}, "two histories"},
		"an earlier case":                   {changes{earlier}, discarded},
		"a case of long ago":                {changes{earlier, inUse}, healthy},
		"older pods":                        {changes{pods(time.Hour, 2*time.Hour)}, discarded},
		"kube-system with a wrong time":     {changes{pods(time.Hour), future}, healthy},
		"a pod that was just deleted":       {changes{unknownToAPI}, healthy},
		"a pod that a restore has lost":     {changes{unknownToAPI, restoredByHand}, "two histories"},
		"a restore that has lost no pod":    {changes{restoredByHand}, healthy},
		"a pod with a wrong time":           {changes{pods(time.Hour, 0)}, healthy},
	} {
		w := stories.Serving().Snapshot(70).Witness(70)
		for _, n := range []string{"m1", "m2", "m3"} {
			live := &w.Member(n).Live.Value
			live.KubeSystemUID, live.KubeSystemCreated = cluster.Is("new"), w.Facts.At.Add(-time.Minute)
		}
		for _, change := range c.changes {
			change(w)
		}
		_, err := planFrom(w, "")
		wantError(t, name, err, c.says)
	}
}
