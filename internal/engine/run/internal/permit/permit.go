// Package permit defines the token that every call that changes a host requires. Only package run
// and its subpackages can import it, so no other code can make such a call.
package permit

// Permit authorizes a call that changes a host.
type Permit struct{ granted bool }

// Grant returns a valid Permit. Call it only for an action whose step has been journaled.
func Grant() Permit { return Permit{true} }

// Granted reports whether p came from Grant, and is not the zero value.
func (p Permit) Granted() bool { return p.granted }
