package startup

import (
	"maps"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// Copies returns the other files in the kubelet's directory that define etcd's pod, by path. The kubelet
// runs one of them if the member's own manifest is lost, invalid or disabled.
func Copies(m cluster.Member) map[string]staticpod.Pod {
	manifest, err := node.FindManifest(m.Run.StaticPod)
	if err != nil {
		return nil
	}
	byName, _ := manifest.Duplicates(staticpod.Pod{Namespace: "kube-system", Name: "etcd"}) // the kubelet cannot read that directory either
	byPath := map[string]staticpod.Pod{}
	for name, pod := range byName {
		byPath[filepath.Join(manifest.Dir, name)] = pod
	}
	return byPath
}

// harmfulCopy predicts the start of the first of Copies that could harm the data.
func harmfulCopy(m cluster.Member) (cluster.NextStart, bool) {
	copies := Copies(m)
	for _, path := range slices.Sorted(maps.Keys(copies)) {
		s := ofPod(copies[path])
		s.files = []string{path}
		if next, _ := s.Next(m); !next.Harm(m.Name).IsZero() || len(next.Forced) > 0 { // unreadable settings show no harm
			return next, true
		}
	}
	return cluster.NextStart{}, false
}
