package action

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// KindIssueCertificates is the Kind of IssueCertificates.
const KindIssueCertificates Kind = "issue-certificates"

// IssueCertificates issues certificates and keys for another host that lacks the CA key. It writes
// them to a directory that only root can read, and a later step copies them from there.
type IssueCertificates struct {
	// For is the host that the certificates are for.
	For   string          `json:"for"`
	Files []certs.Renewal `json:"files"`
	// To is the directory that they are written to.
	To string `json:"to"`
}

// Kind implements Action.
func (IssueCertificates) Kind() Kind { return KindIssueCertificates }

// Risk implements Action.
func (IssueCertificates) Risk() Risk { return RiskNone }

// Traits implements Action.
func (IssueCertificates) Traits() Traits { return Traits{Optional: OptionalWithQuorum} }

// Text implements Action.
func (a IssueCertificates) Text() i18n.Text {
	return i18n.New("action.issue-certificates",
		"Sign %d new {certificate|certificates} for %s, which has no CA key", len(a.Files), a.For)
}
