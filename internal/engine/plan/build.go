package plan

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// These errors explain why there is no plan. Each maps to an exit code.
var (
	// ErrHealthy is returned when nothing needs to be done.
	ErrHealthy = i18n.Errorf("nothing to recover: all members are healthy")
	// ErrRefused is returned when a recovery would not help, or would cause harm.
	ErrRefused = i18n.Errorf("refusing to act")
	// ErrInsufficientFacts is returned when too little was observed to decide on a plan.
	ErrInsufficientFacts = i18n.Errorf("not enough information to decide")
	// ErrNoCandidate is returned when there is nothing to recover from.
	ErrNoCandidate = i18n.Errorf("no usable candidate: found no data dir or snapshot to recover from")
)

// Build returns the plan that repairs the diagnosed failure.
func Build(f cluster.Facts, d diagnose.Diagnosis, c Choices) (Plan, error) {
	if c.Case == "" || c.Token == "" {
		return Plan{}, i18n.Errorf("build plan: a case name and a new cluster token are required")
	}
	if c.Bump == 0 {
		c.Bump = DefaultBump
	}
	if d.AwaitsUpgrade() && (d.Scenario != diagnose.Healthy || c.Source != "") {
		return Plan{}, WithSummary(ErrRefused, d)
	}
	if c.Downgrade != nil {
		in := &inputs{f, d, c}
		if err := in.checkKubelets(); err != nil {
			return Plan{}, err
		}
		if f = in.withEarlierStarts(); c.Source == "" {
			return downgradeInPlace(inputs{f, d, c})
		}
	}
	if len(d.Outages) > 0 && c.Repair && c.Source == "" && !c.Rewind {
		if len(d.Repairs()) > 0 {
			return repair(inputs{f, d, c})
		}
		return Plan{}, WithSummary(ErrRefused, d)
	}
	f, reset := withoutReset(f)
	if err := checkMembersQueried(f); err != nil {
		return Plan{}, err
	}
	if err := checkScenario(f, d, c); err != nil {
		return Plan{}, err
	}
	if cluster.ParseSource(c.Source).Kind == cluster.SourceSurvivor && c.Rewind {
		d.Candidates = slices.Concat(d.Candidates, diagnose.MemberSources(f))
	}
	source, err := chooseSource(d, c)
	if err != nil {
		return Plan{}, err
	}
	if !c.SourceTime.IsZero() && c.SourceTime.Before(source.At) {
		source.At, source.Loss.Since = c.SourceTime, c.SourceTime
	}
	if err := checkSourcePath(f, source); err != nil {
		return Plan{}, err
	}
	b := &builder{inputs: inputs{f, d, c}, reset: reset, plan: Plan{Basis: d.Fingerprint(), Case: c.Case, Scenario: d.Scenario,
		Source: source, Loss: source.Loss, Config: f.Config}}
	live := &liveRepair{builder: b}
	if c.discardsWrites(d) {
		b.warnOfRewind()
	}
	switch {
	case source.Kind == selection.FromSurvivor || source.Kind == selection.FromSnapshot || source.Kind == selection.FromCopy || source.Kind == selection.FromPages:
		err = rebuilder{b}.rebuild()
	case source.Kind == selection.FromVault:
		return Plan{}, i18n.Errorf("%w: %s has not been fetched; use `salvor recover` or `salvor case plan`, which fetch it first", ErrNoCandidate, source.ID)
	case slices.Contains([]diagnose.Scenario{diagnose.Healthy, diagnose.Degraded, diagnose.Rewound, diagnose.Stopped, diagnose.MemberLost, diagnose.OtherCluster, diagnose.Readdressed}, d.Scenario):
		live.repairLive()
	case d.Scenario == diagnose.NoSpace:
		live.clearQuotaAlarm()
	default:
		return Plan{}, i18n.Errorf("%w: there is no plan for scenario %q", ErrRefused, d.Scenario)
	}
	if err := cmp.Or(err, live.err, b.checkAddresses(), b.checkQuarantine()); err != nil {
		return Plan{}, err
	}
	if err := cmp.Or(b.plan.checkMovedDirs(f), b.plan.checkStartup(f), b.plan.checkWritable(d), b.plan.checkAuth(f, d)); err != nil {
		return Plan{}, err
	}
	b.plan.Earlier = b.earlierAttempts()
	b.addUndeleteCommands()
	b.noteUncheckedPods()
	if b.plan.Expect.BuiltBy != "" {
		b.warnOfOtherVersion()
	}
	if c.Downgrade != nil {
		b.concludeDowngrade()
	}
	b.plan.Warnings = append(b.plan.Warnings, c.Warnings...)
	b.plan.Expect.Checks = append(recoveryChecks(), b.plan.extraChecks()...)
	return b.plan.sealed()
}

