package verify

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// passed returns a check that has found no fault. It is unknown unless all its evidence was observed.
func passed(name string, by verdict.Evidence, id, format string, args ...any) casefile.Check {
	result := verdict.Pass[verdict.Plain](by)
	if !result.Passed() {
		return unknown(name, by.Missing())
	}
	return casefile.Check{Name: name, Result: result, Facts: by.Names(), Text: i18n.New(id, format, args...)}
}

func failed(name, id, format string, args ...any) casefile.Check {
	return casefile.Check{Name: name, Result: casefile.Failed, Text: i18n.New(id, format, args...)}
}

func unknown(name string, why any) casefile.Check {
	return casefile.Check{Name: name, Result: casefile.NotKnown, Text: i18n.New("verify.unknown", "Unknown: %v.", why)}
}

// unchecked is like unknown, but does not block the verdict.
func unchecked(name string, why any) casefile.Check {
	c := unknown(name, why)
	c.Optional = true
	return c
}

func skipped(name, id, format string, args ...any) casefile.Check {
	return casefile.Check{Name: name, Result: casefile.NotApplicable, Text: i18n.New(id, format, args...)}
}

// ofMembers returns the evidence of a fact about each responding member.
func (v verifier) ofMembers(path string) (e verdict.Evidence) {
	for _, m := range v.live {
		f, _ := v.Facts.Member(m.Name)
		e = append(e, verdict.Lookup(m.Name, &f, path)...)
	}
	return e
}

// ofProbes returns the evidence of a part of each responding member's answer to a probe.
func (v verifier) ofProbes(answers []rpc.ProbeAnswer, path string) (e verdict.Evidence) {
	for i := range answers {
		e = append(e, verdict.Lookup(v.live[i].Name, &answers[i], path)...)
	}
	return e
}

// ofServers returns the evidence of a part of each API server's answer.
func ofServers(path string, all ...apiResult) (e verdict.Evidence) {
	for _, server := range all {
		e = append(e, verdict.Lookup("API server on "+server.node.Host, &server.Answer, path)...)
	}
	return e
}

// ofSteps returns the evidence that the journal has the results of the plan's steps of one kind.
func (v verifier) ofSteps(kind action.Kind) (e verdict.Evidence) {
	for _, s := range v.Plan.Steps {
		if s.Action.Kind() == kind {
			e = append(e, v.ofStep(s.ID)...)
		}
	}
	return e
}

func (v verifier) ofStep(id plan.StepID) verdict.Evidence {
	isDone := slices.ContainsFunc(v.Journal, func(e casefile.Entry) bool { return e.Step == id && e.Event == casefile.EventDone })
	return verdict.Observed("journal: "+string(id), cluster.Known[bool]{OK: isDone})
}

// ofLinks returns the evidence that the links of the nodes rest on.
func ofLinks(nodes []chain.Node) (e verdict.Evidence) {
	for _, n := range nodes {
		for _, l := range n.Links {
			e = append(e, verdict.Inherit(l.State, l.Facts)...)
		}
	}
	return e
}
