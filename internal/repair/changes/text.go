package changes

import "github.com/salvor-project/salvor/internal/base/i18n"

// Text says what happened to the object.
func (c Change) Text() i18n.Text { return c.Action.Text(c.Object.String()) }

// Text says that the action happened to something.
func (a Action) Text(subject string) i18n.Text {
	switch a {
	case Created:
		return i18n.Textf("created %s", subject)
	case Deleted:
		return i18n.Textf("deleted %s", subject)
	default:
		return i18n.Textf("changed %s", subject)
	}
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
