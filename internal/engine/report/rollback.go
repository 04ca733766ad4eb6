package report

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// finishedFollowUp returns a case's finished cleanup, or else its finished rollback. It returns nil if there is none.
func finishedFollowUp(c casefile.Case, related []casefile.Case, cleanup bool) *casefile.Case {
	for _, f := range related {
		undoesCase := c.Plan != nil && f.Plan != nil && f.Plan.Undoes != "" && f.Plan.Undoes == c.Name
		if undoesCase && isCleanup(*f.Plan) == cleanup && casefile.Ended(f.Journal) {
			return &f
		}
	}
	return nil
}

// rolledBackAt is zero unless another case has rolled back this one.
func (t builder) rolledBackAt() time.Time {
	if t.rollback == nil {
		return time.Time{}
	}
	return t.rollback.Journal[len(t.rollback.Journal)-1].At
}

// movedData reports whether the journal shows that a data dir with files in it was moved aside.
func (t builder) movedData() bool {
	return slices.ContainsFunc(t.c.Journal, func(e casefile.Entry) bool {
		if e.Event != casefile.EventDone || e.Step.Kind() != action.KindSetAside {
			return false
		}
		var moved action.Moved
		_ = json.Unmarshal(e.Result, &moved) // only a result says that there was nothing
		return !moved.NothingThere() && !moved.Empty
	})
}

// oldDataNote says what has become of the data dirs that the case has replaced, if there were any.
func (t builder) oldDataNote() string {
	switch {
	case t.c.Plan == nil || t.c.Plan.Undoes != "" || t.wasRolledBack() || !t.movedData():
		return ""
	case t.cleanedUpBy != "":
		return t.o.sayf("Case %s has deleted the old data dirs.", codeSpan(t.cleanedUpBy))
	}
	return t.o.sayf("The old data dirs were renamed, not deleted. They are kept until you run `salvor case cleanup`.")
}

func (t builder) wasRolledBack() bool { return t.rollback != nil }

// rollbackNotes returns what the summary says about the rollback of this case, or by this case.
func (t builder) rollbackNotes() (notes []string) {
	if t.wasRolledBack() {
		notes = append(notes, t.o.sayf("Case %s rolled back the plan. The figures, data loss and checks below describe the state before that.", codeSpan(t.rollback.Name)))
	}
	if kept := t.c.Plan.Task.Traits().KeptByRollback; !kept.IsZero() && (t.wasRolledBack() || t.c.Plan.Undoes != "") {
		notes = append(notes, t.o.text(kept))
	}
	return notes
}
