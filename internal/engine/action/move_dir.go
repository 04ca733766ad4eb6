package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// Moved is the result of SetAside and PutInPlace.
type Moved struct {
	From string `json:"from"`
	To   string `json:"to"`
	Note string `json:"note,omitempty"`
	// Empty is true if the directory that was moved aside has no files, as on a wiped disk. No member
	// can be started on it.
	Empty bool `json:"empty,omitempty"`
}

// NoteNothingThere is the only record that journals have of a missing directory, so it must not change.
// Moved.NothingThere decodes it.
const NoteNothingThere = "nothing there"

// NothingThere reports whether there was no directory to move aside.
func (m Moved) NothingThere() bool { return m.Note == NoteNothingThere }

// KindSetAside is the Kind of SetAside.
const KindSetAside Kind = "set-aside"

// SetAside renames a directory out of the way. It deletes nothing, and also succeeds if the directory
// does not exist.
type SetAside struct {
	From string `json:"from"`
	To   string `json:"to"`
	// LogFiles is true if From is a WAL dir that cannot be renamed. The WAL files are moved instead.
	LogFiles bool `json:"logFiles,omitempty"`
}

// Kind implements Action.
func (SetAside) Kind() Kind { return KindSetAside }

// Risk implements Action.
func (SetAside) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a SetAside) Traits() Traits { return Traits{Empties: a.From, Optional: OptionalWithQuorum} }

// Text implements Action.
func (a SetAside) Text() i18n.Text {
	if a.LogFiles {
		return i18n.New("action.set-aside-log", "Move the WAL files from %s to %s; nothing is deleted", a.From, a.To)
	}
	return i18n.New("action.set-aside", "Rename %s to %s; nothing is deleted", a.From, a.To)
}

// KindPutInPlace is the Kind of PutInPlace.
const KindPutInPlace Kind = "put-in-place"

// PutInPlace renames a built directory to its final path.
type PutInPlace struct {
	From string `json:"from"`
	To   string `json:"to"`
	// LogFiles is true if To is a WAL dir that cannot be replaced. The WAL files are moved into it.
	LogFiles bool `json:"logFiles,omitempty"`
}

// Kind implements Action.
func (PutInPlace) Kind() Kind { return KindPutInPlace }

// Risk implements Action.
func (PutInPlace) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a PutInPlace) Traits() Traits { return Traits{Fills: a.To, Optional: OptionalWithQuorum} }

// Text implements Action.
func (a PutInPlace) Text() i18n.Text {
	return i18n.New("action.put-in-place", "Move the new data dir into place: %s", a.To)
}
