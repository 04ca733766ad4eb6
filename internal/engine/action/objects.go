package action

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// KindMakeObjects is the Kind of MakeObjects.
const KindMakeObjects Kind = "make-objects"

// MakeObjects recreates deleted Kubernetes objects through the API server on the step's host. Their
// contents must already be on that host. An object that it replaces is saved first.
type MakeObjects struct{ worklist.Work }

// Kind implements Action.
func (MakeObjects) Kind() Kind { return KindMakeObjects }

// Risk implements Action.
func (MakeObjects) Risk() Risk { return RiskLow }

// Traits implements Action.
func (MakeObjects) Traits() Traits {
	return Traits{ChangesCluster: true, Persists: true, NonAtomic: true}
}

// Text implements Action.
func (a MakeObjects) Text() i18n.Text {
	if a.HasEdits() {
		return i18n.New("action.edit-objects-back", "Undo the changes to %d {object|objects}; the current versions are saved in %s", len(a.Objects), a.Aside)
	}
	return i18n.New("action.make-objects", "Recreate deleted objects (%d); replaced ones are saved in %s", len(a.Objects), a.Aside)
}

func (a MakeObjects) undo() []Action { return []Action{TakeObjectsBack(a)} }

// KindTakeObjectsBack is the Kind of TakeObjectsBack.
const KindTakeObjectsBack Kind = "take-objects-back"

// TakeObjectsBack deletes the objects that an undelete recreated, and restores those it replaced.
// An object that another client has changed since is left as it is.
type TakeObjectsBack struct{ worklist.Work }

// Kind implements Action.
func (TakeObjectsBack) Kind() Kind { return KindTakeObjectsBack }

// Risk implements Action.
func (TakeObjectsBack) Risk() Risk { return RiskLow }

// Traits implements Action.
func (TakeObjectsBack) Traits() Traits { return Traits{ChangesCluster: true} }

// Text implements Action.
func (a TakeObjectsBack) Text() i18n.Text {
	if a.HasEdits() {
		return i18n.New("action.take-undo-back", "Return %d {object|objects} to the state before the undo; objects modified since are kept", len(a.Objects))
	}
	return i18n.New("action.take-objects-back",
		"Delete the recreated objects (%d) and restore the ones they replaced; objects modified since are kept", len(a.Objects))
}