// checkScenario returns an error that explains why the scenario has no plan, or nil if it has one.
func checkScenario(f cluster.Facts, d diagnose.Diagnosis, c Choices) error {
	if c.replacesAllData(d) {
		return checkRestorable(f, d, c)
	}
	switch d.Scenario {
	case diagnose.Healthy:
		if d.FailedJoin() && c.Source == "" {
			return nil
		}
		return ErrHealthy
	case diagnose.Degraded:
		// A degraded cluster is left alone, unless a learner only needs promoting, a flag or a node's registration
		// needs correcting, a db was deleted, a case has left components disabled, or the operator has chosen the quorum's data over a diverged member's.
		replaceDiverged := c.Source == "quorum" && (len(membersWithExtraWrites(d)) > 0 || outvotedMember(d) != "")
		if onlyNeedsPromotion(d) || onlyForceFlagLeft(d) || d.OnlyRegistrationBroken() || d.ServesFromDeletedDB() || d.LeftDisabledForGood() || replaceDiverged {
			return nil
		}
		return WithSummary(ErrRefused, d)
	case diagnose.Rewound:
		allServing := !slices.ContainsFunc(d.Members, func(m diagnose.MemberState) bool { return m.State != cluster.StateServing })
		if c.Source == "quorum" && allServing {
			return i18n.Errorf("%w: all members are serving, so there is nothing to replace; to discard the other history, move its files elsewhere", ErrRefused)
		}
		// With two histories, only the operator can say which one to keep.
		leavesLiveQuorum := d.HasQuorum() && c.Source != "quorum"
		if c.Source == "" || leavesLiveQuorum {
			return WithSummary(ErrRefused, d)
		}
		return nil // the operator has chosen a history
	case diagnose.CertsExpired, diagnose.Blocked:
		return WithSummary(ErrRefused, d)
	case diagnose.Unreachable:
		return WithSummary(ErrInsufficientFacts, d)
	}
	return nil
}

// membersWithExtraWrites returns the stopped or stuck members with committed writes that the quorum
// lacks. No plan starts them on that data, but the operator can have them replaced.
func membersWithExtraWrites(d diagnose.Diagnosis) []string {
	var out []string
	for _, f := range d.Findings {
		if f.Code == rules.SameIDOtherHistory {
			out = append(out, f.Subject)
		}
	}
	return out
}

// outvotedMember returns the only member whose data differs from the quorum's, or "" if there is none.
func outvotedMember(d diagnose.Diagnosis) string {
	for _, m := range d.Members {
		if m.Outvoted {
			return m.Name
		}
	}
	return ""
}

// onlyNeedsPromotion reports whether at least one configured member is a learner and all the
// others are serving.
func onlyNeedsPromotion(d diagnose.Diagnosis) bool {
	learners := 0
	for _, m := range d.Members {
		switch m.State {
		case cluster.StateLearner:
			learners++
		case cluster.StateServing:
		default:
			return false
		}
	}
	return learners > 0
}

// chooseSource returns the candidate that the operator named, or else the recommended one.
func chooseSource(d diagnose.Diagnosis, c Choices) (selection.Candidate, error) {
	if c.Source == "" {
		if s, ok := d.Chosen(); s.NeedsName {
			return selection.Candidate{}, i18n.Errorf("%w To use the recommended source, run `%s`", WithSummary(ErrRefused, d), d.Next)
		} else if ok {
			return s, nil
		}
		if d.Level.Data == diagnose.DUnknown {
			return selection.Candidate{}, WithSummary(ErrInsufficientFacts, d)
		}
		if s, ok := d.Waiting(); ok {
			return selection.Candidate{}, i18n.Errorf("%w: %s: %s", ErrInsufficientFacts, s.ID, s.Why)
		}
		if r, ok := d.PageRecovery(); ok {
			return selection.Candidate{}, i18n.Errorf("%w; look for a backup first, and only if there is none use --source %s (%s)", ErrNoCandidate, cmdline.QuoteShell(r.ID), r.Loss.Doubt)
		}
		return selection.Candidate{}, ErrNoCandidate
	}
	for _, s := range d.Candidates {
		if s.ID != c.Source {
			continue
		}
		if c.Takeover != nil {
			s = c.Takeover.adopt(s)
		}
		if s.OnlyByName && s.Integrity == selection.Unusable { // naming such a source accepts its risk
			s.Integrity, s.Why = selection.Partial, i18n.New("candidate.named",
				"selected by the operator, although it may belong to another cluster")
		}
		if s.Integrity == selection.Unusable {
			return selection.Candidate{}, i18n.Errorf("%w: %s: %s", ErrNoCandidate, s.ID, s.Why)
		}
		return s, nil
	}
	return selection.Candidate{}, i18n.Errorf("unknown candidate %q: run `salvor diagnose` to list the candidates", c.Source)
}

