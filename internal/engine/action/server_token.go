package action

import (
	"cmp"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// TokenRef locates a server token on the step's host without revealing it.
type TokenRef struct {
	// ID is the token's short hash.
	ID string `json:"id"`
	// File is a copy from another host. If it is absent, the host's own server has the token.
	File string `json:"file,omitempty"`
}

// KindExportToken is the Kind of ExportToken.
const KindExportToken Kind = "export-token"

// ExportToken writes a server token to a file of its own, from which it is copied to other hosts.
type ExportToken struct {
	// ID is the token's short hash.
	ID string `json:"id"`
	// Out is the file that is written. Only its owner can read it.
	Out string `json:"out"`
}

// Kind implements Action.
func (ExportToken) Kind() Kind { return KindExportToken }

// Risk implements Action.
func (ExportToken) Risk() Risk { return RiskNone }

// Traits implements Action.
func (ExportToken) Traits() Traits { return Traits{} }

// Text implements Action.
func (a ExportToken) Text() i18n.Text {
	return i18n.New("action.export-token",
		"Write the server token %s to %s, for the hosts that lack it", a.ID, a.Out)
}

// KindCheckToken is the Kind of CheckToken.
const KindCheckToken Kind = "check-token"

// CheckToken proves that a server token decrypts the bootstrap data in a source. No server can start on
// that data without it.
type CheckToken struct {
	Token TokenRef `json:"token"`
	// Member names a member on the step's host whose data is read, whether or not it is running.
	Member string `json:"member,omitempty"`
	// DB is the snapshot or db file to read instead.
	DB string `json:"db,omitempty"`
}

// Kind implements Action.
func (CheckToken) Kind() Kind { return KindCheckToken }

// Risk implements Action.
func (CheckToken) Risk() Risk { return RiskNone }

// Traits implements Action.
func (CheckToken) Traits() Traits { return Traits{} }

// Text implements Action.
func (a CheckToken) Text() i18n.Text {
	return i18n.New("action.check-token", "Check that the server token %s decrypts the data of %s", a.Token.ID, cmp.Or(a.DB, a.Member))
}
