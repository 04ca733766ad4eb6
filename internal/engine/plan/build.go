package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// Reasons why there is no plan. Each maps to an exit code.
var (
	// ErrHealthy is returned when nothing needs to be done.
	ErrHealthy = i18n.Errorf("nothing to recover: the cluster serves with all its members")
	// ErrRefused is returned when a recovery would not help or would harm.
	ErrRefused = i18n.Errorf("salvor refuses to act")
	// ErrUnseen is returned when too little was observed to decide.
	ErrUnseen = i18n.Errorf("too little could be observed to decide")
	// ErrNoCandidate is returned when there is nothing to recover from.
	ErrNoCandidate = i18n.Errorf("no usable candidate: neither a data dir nor a snapshot can be recovered from")
)

// Build makes the plan that answers a diagnosis.
func Build(f cluster.Facts, d diagnose.Diagnosis, c Choices) (Plan, error) {
	if c.Case == "" || c.Token == "" {
		return Plan{}, i18n.Errorf("build plan: a case name and a fresh token are needed")
	}
	if c.Bump == 0 {
		c.Bump = DefaultBump
	}
	f, reset := withoutReset(f)
	if err := blind(f); err != nil {
		return Plan{}, err
	}
	if err := refusal(f, d, c); err != nil {
		return Plan{}, err
	}
	if cluster.ParseSource(c.Source).Kind == cluster.SourceSurvivor && c.Rewind {
		d.Candidates = slices.Concat(d.Candidates, diagnose.MemberSources(f))
	}
	source, err := pick(d, c)
	if err != nil {
		return Plan{}, err
	}
	if !c.SourceTime.IsZero() && c.SourceTime.Before(source.At) {
		source.At, source.Loss.Since = c.SourceTime, c.SourceTime
	}
	if err := unnameable(f, source); err != nil {
		return Plan{}, err
	}
	b := &builder{facts: f, reset: reset, diag: d, choices: c, plan: Plan{Basis: d.Fingerprint(), Case: c.Case, Scenario: d.Scenario,
		Source: source, Loss: lossOf(f, source), Config: f.Config}}
	if c.goesBack(d) {
		b.rewind()
	}
	switch {
	case source.Kind == diagnose.FromSurvivor || source.Kind == diagnose.FromSnapshot || source.Kind == diagnose.FromCopy || source.Kind == diagnose.FromPages:
		b.rebuild()
	case source.Kind == diagnose.FromVault:
		return Plan{}, i18n.Errorf("%w: %s has not been fetched; `salvor recover` and `salvor plan` fetch it first", ErrNoCandidate, source.ID)
	case slices.Contains([]diagnose.Scenario{diagnose.Healthy, diagnose.Degraded, diagnose.Rewound, diagnose.Stopped, diagnose.MemberLost, diagnose.OtherCluster, diagnose.Readdressed}, d.Scenario):
		b.living()
	case d.Scenario == diagnose.NoSpace:
		b.makeRoom()
	default:
		return Plan{}, i18n.Errorf("%w: no plan repairs %q", ErrRefused, d.Scenario)
	}
	if err := cmp.Or(b.err, b.checkAddresses()); err != nil {
		return Plan{}, err
	}
	if err := b.plan.foreign(f); err != nil {
		return Plan{}, err
	}
	if err := b.plan.unstartable(f); err != nil {
		return Plan{}, err
	}
	if err := b.plan.unwritable(d); err != nil {
		return Plan{}, err
	}
	if err := b.plan.lockedOut(f, d); err != nil {
		return Plan{}, err
	}
	b.plan.Expect.Checks = append(recoveryChecks(), b.plan.moreChecks()...)
	p, err := b.plan.seal()
	if err != nil {
		return Plan{}, err
	}
	return p, p.Check()
}

// refusal says why a scenario has no plan.
func refusal(f cluster.Facts, d diagnose.Diagnosis, c Choices) error {
	if c.overrides(d) {
		return restoreRefusal(f, d)
	}
	switch d.Scenario {
	case diagnose.Healthy:
		if d.FailedJoin() && c.Source == "" {
			return nil
		}
		return ErrHealthy
	case diagnose.Degraded:
		if waiting(d) || forceLeft(d) || c.Source == "quorum" && (len(strays(d)) > 0 || outvoted(d) != "") {
			return nil
		}
		return i18n.Errorf("%w: %s", ErrRefused, d.Summary)
	case diagnose.Rewound:
		whole := !slices.ContainsFunc(d.Members, func(m diagnose.MemberState) bool { return m.State != diagnose.StateServing })
		if c.Source == "quorum" && whole {
			return i18n.Errorf("%w: all members serve, so there is nothing to replace; if the other history does not count, move its files elsewhere", ErrRefused)
		}
		if c.Source == "" || alive(d) && c.Source != "quorum" {
			return i18n.Errorf("%w: %s", ErrRefused, d.Summary)
		}
		return nil // the operator has said which history counts
	case diagnose.CertsExpired, diagnose.Blocked:
		return i18n.Errorf("%w: %s", ErrRefused, d.Summary)
	case diagnose.Unreachable:
		return i18n.Errorf("%w: %s", ErrUnseen, d.Summary)
	}
	return nil
}

// alive tells that a quorum serves.
func alive(d diagnose.Diagnosis) bool {
	return slices.ContainsFunc(d.Candidates, func(c diagnose.Candidate) bool { return c.Kind == diagnose.FromQuorum })
}

