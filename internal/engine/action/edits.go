package action

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// KindEditObjects is the Kind of EditObjects.
const KindEditObjects Kind = "edit-objects"

// EditObjects creates, parks and changes objects, in order, through the API server on the step's host.
// A field that another client has changed since the plan was made is left as it is.
type EditObjects struct {
	Edits []edit.Edit `json:"edits"`
}

// Kind implements Action.
func (EditObjects) Kind() Kind { return KindEditObjects }

// Risk implements Action.
func (EditObjects) Risk() Risk { return RiskLow }

// Traits implements Action.
func (EditObjects) Traits() Traits {
	return Traits{ChangesCluster: true, Persists: true, NonAtomic: true}
}

// Text implements Action.
func (a EditObjects) Text() i18n.Text {
	return i18n.New("action.edit-objects", "Edit objects through the API (%d)", len(a.Edits))
}

func (a EditObjects) undo() []Action {
	if back := edit.Reverse(a.Edits); len(back) > 0 {
		return []Action{EditObjects{back}}
	}
	return nil
}

// KindAwaitField is the Kind of AwaitField.
const KindAwaitField Kind = "await-field"

// AwaitField waits until a field of an object has the given value.
type AwaitField struct {
	Object edit.Ref `json:"object"`
	// Path is the path of the field, and Value is the value to wait for.
	Path  []string `json:"path"`
	Value string   `json:"value"`
	// Final lists other values that the field never leaves. The step fails at once on any of them.
	Final []string `json:"final,omitempty"`
}

// Kind implements Action.
func (AwaitField) Kind() Kind { return KindAwaitField }

// Risk implements Action.
func (AwaitField) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitField) Traits() Traits { return Traits{Persists: true} }

// Text implements Action.
func (a AwaitField) Text() i18n.Text {
	return i18n.New("action.await-field", "Wait until %[2]s of %[1]s is %[3]s", a.Object, strings.Join(a.Path, "."), a.Value)
}
