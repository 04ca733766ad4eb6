package action

import (
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindEraseKeys is the Kind of EraseKeys.
const KindEraseKeys Kind = "erase-keys"

// EraseKeys deletes keys of the agent, and the copies of them that cases have left on the host.
type EraseKeys struct {
	// Paths lists the keys.
	Paths []string `json:"paths"`
	// OnlyCopies is true if the files themselves stay, because an earlier step has emptied them.
	OnlyCopies bool `json:"onlyCopies,omitempty"`
}

// Kind implements Action.
func (EraseKeys) Kind() Kind { return KindEraseKeys }

// Risk implements Action.
func (EraseKeys) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (EraseKeys) Traits() Traits { return Traits{} }

// Text implements Action.
func (a EraseKeys) Text() i18n.Text {
	var names []string
	for _, path := range a.Paths {
		names = append(names, filepath.Base(path))
	}
	return i18n.New("action.erase-keys", "Delete all copies of %s", strings.Join(names, ", "))
}
