package cluster

import "fmt"

// Known is one fact that may be missing. A fact that could not be read is
// never the same as a fact that is false: OK tells them apart, and Why says
// what stood in the way.
type Known[T any] struct {
	// Value is the fact. Where it is unknown it is empty, which says nothing.
	Value T `json:"value"`
	// OK tells whether the fact could be read: Value counts only then.
	OK bool `json:"ok"`
	// Why is what stood in the way, in English, for people: its words may change, and
	// nothing decides by it but whether it is empty.
	Why string `json:"why,omitempty"`
	// Reason is the kind of what Why says; empty when it is of no kind that decides.
	Reason Reason `json:"reason,omitempty"`
}

// Is makes a fact that was read.
func Is[T any](v T) Known[T] { return Known[T]{Value: v, OK: true} }

// Unknown makes a fact that could not be read; why is a short English phrase
// with the cause ("connection refused", "permission denied"). An error among the
// arguments gives the reason.
func Unknown[T any](format string, args ...any) Known[T] {
	k := Known[T]{Why: fmt.Sprintf(format, args...)}
	for _, a := range args {
		if err, is := a.(error); is && k.Reason == "" {
			k.Reason = ReasonOf(err)
		}
	}
	return k
}

// From turns the usual (value, error) pair into a fact.
func From[T any](v T, err error) Known[T] {
	if err != nil {
		return Known[T]{Why: err.Error(), Reason: ReasonOf(err)}
	}
	return Is(v)
}

// For gives the fact with its reason, where no error tells it.
func (k Known[T]) For(r Reason) Known[T] {
	k.Reason = r
	return k
}

// CutOff is what is said of a fact whose probe was ended before it had an answer,
// because the look as a whole had no more time: ReasonCutOff.
const CutOff = "the time of this look was over before it answered; give more with --budget"
