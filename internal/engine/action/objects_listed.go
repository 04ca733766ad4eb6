package action

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// The Kinds of MakeListedObjects and RemoveListedObjects.
const (
	KindMakeListedObjects   Kind = "make-listed-objects"
	KindRemoveListedObjects Kind = "remove-listed-objects"
)

// MakeListedObjects recreates more objects than a plan can name. Their list is on the step's host.
type MakeListedObjects struct{ worklist.ListedWork }

// Kind implements Action.
func (MakeListedObjects) Kind() Kind { return KindMakeListedObjects }

// Risk implements Action.
func (MakeListedObjects) Risk() Risk { return MakeObjects{}.Risk() }

// Traits implements Action.
func (MakeListedObjects) Traits() Traits { return MakeObjects{}.Traits() }

// Text implements Action.
func (a MakeListedObjects) Text() i18n.Text {
	return i18n.New("action.make-listed-objects",
		"Recreate deleted objects (%d) in dependency order; their list and the objects they replace are saved in %s",
		a.List.Count, a.Aside)
}

func (a MakeListedObjects) undo() []Action { return []Action{RemoveListedObjects(a)} }

// RemoveListedObjects deletes the recreated objects of a list, and restores those that they replaced.
type RemoveListedObjects struct{ worklist.ListedWork }

// Kind implements Action.
func (RemoveListedObjects) Kind() Kind { return KindRemoveListedObjects }

// Risk implements Action.
func (RemoveListedObjects) Risk() Risk { return TakeObjectsBack{}.Risk() }

// Traits implements Action.
func (RemoveListedObjects) Traits() Traits { return TakeObjectsBack{}.Traits() }

// Text implements Action.
func (a RemoveListedObjects) Text() i18n.Text {
	return i18n.New("action.remove-listed-objects",
		"Delete the recreated objects (%d) listed in %s and restore the ones they replaced; objects modified since are kept",
		a.List.Count, a.Aside)
}
