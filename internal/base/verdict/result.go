// Package verdict has the result of a check. Links, verification, status, the audit, drills and the proof
// that nothing is lost all use it. The only way to make a result that has passed is from observed facts.
package verdict

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Outcome is how a check has ended.
type Outcome int

// The outcomes of a check.
const (
	// Unknown means that the check could not be made.
	Unknown Outcome = iota
	// NotApplicable means that there was nothing to check.
	NotApplicable
	// Passed means that facts were observed, and show no problem.
	Passed
	// Warned is a lesser failure. What that means depends on the Scale.
	Warned
	// Failed means that a problem was observed.
	Failed
)

// Scale says how one kind of document ranks and spells the outcomes.
type Scale interface {
	// Words returns the outcomes that the document has, from best to worst. Outcomes may share a word,
	// which is then read as the last of them.
	Words() []Word
}

// Word is the spelling of an outcome.
type Word struct {
	Outcome Outcome
	Text    string
}

// Plain is the Scale that calls the outcomes by their names.
type Plain struct{}

// Words implements Scale.
func (Plain) Words() []Word {
	return []Word{{NotApplicable, "not-applicable"}, {Passed, "passed"}, {Unknown, "unknown"}, {Failed, "failed"}}
}

// Result is the result of a check. The zero value is unknown.
type Result[S Scale] struct{ outcome Outcome }

// Pass returns a result that has passed, or an unknown one unless the evidence is complete.
func Pass[S Scale](e Evidence) Result[S] {
	if !e.Missing().IsZero() {
		return Result[S]{}
	}
	return Result[S]{Passed}
}

// Fail returns a result that has failed.
func Fail[S Scale]() Result[S] { return Result[S]{Failed} }

// Warn returns a lesser failure.
func Warn[S Scale]() Result[S] { return Result[S]{Warned} }

// Skip returns the result of a check that does not apply.
func Skip[S Scale]() Result[S] { return Result[S]{NotApplicable} }

// Combine returns the worst of the results. Without any, it is unknown.
func Combine[S Scale](all ...Result[S]) Result[S] {
	if len(all) == 0 {
		return Result[S]{}
	}
	return slices.MaxFunc(all, Result[S].Compare)
}

// Equal reports whether both checks have ended in the same way.
func (r Result[S]) Equal(other Result[S]) bool { return r == other }

// Outcome returns how the check has ended.
func (r Result[S]) Outcome() Outcome { return r.outcome }

// Passed reports whether the check has passed.
func (r Result[S]) Passed() bool { return r.outcome == Passed }

// Good reports whether the check has passed or does not apply.
func (r Result[S]) Good() bool { return r.outcome == Passed || r.outcome == NotApplicable }

// Compare returns a positive number if r is worse than other, and a negative one if it is better.
func (r Result[S]) Compare(other Result[S]) int { return r.rank() - other.rank() }

func (r Result[S]) rank() int {
	return slices.IndexFunc(words[S](), func(w Word) bool { return w.Outcome == r.outcome })
}

func words[S Scale]() []Word {
	var s S
	return s.Words()
}

// String returns the word for the result.
func (r Result[S]) String() string { return words[S]()[r.rank()].Text }

// MarshalText implements encoding.TextMarshaler.
func (r Result[S]) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText reads a stored result.
func (r *Result[S]) UnmarshalText(text []byte) error {
	for _, w := range slices.Backward(words[S]()) {
		if w.Text == string(text) {
			r.outcome = w.Outcome
			return nil
		}
	}
	return i18n.Errorf("invalid result %q", text)
}
