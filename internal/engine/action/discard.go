package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// KindDiscard is the Kind of Discard.
const KindDiscard Kind = "discard"

// Discard deletes a directory or file that a finished case has left behind. It refuses any path that
// does not contain the case name. It is the only action that deletes a data dir.
type Discard struct {
	Path string `json:"path"`
	Case string `json:"case"`
}

// Kind implements Action.
func (Discard) Kind() Kind { return KindDiscard }

// Risk implements Action.
func (Discard) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (Discard) Traits() Traits { return Traits{} }

// Text implements Action.
func (a Discard) Text() i18n.Text {
	return i18n.New("action.discard", "DELETE %s, left over from an earlier case", a.Path)
}
