package pki

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// State is the validity of a certificate at a given time.
type State string

// The states of a certificate.
const (
	Valid       State = "valid"
	Expiring    State = "expiring"
	Expired     State = "expired"
	NotYetValid State = "not-yet-valid"
)

// ValidityAt returns the state of a certificate at a given time. Expiring means that it is valid
// then, but expires within the given duration, so a duration of 0 never yields Expiring. The
// validity period includes both of its bounds, as in RFC 5280 section 4.1.2.5.
func ValidityAt(c cluster.Certificate, at time.Time, within time.Duration) State {
	switch {
	case at.After(c.NotAfter):
		return Expired
	case at.Before(c.NotBefore):
		return NotYetValid
	case at.Add(within).After(c.NotAfter):
		return Expiring
	}
	return Valid
}
