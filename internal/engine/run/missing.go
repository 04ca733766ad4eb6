package run

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

type unreachableError struct {
	host string
	err  error
}

func (e unreachableError) Text() i18n.Text {
	return i18n.Textf("host %s is unreachable: %v", e.host, e.err)
}
func (e unreachableError) Error() string { return e.Text().String() }
func (e unreachableError) Unwrap() error { return e.err }

// checkAttemptable returns why a step cannot be attempted, or nil. Its host may be unreachable, or something
// that it relies on may have failed.
func (sc *schedule) checkAttemptable(s plan.Step) error {
	if err, away := sc.unreachable[s.Host]; away {
		return unreachableError{s.Host, err}
	}
	t := s.Action.Traits()
	if err, away := sc.unreachable[t.SourceHost]; away {
		return unreachableError{t.SourceHost, err}
	}
	if t.Queries != "" && !sc.anyAvailable(t.Queries) {
		return i18n.Errorf("no %s is ready to be queried", t.Queries)
	}
	if name := sc.unstartedMember(s.Host); name != "" && t.Awaits == cluster.RoleAPIServer && s.Optional {
		return i18n.Errorf("member %s on the same host was not started", name)
	}
	for _, id := range s.Needs {
		n, ok := sc.plan.Step(id)
		if why := sc.skipped[id]; why != nil && ok && n.Host == s.Host && n.Action.Kind() == t.Completes {
			return i18n.Errorf("step %s did not complete: %w", id, why)
		}
	}
	return nil
}

// unstartedMember returns the static pod or embedded member on a host whose start failed, or "". The
// API server on that host connects to no other member.
func (sc *schedule) unstartedMember(host string) string {
	for _, s := range sc.plan.Steps {
		m, ok := sc.plan.Config.Member(memberStartedBy(s.Action))
		if ok && m.Host == host && (m.Run.StaticPod != "" || m.Embedded()) && sc.skipped[s.ID] != nil {
			return m.Name
		}
	}
	return ""
}

// anyAvailable reports whether a process with the role is up or still to be started. It is also
// true if the plan does not wait for any.
func (sc *schedule) anyAvailable(role cluster.Role) bool {
	awaited := false
	for _, x := range sc.plan.Steps {
		if x.Action.Traits().Awaits != role {
			continue
		}
		awaited = true
		if _, away := sc.unreachable[x.Host]; !away && sc.skipped[x.ID] == nil {
			return true
		}
	}
	return !awaited
}

// checkSkippable returns nil if the run may continue without a step that failed or is blocked for the
// reason why. Otherwise it returns an error that says why not.
func (sc *schedule) checkSkippable(s plan.Step, done map[plan.StepID]bool, why error) error {
	var away unreachableError
	isUnreachable := errors.As(why, &away)
	if !isUnreachable && !s.Optional {
		return why
	}
	if isUnreachable && away.host != s.Host {
		return i18n.Errorf("%w; the plan needs data from that host", why)
	}
	switch s.Action.Traits().Optional {
	case action.AlwaysOptional:
		return nil
	case action.Required:
		return i18n.Errorf("%w; the plan cannot do without this step", why)
	case action.OptionalWithQuorum:
		if t := s.Action.Traits(); sc.plan.Task != "" && t.Stops.Member == "" && memberStartedBy(s.Action) == "" {
			return nil // a task changes each host independently
		}
	}
	if once := s.Action.Traits().OnceStopped; once != (action.Process{}) && !sc.stoppedBefore(s.Host, once, done) {
		return i18n.Errorf("%w; %s could start there on its own, so it must be stopped first", why, cmp.Or(once.Member, string(once.Role)))
	}
	if sc.plan.Undoes != "" { // a rollback or cleanup does what it can; see checkUndoComplete
		return nil
	}
	if sc.plan.Expect.BuiltBy == "" && !s.Optional {
		return i18n.Errorf("%w; replacing a member requires its host", why)
	}
	return sc.checkQuorumWithout(s, done, why)
}

func (sc *schedule) stoppedBefore(host string, p action.Process, done map[plan.StepID]bool) bool {
	return slices.ContainsFunc(sc.plan.Steps, func(s plan.Step) bool {
		return s.Host == host && done[s.ID] && s.Action.Traits().Stops == p
	})
}

