package report

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// FollowUps returns the rollbacks and cleanups that are stored next to a case directory. It omits
// those that it cannot read, because a report needs only its own case.
func FollowUps(caseDir string) (all []casefile.Case) {
	parent, name := filepath.Dir(caseDir), filepath.Base(caseDir)
	entries, _ := os.ReadDir(parent)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), name+"-") {
			continue
		}
		if c, err := (casefile.Directory{Dir: filepath.Join(parent, e.Name())}).Load(); err == nil {
			all = append(all, c)
		}
	}
	return all
}

// finishedFollowUp returns the name and the end of a case's cleanup, or else of its rollback, if there is one.
func finishedFollowUp(c casefile.Case, followUps []casefile.Case, cleanup bool) (string, time.Time) {
	for _, f := range followUps {
		undoesCase := c.Plan != nil && f.Plan != nil && f.Plan.Undoes == c.Name
		if undoesCase && isCleanup(*f.Plan) == cleanup && casefile.Ended(f.Journal) {
			return f.Name, f.Journal[len(f.Journal)-1].At
		}
	}
	return "", time.Time{}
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

func (t builder) wasRolledBack() bool { return t.doc.RolledBackBy != "" }

// rollbackNotes returns what the summary says about the rollback of this case, or by this case.
func (t builder) rollbackNotes() (notes []string) {
	if t.wasRolledBack() {
		notes = append(notes, t.o.sayf("Case %s rolled back the plan. The figures, data loss and checks below describe the state before that.", codeSpan(t.doc.RolledBackBy)))
	}
	if kept := t.c.Plan.Task.Traits().KeptByRollback; !kept.IsZero() && (t.wasRolledBack() || t.c.Plan.Undoes != "") {
		notes = append(notes, t.o.text(kept))
	}
	return notes
}
