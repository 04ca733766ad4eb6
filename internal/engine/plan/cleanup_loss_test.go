package plan

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

func TestCleanupOfTheLastKeyIsALoss(t *testing.T) {
	if cleanupLoss(Plan{Loss: lossless(), Warnings: []i18n.Text{LastKeyWarning()}}).None() {
		t.Error("--yes would delete the last key to the backups")
	}
}

func TestCleanupCarriesTheLoss(t *testing.T) {
	separate, sqlite := lossless(), lossless()
	separate.SeparateWrites, sqlite.SeparateSQLite = 3, true
	for name, c := range map[string]struct {
		loss  selection.Loss
		none  bool
		count int64
	}{
		"nothing":         {lossless(), true, 0},
		"counted":         {selection.Loss{Revisions: cluster.Is[int64](7), UnknownPods: make([]selection.UnknownPod, 1)}, false, 7},
		"not proven":      {selection.Loss{Revisions: cluster.Is[int64](0)}, false, 0},
		"separate writes": {separate, false, 0},
		"SQLite":          {sqlite, false, 0},
	} {
		if got := cleanupLoss(Plan{Loss: c.loss}); got.None() != c.none || got.ToAccept() != c.count || len(got.UnknownPods) > 0 {
			t.Errorf("%s: got %+v, want lossless = %t, %d revisions and no pods", name, got, c.none, c.count)
		}
	}
}

func TestCleanupWithoutOldDataLosesNothing(t *testing.T) {
	for _, c := range []struct {
		choices      Choices
		sqlite, want bool
	}{{Choices{}, false, false}, {Choices{FoundNoData: true}, false, true}, {Choices{FoundNoData: true}, true, false}} {
		p := Plan{Loss: selection.Loss{SeparateSQLite: c.sqlite}}
		if got := cleanupLoss(withoutAbsentData(p, c.choices)); got.None() != c.want {
			t.Errorf("%+v: got %+v, want lossless = %t", c, got, c.want)
		}
	}
}

func TestCleanupOfSavedDataKeepsTheLoss(t *testing.T) {
	for _, saved := range []action.Action{action.SaveOpenFiles{}, action.SaveSnapshot{}} {
		if withoutAbsentData(Plan{Steps: []Step{{Action: saved}}}, Choices{FoundNoData: true}).Loss.None() {
			t.Errorf("%s: nothing is lost, although the saved data may have the lost writes", saved.Kind())
		}
	}
}
