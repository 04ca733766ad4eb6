package diagnose

import (
	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// SourcesToCompare returns the sources whose objects must be compared, because their logs leave open
// how they relate, or what they hold.
func SourcesToCompare(f cluster.Facts, d Diagnosis) []string {
	if f.Config.Managed != nil {
		return nil
	}
	v := newView(f)
	markUnusableFromFindings(&v, d.Findings)
	return selection.ToCompare(v, conflictsOf(v, d))
}

// Compare returns the value of Facts.Compared, given the objects of each source.
func Compare(f cluster.Facts, sources []string, objects []cluster.Known[cluster.Contents]) cluster.Comparisons {
	replicating := map[string]bool{}
	for _, m := range newView(f).InState(cluster.StateServing) {
		replicating[m.SourceID()] = len(m.MemberList()) > 1
	}
	return choice.Compare(sources, objects, func(a, b string) bool { return replicating[a] && replicating[b] })
}
