package diagnose

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// SourcesToCompare returns the sources whose objects must be compared, because each may have changes
// that the others lack. It returns nil if the copies do not conflict.
func SourcesToCompare(f cluster.Facts, d Diagnosis) []string {
	if f.Config.Managed != nil {
		return nil
	}
	return selection.ToCompare(newView(f), d.Candidates, rules.ConflictsIn(d.Findings))
}

// Compare returns the value of Facts.Compared, given the objects of each source.
func Compare(f cluster.Facts, sources []string, objects []cluster.Known[cluster.ObjectDigests]) (out cluster.Comparisons) {
	replicating := map[string]bool{}
	for _, m := range newView(f).InState(cluster.StateServing) {
		replicating[m.SourceID()] = len(m.MemberList()) > 1
	}
	for i, own := range objects {
		if !own.OK {
			out.Failed = append(out.Failed, i18n.Textf("the objects of %s could not be compared, so only its revision counts: %s", sources[i], own.Explain()))
			continue
		}
		for j, other := range objects {
			if i == j || !other.OK {
				continue
			}
			shared := history.SharedRevision(own.Value, other.Value)
			if replicating[sources[i]] && replicating[sources[j]] {
				shared = 0 // they apply the same new writes, however their earlier data differs
			}
			changes := history.ChangesAfter(shared, own.Value, other.Value)
			changes.Source, changes.Other = sources[i], sources[j]
			out.Pairs = append(out.Pairs, changes)
		}
	}
	return out
}
