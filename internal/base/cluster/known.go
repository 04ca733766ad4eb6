package cluster

import "github.com/salvor-project/salvor/internal/base/i18n"

// Known is a fact that may be unknown. A fact that could not be read is not the same as a fact that
// is false: OK distinguishes them, and Why explains the failure.
//
// Prefer a function to a new method: Go compiles each method again for every T in Facts, in every package that uses Facts.
type Known[T any] struct {
	// Value is the fact. It is the zero value and has no meaning unless OK is true.
	Value T `json:"value"`
	// OK is true if the fact could be read.
	OK bool `json:"ok"`
	// Why explains in English why the fact is unknown. Its wording may change, so do not depend on
	// anything but whether it is empty.
	Why string `json:"why,omitempty"`
	// WhyText is Why as a translatable message. It is absent if Why is the output of another
	// program, or was recorded by an older version.
	WhyText i18n.Text `json:"whyText,omitzero"`
	// Reason classifies Why for scripts and rules. It is empty for an unclassified failure.
	Reason Reason `json:"reason,omitempty"`
}

// Is returns a known fact with the value v.
func Is[T any](v T) Known[T] { return Known[T]{Value: v, OK: true} }

// Unknown returns a fact that could not be read. The format gives the cause as a short phrase, such
// as "connection refused". An error among the arguments sets the Reason.
func Unknown[T any](format string, args ...any) Known[T] {
	k := unknown[T](i18n.Textf(format, args...), "")
	for _, a := range args {
		if err, is := a.(error); is && k.Reason == "" {
			k.Reason = ReasonOf(err)
		}
	}
	return k
}

// From converts a (value, error) pair to a fact.
func From[T any](v T, err error) Known[T] {
	if err != nil {
		return unknown[T](i18n.ErrorText(err), ReasonOf(err))
	}
	return Is(v)
}

// Equal reports whether two facts have the same value, or are unknown for the same reason.
func Equal[T comparable](a, b Known[T]) bool {
	return a.OK == b.OK && a.Value == b.Value && a.Why == b.Why && a.Reason == b.Reason
}

// UnknownLike returns an unknown fact with the same explanation and reason as k.
func UnknownLike[T, U any](k Known[U]) Known[T] {
	return Known[T]{Why: k.Why, WhyText: k.WhyText, Reason: k.Reason}
}

func unknown[T any](why i18n.Text, reason Reason) Known[T] {
	k := Known[T]{Reason: reason}
	k.Why, k.WhyText = i18n.Record(why)
	return k
}

// Get returns the fact, and whether it is known. The code that judges may read a fact in no other way.
func (k Known[T]) Get() (T, bool) { return k.Value, k.OK }

// Explain returns why the fact is unknown, for printing.
func (k Known[T]) Explain() i18n.Text { return i18n.Recorded(k.Why, k.WhyText) }

// WithReason returns k with the given Reason, for a failure that has no error to derive it from.
func WithReason[T any](r Reason, k Known[T]) Known[T] {
	k.Reason = r
	return k
}

// CutOff is the explanation for a fact whose probe was cancelled because the observation as a whole
// timed out. Its Reason is ReasonCutOff.
const CutOff = "the observation timed out before this check finished; allow more time with --budget"

// CutOffText is CutOff as a translatable message, for Known.WhyText.
var CutOffText = i18n.Textf(CutOff)
