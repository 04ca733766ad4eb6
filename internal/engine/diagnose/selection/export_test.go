package selection

import (
	"slices"

	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// DoubtsAboutProofs returns the rows of the table that affect a source which could be proven complete.
func DoubtsAboutProofs() (situations []string) {
	for _, row := range doubts() {
		if row.affects != savedData {
			situations = append(situations, row.situation)
		}
	}
	return situations
}

// SelectWithout is Select with one row of the table disabled.
func SelectWithout(v view.Cluster, conflicts Conflicts, situation string) []Candidate {
	return selectWith(v, conflicts, slices.DeleteFunc(doubts(), func(row doubt) bool { return row.situation == situation }))
}
