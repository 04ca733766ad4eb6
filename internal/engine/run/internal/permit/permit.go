// Package permit holds what a call needs that changes a machine. Only package run, and
// what lies below it, can import it: no other code can make such a call.
package permit

// Permit is shown to whatever changes a machine.
type Permit struct{ given bool }

// Give makes one, for an action whose step was journaled.
func Give() Permit { return Permit{true} }

// Given tells a permit that was made from one that was not.
func (p Permit) Given() bool { return p.given }