// inputs is what a plan is made from. Its methods answer questions about the cluster, and add no steps.
type inputs struct {
	facts   cluster.Facts
	diag    diagnose.Diagnosis
	choices Choices
}

// builder collects the steps of one plan. It has the parts that all plans share; liveRepair, rebuilder
// and undoer add those of one kind of plan.
type builder struct {
	inputs
	plan Plan
	// saved is the last step that saves data which exists only in a process. All later steps wait for it.
	saved []StepID
	// beforeAPIServers are steps that must finish before any API server is enabled again, such as
	// disabling the controller managers and schedulers.
	beforeAPIServers []StepID
	// earlyAPIStart, if set, is the step after which the first API server starts and waits for etcd.
	earlyAPIStart StepID
	// seedHost has the only member that runs when the first API server starts, if the plan serves first.
	seedHost string
	// restartedEarly are the nodes whose kubelets are restarted while the API servers are down.
	restartedEarly []string
	// reset is the set of hosts that have lost a member's keys and manifests, as after kubeadm reset.
	reset map[string]bool
	// token is set if the plan starts embedded members.
	token serverToken
	// onlyHosts, if not nil, limits the hosts whose control plane the plan touches.
	onlyHosts map[string]bool
}

// add appends a step and returns its ID, which has the form KIND@SUBJECT.
func (b *builder) add(host, subject string, a action.Action, needs ...StepID) StepID {
	id := stepID(a.Kind(), subject)
	if len(needs) == 0 {
		needs = b.saved
	}
	b.plan.Steps = append(b.plan.Steps, Step{ID: id, Host: host, Action: a, Needs: needs, Why: b.findingsFor(subject)})
	return id
}

// addOptional appends a step whose failure does not stop the run.
func (b *builder) addOptional(host, subject string, a action.Action, needs ...StepID) StepID {
	id := b.add(host, subject, a, needs...)
	b.plan.Steps[len(b.plan.Steps)-1].Optional = true
	return id
}

// findingsFor returns the codes of the findings that a step addresses: the critical root causes for its
// subject or, if there are none, those of the whole cluster.
func (in *inputs) findingsFor(subject string) []rules.Code {
	var ofSubject, ofCluster []rules.Code
	for _, f := range in.diag.Findings {
		if f.Severity != rules.Critical || len(f.CausedBy) > 0 {
			continue
		}
		ofCluster = append(ofCluster, f.Code)
		if f.Subject == subject {
			ofSubject = append(ofSubject, f.Code)
		}
	}
	if len(ofSubject) > 0 {
		return ofSubject
	}
	return unique(ofCluster)
}

// unique returns the first occurrence of each item, in order.
func unique[T comparable](in []T) (out []T) {
	seen := map[T]bool{}
	for _, x := range in {
		if !seen[x] {
			seen[x] = true
			out = append(out, x)
		}
	}
	return out
}

func (in *inputs) state(member string) cluster.State {
	for _, m := range in.diag.Members {
		if m.Name == member {
			return m.State
		}
	}
	return cluster.StateUnknown
}

func (in *inputs) membersIn(states ...cluster.State) []cluster.Member {
	var out []cluster.Member
	for _, m := range in.facts.Config.Members {
		if slices.Contains(states, in.state(m.Name)) {
			out = append(out, m)
		}
	}
	return out
}

// warn adds a warning to the plan.
func (b *builder) warn(id, format string, args ...any) {
	b.plan.Warnings = append(b.plan.Warnings, i18n.New(id, format, args...))
}

func (in *inputs) clientURLs() []string {
	var out []string
	for _, m := range in.facts.Config.Members {
		out = append(out, m.ClientURLs...)
	}
	return out
}

// WithSummary adds the summary of a diagnosis to an error as its reason, unless err has it already.
func WithSummary(err error, d diagnose.Diagnosis) error {
	if d.Summary.IsZero() || errors.As(err, new(summarizedError)) || strings.Contains(err.Error(), d.Summary.String()) {
		return err
	}
	return summarizedError{err, d.Summary}
}

type summarizedError struct {
	err     error
	summary i18n.Text
}

func (e summarizedError) Text() i18n.Text { return i18n.Textf("%s: %s", e.err, e.summary) }
func (e summarizedError) Error() string   { return e.Text().String() }
func (e summarizedError) Unwrap() error   { return e.err }
