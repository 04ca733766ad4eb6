package report

import (
	"path"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// StepText describes an action. It can be more exact than the action's own text, whose ID and arguments
// must not change because they are part of a plan's ID.
func StepText(a action.Action) i18n.Text {
	switch a := a.(type) {
	case action.EditFiles:
		return editText(a)
	case action.MakeObjects:
		if n := worklist.CountOverwritten(a.Objects); n > 0 {
			return overwriteText(len(a.Objects), n, a.Aside)
		}
	case action.MakeListedObjects:
		if n := a.List.Overwritten; n > 0 {
			return overwriteText(a.List.Count, n, a.Aside)
		}
	}
	return a.Text()
}

func overwriteText(all, overwritten int, aside string) i18n.Text {
	if all == overwritten {
		return i18n.Textf("Overwrite existing objects (%d), which are saved in %s", all, aside)
	}
	return i18n.Textf("Recreate deleted objects (%d) and overwrite existing ones (%d), which are saved in %s", all-overwritten, overwritten, aside)
}

// phaseText is StepText without the internal details, such as the address that a kubelet uses for a while.
func phaseText(a action.Action) i18n.Text {
	text := StepText(a)
	if text.Key == "action.bypass" {
		return text.Nested[0]
	}
	return text
}

const maxNamedFiles = 4

// editText names the files of an edit. It adds the directory to a name that several of them have.
func editText(a action.EditFiles) i18n.Text {
	var names []string
	onlyNew := true
	for _, e := range a.Edits {
		file, name := e.Change.Name, path.Base(e.Change.Name)
		if slices.ContainsFunc(a.Edits, func(x cluster.FileEdit) bool { return x.Change.Name != file && path.Base(x.Change.Name) == name }) {
			name = path.Join(path.Base(path.Dir(file)), name)
		}
		names, onlyNew = append(names, name), onlyNew && e.Change.Kind == cluster.SetupCreated
	}
	list := i18n.Verbatim(strings.Join(names, ", "))
	if more := len(names) - maxNamedFiles; more > 0 { // the plan's diffs name them all
		list = i18n.Textf("%s and %d more", strings.Join(names[:maxNamedFiles], ", "), more)
	}
	switch {
	case a.Back:
		return i18n.Textf("Undo the changes to %s", list)
	case onlyNew:
		return i18n.Textf("Create %s", list)
	}
	return i18n.Textf("Change %s, and keep a copy", list)
}
