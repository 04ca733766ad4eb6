package plan

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func TestUndoPromisesARollbackOnlyIfItDestroysNothing(t *testing.T) {
	for name, c := range map[string]struct {
		restore            ObjectRestore
		lossless, promises bool
	}{
		"only creates":    {ObjectRestore{}, true, false},
		"replaces pods":   {ObjectRestore{ReplacesPods: true}, true, false},
		"overwrites":      {ObjectRestore{Overwritten: 1}, true, true},
		"destroys a disk": {ObjectRestore{Overwritten: 1, Destroyed: []i18n.Text{i18n.Textf("a volume")}}, false, false},
	} {
		c.restore.Objects, c.restore.Workloads = make([]worklist.Item, 1), make([]worklist.Ref, 1)
		p, err := Undo(stories.Serving().Facts.Config, "hm1", c.restore, "case-1")
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if p.Loss.None() != c.lossless || p.has(overwritesObjects) != c.promises {
			t.Errorf("%s: lossless = %t, promises a rollback = %t; want %t, %t", name, p.Loss.None(), p.has(overwritesObjects), c.lossless, c.promises)
		}
		if write, wait := p.Steps[0], p.Steps[1]; write.Optional || wait.Optional != c.restore.ReplacesPods {
			t.Errorf("%s: got %+v, want only a wait that replaces pods to be optional", name, p.Steps)
		}
	}
}

func TestUndeletesYieldsEachCommand(t *testing.T) {
	for name, c := range map[string]struct {
		downgrade *Downgrade
		want      []string
	}{
		"no downgrade":      {nil, []string{"a", "b"}},
		"nothing is newer":  {&Downgrade{}, []string{"a", "b"}},
		"objects are newer": {&Downgrade{Undelete: "c"}, []string{"a", "b", "c"}},
	} {
		p := Plan{Downgrade: c.downgrade, Loss: selection.Loss{OtherHistories: []selection.OtherHistory{{Undelete: "a"}, {}, {Undelete: "b"}}}}
		var got []string
		for _, command := range p.Undeletes() {
			got = append(got, command)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
