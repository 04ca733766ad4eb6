package action

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindCorrectStartup is the Kind of CorrectStartup.
const KindCorrectStartup Kind = "mend-start"

// CorrectStartup removes --force-new-cluster from a member's startup files, because the flag would
// remove all other members at the next start. The original files are kept.
type CorrectStartup struct {
	Member string `json:"member"`
	// Files are the files in which the flag was found.
	Files []string `json:"files"`
	// Original, if set, is a case whose original files are restored instead.
	Original string `json:"original,omitempty"`
	// Reset is true for an embedded member, whose server has the flag --cluster-reset instead.
	Reset bool `json:"reset,omitempty"`
}

// Kind implements Action.
func (CorrectStartup) Kind() Kind { return KindCorrectStartup }

// Risk implements Action.
func (CorrectStartup) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a CorrectStartup) Traits() Traits {
	return Traits{Optional: OptionalWithQuorum, OnceStopped: memberProcess(a.Member), NonAtomic: true, WritesSetup: true}
}

// Text implements Action.
func (a CorrectStartup) Text() i18n.Text {
	if a.Original != "" {
		return i18n.New("action.mend-start-undone",
			"Restore %[2]s, which starts %[1]s, including --force-new-cluster", a.Member, strings.Join(a.Files, ", "))
	}
	if a.Reset {
		return i18n.New("action.mend-reset", "Remove cluster-reset from the settings of %s (%s)", a.Member, strings.Join(a.Files, ", "))
	}
	return i18n.New("action.mend-start",
		"Remove --force-new-cluster from %[2]s; otherwise %[1]s would remove all other members the next time it starts",
		a.Member, strings.Join(a.Files, ", "))
}
