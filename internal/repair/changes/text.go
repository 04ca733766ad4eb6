package changes

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Text says what happened to the object.
func (c Change) Text() i18n.Text { return c.Action.Text(c.Object.String()) }

// Text says that the action happened to something.
func (a Action) Text(subject string) i18n.Text {
	switch a {
	case Created:
		return i18n.New("change.created", "created %s", subject)
	case Deleted:
		return i18n.Textf("deleted %s", subject)
	case Changed:
	}
	return i18n.Textf("changed %s", subject)
}

// Text describes the field, without its Lines.
func (f Field) Text() i18n.Text {
	switch {
	case len(f.Lines) > 0:
		return i18n.Verbatim(f.Path + ":")
	case f.Secret && f.Action == Created:
		return i18n.Textf("%s: added (secret)", f.Path)
	case f.Secret && f.Action == Deleted:
		return i18n.Textf("%s: removed (secret)", f.Path)
	case f.Secret:
		return i18n.Textf("%s: changed (secret)", f.Path)
	case f.Action == Created:
		return i18n.Textf("%s: (none) → %s", f.Path, f.New)
	case f.Action == Deleted:
		return i18n.Textf("%s: %s → (none)", f.Path, f.Old)
	}
	return i18n.Verbatim(f.Path + ": " + f.Old + " → " + f.New)
}

// Outline describes the change in the form in which a diagnosis has those to files.
func (c Change) Outline() cluster.SetupChange {
	out := cluster.SetupChange{Name: c.Object.String() + " (" + strings.TrimSuffix(c.ID+", "+c.By(), ", ") + ")", Kind: string(c.Action), At: c.At, Lines: DiffLines(c.Fields)}
	if c.Action == Changed && !c.Unknown.IsZero() {
		out.Lines = []cluster.DiffLine{{Op: "-", Text: "?"}}
	}
	return out
}

// DiffLines returns the fields that are not secret as the lines of a diff.
func DiffLines(fields []Field) (lines []cluster.DiffLine) {
	for _, f := range fields {
		if f.Old != "" {
			lines = append(lines, cluster.DiffLine{Op: "-", Text: f.Path + ": " + f.Old})
		}
		if f.New != "" {
			lines = append(lines, cluster.DiffLine{Op: "+", Text: f.Path + ": " + f.New})
		}
		lines = append(lines, f.Lines...)
	}
	return lines
}
