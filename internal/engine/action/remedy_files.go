package action

import (
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindEditFiles is the Kind of EditFiles.
const KindEditFiles Kind = "edit-files"

// EditFiles writes the files of a remedy on the step's host, and keeps the old ones. The host derives
// their contents again, so that no secret is in the plan, and refuses if they are not the approved ones.
type EditFiles struct {
	Trouble cluster.Trouble    `json:"trouble"`
	Edits   []cluster.FileEdit `json:"edits"`
	// Aside is the directory under which replaced files are kept, with their full paths.
	Aside string `json:"aside"`
	// Back undoes the edits instead.
	Back bool `json:"back,omitempty"`
}

// Kind implements Action.
func (EditFiles) Kind() Kind { return KindEditFiles }

// Risk implements Action.
func (EditFiles) Risk() Risk { return RiskLow }

// Traits implements Action. The files that an undo brings back did not work, so they must not be recorded.
func (a EditFiles) Traits() Traits {
	return Traits{NonAtomic: true, MayStart: AllMembers, WritesSetup: !a.Back}
}

const maxNamedFiles = 4

// Text implements Action.
func (a EditFiles) Text() i18n.Text {
	var names []string
	for _, e := range a.Edits {
		names = append(names, filepath.Base(e.Change.Name))
	}
	if len(names) > maxNamedFiles { // the plan's diffs name them all
		names = append(names[:maxNamedFiles], "…")
	}
	if a.Back {
		return i18n.New("action.edit-files-back", "Undo the changes to %s", strings.Join(names, ", "))
	}
	return i18n.New("action.edit-files", "Change %s, and keep a copy", strings.Join(names, ", "))
}

func (a EditFiles) undo() []Action {
	a.Back = true
	return []Action{a}
}
