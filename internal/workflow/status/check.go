package status

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
)

// State is the result of one check. It is "ok" if the check has passed, or does not apply to this cluster.
type State = verdict.Result[states]

type states struct{}

func (states) Words() []verdict.Word {
	return []verdict.Word{{Outcome: verdict.NotApplicable, Text: "ok"}, {Outcome: verdict.Passed, Text: "ok"},
		{Outcome: verdict.Warned, Text: "remark"}, {Outcome: verdict.Unknown, Text: "unknown"}, {Outcome: verdict.Failed, Text: "problem"}}
}

// The states of a check that has not passed.
var (
	// Remark means that something deserves attention, but does not make the cluster unsafe.
	Remark = verdict.Warn[states]()
	// Unknown means that something could not be read. The cluster does not count as safe.
	Unknown State
	// Problem means that the cluster is not safe.
	Problem = verdict.Fail[states]()
)

// IsSafe reports whether a cluster in a state counts as safe.
func IsSafe(s State) bool { return s.Good() || s == Remark }

// Severity ranks the states from 0 (ok) to 3 (problem).
func Severity(s State) int { return 1 + slices.Index([]State{Remark, Unknown, Problem}, s) }

// Check is what all checks have in common.
type Check struct {
	// State is "ok" if the check has passed or does not apply, and "remark" if something deserves attention. The
	// cluster is not safe if it is "problem", or "unknown" because something could not be read.
	State State `json:"state"`
	// Text describes the result. If there are several problems, it names the most serious one.
	Text i18n.Text `json:"text"`
	// Next is the command that fixes or explains the result. It is absent if there is nothing to do.
	Next string `json:"next,omitempty"`
	// Facts names the facts that a passed check rests on. An agent does not publish them.
	Facts []string `json:"facts,omitempty"`
}

// Passed returns a check that has found no problem. It is unknown unless its evidence was observed.
func Passed(by verdict.Evidence, text i18n.Text) Check {
	if state := verdict.Pass[states](by); state.Passed() {
		return Check{State: state, Text: text, Facts: by.Names()}
	}
	return unknown(by.Missing(), nextDiagnose+" --verbose")
}

func notApplicable(why i18n.Text) Check { return Check{State: verdict.Skip[states](), Text: why} }

func problem(text i18n.Text, next string) Check { return Check{State: Problem, Text: text, Next: next} }

func remark(text i18n.Text, next string) Check { return Check{State: Remark, Text: text, Next: next} }

func unknown(why i18n.Text, next string) Check {
	return Check{State: Unknown, Text: i18n.Textf("unknown: %s", why), Next: next}
}

// worst returns the first of the most serious checks.
func worst(all ...Check) Check {
	return slices.MaxFunc(all, func(a, b Check) int { return a.State.Compare(b.State) })
}