// checkQuorumWithout checks that a quorum remains without the step's member. It also checks that the
// members that were not seen to stop are too few to keep serving the old data as a quorum.
func (sc *schedule) checkQuorumWithout(s plan.Step, done map[plan.StepID]bool, why error) error {
	voters := len(sc.plan.Expect.Members)
	if sc.plan.Expect.BuiltBy == "" { // without a rebuild, the members that the plan leaves out remain voters
		voters = max(voters, len(sc.plan.Config.Members))
	}
	missing := sc.missingMembers(s)
	if left := len(sc.plan.Expect.Members) - len(missing); left < voters/2+1 {
		return i18n.Errorf("%w; without %s, only %d of %d {member|members} would remain, so there would be no quorum", why, strings.Join(missing, ", "), left, voters)
	}
	if s.Action.Traits().Stops.Member == "" {
		return nil
	}
	var maybeRunning []string
	for _, m := range sc.plan.Config.Members {
		stop, planned := sc.stopOf(m.Name)
		if _, away := sc.unreachable[m.Host]; !planned || (away && !done[stop]) {
			maybeRunning = append(maybeRunning, m.Name)
		}
	}
	if all := len(sc.plan.Config.Members); len(maybeRunning) >= all/2+1 {
		return i18n.Errorf("%w; %s may still be running, so %d of %d {member|members} could keep serving the old data", why, strings.Join(maybeRunning, ", "), len(maybeRunning), all)
	}
	return nil
}

func (sc *schedule) stopOf(member string) (plan.StepID, bool) {
	for _, s := range sc.plan.Steps {
		if s.Action.Traits().Stops.Member == member {
			return s.ID, true
		}
	}
	return "", false
}

// missingMembers returns the expected members that the run continues without, because their host is
// unreachable or their start failed. aboutToSkip counts as failed too; it may be the zero Step.
func (sc *schedule) missingMembers(aboutToSkip plan.Step) []string {
	var out []string
	for _, name := range sc.plan.Expect.Members {
		m, _ := sc.plan.Config.Member(name)
		_, lost := sc.unreachable[m.Host]
		for _, s := range sc.plan.Steps {
			lost = lost || memberStartedBy(s.Action) == name && (sc.skipped[s.ID] != nil || s.ID == aboutToSkip.ID)
		}
		if lost {
			out = append(out, name)
		}
	}
	return out
}

// adapted returns a step adjusted for the hosts and steps that were skipped. A step that waits for
// all members, API servers or nodes then waits for the remaining ones, through one of them. A step
// that queries any API server becomes optional, because a missing host may come back and upset its
// counts.
func (sc *schedule) adapted(s plan.Step) plan.Step {
	if len(sc.unreachable) == 0 && len(sc.skipped) == 0 {
		return s
	}
	s.Action, s.Host = action.Adapt(s.Action, s.Host, sc.remaining())
	s.Optional = s.Optional || s.Action.Traits().Queries != ""
	return s
}

// remaining returns the members, API servers and nodes that the run continues with.
func (sc *schedule) remaining() action.Remaining {
	remaining := action.Remaining{Case: sc.plan.Case, Quorum: len(sc.plan.Config.Members)/2 + 1, LostNodes: map[string]bool{}}
	if missing := sc.missingMembers(plan.Step{}); len(missing) > 0 {
		for _, name := range sc.plan.Expect.Members {
			if m, ok := sc.plan.Config.Member(name); ok && !slices.Contains(missing, name) {
				remaining.Members = append(remaining.Members, m)
			}
		}
	}
	for _, x := range sc.plan.Steps {
		t := x.Action.Traits()
		_, away := sc.unreachable[x.Host]
		if t.Awaits == cluster.RoleAPIServer && remaining.FirstAPIHost == "" && sc.checkAttemptable(x) == nil && sc.skipped[x.ID] == nil {
			remaining.FirstAPIHost = x.Host
		}
		n, ok := sc.plan.Config.Node(x.Host)
		switch {
		case !ok:
		case t.Awaits != cluster.RoleAPIServer:
			remaining.LostNodes[n.NodeName()] = remaining.LostNodes[n.NodeName()] || away || t.Minor && sc.skipped[x.ID] != nil
		case !away && sc.skipped[x.ID] == nil:
			remaining.APIServers = append(remaining.APIServers, n)
		}
	}
	return remaining
}
