package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// KindAwaitCertificates is the Kind of AwaitCertificates.
const KindAwaitCertificates Kind = "await-certificates"

// AwaitCertificates waits until every port on the step's host serves the valid certificate that is on
// disk, and no component still uses an old one.
type AwaitCertificates struct {
	// Replaced are the SHA-256 digests of certificates that a restart must have replaced, in the files
	// that a distribution issues and on the ports.
	Replaced []string `json:"replaced,omitempty"`
}

// Kind implements Action.
func (AwaitCertificates) Kind() Kind { return KindAwaitCertificates }

// Risk implements Action.
func (AwaitCertificates) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitCertificates) Traits() Traits { return Traits{Optional: AlwaysOptional, Persists: true} }

// Text implements Action.
func (AwaitCertificates) Text() i18n.Text {
	return i18n.New("action.await-certificates", "Wait until every port serves its new certificate")
}
