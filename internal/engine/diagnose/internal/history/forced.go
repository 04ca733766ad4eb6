package history

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// ForcedAlone returns the member that serves as a single-member cluster because it was started with
// --force-new-cluster. It also returns the former members that still have data, or may. They can
// have acknowledged writes that it lacks.
func ForcedAlone(v view.Cluster) (alone view.Member, others []view.Member) {
	for _, m := range v.Members {
		if !m.Linearizable() || !v.SameLineage(m) || len(v.Members) < 2 || !m.IsAlone() || !m.WasForced() {
			continue
		}
		for _, o := range v.Members {
			dataMayExist := o.State == cluster.StateUnknown || o.Facts.Live.OK // on an unmounted volume, or in deleted files
			empty := (o.DirGone() || o.JoinedWithoutData()) && !dataMayExist
			if o.Config.Name != m.Config.Name && !v.IsForeign(o) && !empty && !o.HostGone {
				others = append(others, o)
			}
		}
		return m, others
	}
	return view.Member{}, nil
}

// ExcludedByForce reports whether another member removed m with --force-new-cluster. Their
// histories have been separate since.
func ExcludedByForce(v view.Cluster, m view.Member) bool {
	_, others := ForcedAlone(v)
	return slices.ContainsFunc(others, func(o view.Member) bool { return o.Config.Name == m.Config.Name })
}