// strays returns the stopped or stuck members that have committed writes which the quorum lacks.
// No plan starts them on that data, but the operator can have them replaced.
func strays(d diagnose.Diagnosis) []string {
	var out []string
	for _, f := range d.Findings {
		if f.Code == diagnose.SameIDOtherHistory {
			out = append(out, f.Subject)
		}
	}
	return out
}

// outvoted is the member that alone serves other data than the quorum, if there is one.
func outvoted(d diagnose.Diagnosis) string {
	for _, m := range d.Members {
		if m.Outvoted {
			return m.Name
		}
	}
	return ""
}

// waiting tells whether a configured member is a learner, and that is all that
// is wrong with the members: it only lacks its vote.
func waiting(d diagnose.Diagnosis) bool {
	learners := 0
	for _, m := range d.Members {
		switch m.State {
		case diagnose.StateLearner:
			learners++
		case diagnose.StateServing:
		default:
			return false
		}
	}
	return learners > 0
}

// pick gives the candidate that the operator named, or the recommended one.
func pick(d diagnose.Diagnosis, c Choices) (diagnose.Candidate, error) {
	if c.Source == "" {
		if s, ok := d.Chosen(); ok {
			return s, nil
		}
		if d.Level.Data == diagnose.DUnknown {
			return diagnose.Candidate{}, i18n.Errorf("%w: %s", ErrUnseen, d.Summary)
		}
		if s, ok := d.Waiting(); ok {
			return diagnose.Candidate{}, i18n.Errorf("%w: %s: %s", ErrUnseen, s.ID, s.Why)
		}
		if r, ok := d.PageRecovery(); ok {
			return diagnose.Candidate{}, i18n.Errorf("%w; look for a backup, and only where there is none: --source %s (%s)", ErrNoCandidate, r.ID, r.Loss.Doubt)
		}
		return diagnose.Candidate{}, ErrNoCandidate
	}
	for _, s := range d.Candidates {
		if s.ID != c.Source {
			continue
		}
		if c.Takeover != nil {
			s = c.Takeover.adopt(s)
		}
		if s.OnlyByName && s.Integrity == diagnose.Unusable {
			s.Integrity, s.Why = diagnose.Partial, i18n.New("candidate.named")
		}
		if s.Integrity == diagnose.Unusable {
			return diagnose.Candidate{}, i18n.Errorf("%w: %s: %s", ErrNoCandidate, s.ID, s.Why)
		}
		return s, nil
	}
	return diagnose.Candidate{}, i18n.Errorf("no candidate is called %q: `salvor diagnose` lists them", c.Source)
}

// builder collects the steps of one plan.
type builder struct {
	facts   cluster.Facts
	diag    diagnose.Diagnosis
	choices Choices
	plan    Plan
	err     error
	// voters is how many votes the living cluster has, answering how many of
	// them are up at the point that the plan has reached.
	voters, answering int
	// disabledRest are the steps that hold back what works through API servers.
	disabledRest []StepID
	// reset are the hosts that were rid of what a member needs.
	reset map[string]bool
	// only, when set, are the only hosts whose control plane is worked on.
	only map[string]bool
}

// add appends a step; its ID is the action's kind with what tells it apart.
func (b *builder) add(host, subject string, a action.Action, needs ...StepID) StepID {
	id := StepID(fmt.Sprintf("%s@%s", a.Kind(), subject))
	b.plan.Steps = append(b.plan.Steps, Step{ID: id, Host: host, Action: a, Needs: needs, Why: b.why(subject)})
	return id
}

// addSpare appends a step that the plan can do without.
func (b *builder) addSpare(host, subject string, a action.Action, needs ...StepID) StepID {
	id := b.add(host, subject, a, needs...)
	b.plan.Steps[len(b.plan.Steps)-1].Spare = true
	return id
}

// why names the findings that a step answers: those about its subject, or the
// cluster's as a whole.
func (b *builder) why(subject string) []diagnose.Code {
	var own, whole []diagnose.Code
	for _, f := range b.diag.Findings {
		if f.Severity != diagnose.Critical || len(f.CausedBy) > 0 {
			continue
		}
		whole = append(whole, f.Code)
		if f.Subject == subject {
			own = append(own, f.Code)
		}
	}
	if len(own) > 0 {
		return own
	}
	return unique(whole)
}

func unique(in []diagnose.Code) []diagnose.Code {
	var out []diagnose.Code
	seen := map[diagnose.Code]bool{}
	for _, c := range in {
		if !seen[c] {
			seen[c] = true
			out = append(out, c)
		}
	}
	return out
}

func (b *builder) state(member string) diagnose.State {
	for _, m := range b.diag.Members {
		if m.Name == member {
			return m.State
		}
	}
	return diagnose.StateUnknown
}

// within gives the configured members in any of these states.
func (b *builder) within(states ...diagnose.State) []cluster.Member {
	var out []cluster.Member
	for _, m := range b.facts.Config.Members {
		for _, s := range states {
			if b.state(m.Name) == s {
				out = append(out, m)
			}
		}
	}
	return out
}

func (b *builder) warn(key string, args ...any) {
	b.plan.Warnings = append(b.plan.Warnings, i18n.New("warning."+key, args...))
}

// clientURLs are the client URLs of all configured members.
func (b *builder) clientURLs() []string {
	var out []string
	for _, m := range b.facts.Config.Members {
		out = append(out, m.ClientURLs...)
	}
	return out
}
