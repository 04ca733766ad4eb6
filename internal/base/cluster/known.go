package cluster

import "github.com/salvor-project/salvor/internal/base/i18n"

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
	// WhyText is Why as a translatable message. It is absent if Why is the output of another
	// program, or was recorded by an older version.
	WhyText i18n.Text `json:"whyText,omitzero"`
	// Reason is the kind of what Why says; empty when it is of no kind that decides.
	Reason Reason `json:"reason,omitempty"`
}

// Is makes a fact that was read.
func Is[T any](v T) Known[T] { return Known[T]{Value: v, OK: true} }

// Unknown makes a fact that could not be read; why is a short English phrase
// with the cause ("connection refused", "permission denied"). An error among the
// arguments gives the reason.
func Unknown[T any](format string, args ...any) Known[T] {
	k := Known[T]{}.because(i18n.Textf(format, args...))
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
		return Known[T]{Reason: ReasonOf(err)}.because(i18n.ErrorText(err))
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

func (k Known[T]) because(why i18n.Text) Known[T] {
	k.Why = why.String()
	if why.IsTranslatable() {
		k.WhyText = why
	}
	return k
}

// Explain returns why the fact is unknown, for printing.
func (k Known[T]) Explain() i18n.Text {
	// Why wins if it was changed on its own, for example by redaction.
	if k.WhyText.String() != k.Why {
		return i18n.Verbatim(k.Why)
	}
	return k.WhyText
}

// For gives the fact with its reason, where no error tells it.
func (k Known[T]) For(r Reason) Known[T] {
	k.Reason = r
	return k
}

// CutOff is what is said of a fact whose probe was ended before it had an answer,
// because the look as a whole had no more time: ReasonCutOff.
const CutOff = "the time of this look was over before it answered; give more with --budget"
