package backups

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

func TestChosenSourceIsNewerThanAnEstimatedRevision(t *testing.T) {
	survivor := selection.Candidate{ID: "survivor:m1", Kind: selection.FromSurvivor, Revision: cluster.Is[int64](45)}
	for kind, want := range map[selection.CandidateKind][]string{
		selection.FromSnapshot: {"chosen", survivor.ID},
		selection.FromVault:    nil,
	} {
		chosen := selection.Candidate{ID: "chosen", Kind: kind, Chosen: true, Revision: cluster.Is[int64](30)}
		var got []string
		for _, c := range newestOnHosts(diagnose.Diagnosis{Candidates: []selection.Candidate{chosen, survivor}}) {
			got = append(got, c.ID)
		}
		if !slices.Equal(got, want) {
			t.Errorf("with a chosen %s: got %v, want %v", kind, got, want)
		}
	}
}
