package run

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// unreachableError reports that a host cannot be reached.
type unreachableError struct {
	host string
	err  error
}

func (e unreachableError) Text() i18n.Text {
	return i18n.Textf("host %s is unreachable: %v", e.host, e.err)
}
func (e unreachableError) Error() string { return e.Text().String() }
func (e unreachableError) Unwrap() error { return e.err }

// blocked returns why a step cannot be attempted, or nil. Its host may be unreachable, or something
// that it relies on may have failed.
func (sc *schedule) blocked(s plan.Step) error {
	if err, away := sc.unreachable[s.Host]; away {
		return unreachableError{s.Host, err}
	}
	t := s.Action.Traits()
	if err, away := sc.unreachable[t.From]; away {
		return unreachableError{t.From, err}
	}
	if t.Queries != "" && !sc.anyAvailable(t.Queries) {
		return i18n.Errorf("no %s is ready to be queried", t.Queries)
	}
	if name := sc.unstarted(s.Host); name != "" && t.Awaits == cluster.RoleAPIServer && s.Optional {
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

// unstarted returns the static pod member on a host whose start failed, or "". With kubeadm, the
// API server on that host connects to no other member.
func (sc *schedule) unstarted(host string) string {
	for _, s := range sc.plan.Steps {
		if m, ok := sc.plan.Config.Member(startsMember(s.Action)); ok && m.Host == host && m.Run.StaticPod != "" && sc.skipped[s.ID] != nil {
			return m.Name
		}
	}
	return ""
}

// anyAvailable reports whether a process with the role is up or still to be started. It is also
// true if the plan does not wait for any.
func (sc *schedule) anyAvailable(role cluster.Role) bool {
	some := false
	for _, x := range sc.plan.Steps {
		if x.Action.Traits().Awaits != role {
			continue
		}
		some = true
		if _, away := sc.unreachable[x.Host]; !away && sc.skipped[x.ID] == nil {
			return true
		}
	}
	return !some
}

// mayGoOnWithout returns nil if the run may continue without a step, and otherwise an error that
// says why not.
func (sc *schedule) mayGoOnWithout(s plan.Step, done map[plan.StepID]bool, why error) error {
	var away unreachableError
	switch {
	case !errors.As(why, &away):
		if !s.Optional {
			return why
		}
	case away.host != s.Host:
		return i18n.Errorf("%w; the plan needs data from that host", why)
	}
	switch s.Action.Traits().Optional {
	case action.AlwaysOptional:
		return nil
	case action.Required:
		return i18n.Errorf("%w; the plan cannot do without this step", why)
	case action.OptionalWithQuorum:
		if t := s.Action.Traits(); sc.plan.Task != "" && t.Stops.Member == "" && startsMember(s.Action) == "" {
			return nil // a task changes each host independently
		}
	}
	if once := s.Action.Traits().OnceStopped; once != (action.Process{}) && !sc.stoppedBefore(s.Host, once, done) {
		return i18n.Errorf("%w; %s could start there on its own, so it must be stopped first", why, cmp.Or(once.Member, string(once.Role)))
	}
	if sc.plan.Undoes != "" {
		return nil
	}
	if sc.plan.Expect.BuiltBy == "" && !s.Optional {
		return i18n.Errorf("%w; replacing a member requires its host", why)
	}
	return sc.quorumWithout(s, done, why)
}

// stoppedBefore reports whether the plan has stopped a process.
func (sc *schedule) stoppedBefore(host string, p action.Process, done map[plan.StepID]bool) bool {
	return slices.ContainsFunc(sc.plan.Steps, func(s plan.Step) bool {
		return s.Host == host && done[s.ID] && s.Action.Traits().Stops == p
	})
}

// quorumWithout checks that a quorum remains without the step's member. It also checks that the
// members that were not seen to stop are too few to keep serving the old data as a quorum.
func (sc *schedule) quorumWithout(s plan.Step, done map[plan.StepID]bool, why error) error {
	voters := len(sc.plan.Expect.Members)
	if sc.plan.Expect.BuiltBy == "" {
		voters = max(voters, len(sc.plan.Config.Members))
	}
	missing := sc.missing(s)
	if left := len(sc.plan.Expect.Members) - len(missing); left < voters/2+1 {
		return i18n.Errorf("%w; without %s, only %d of %d members would remain, so there would be no quorum", why, strings.Join(missing, ", "), left, voters)
	}
	if s.Action.Traits().Stops.Member == "" {
		return nil
	}
	var unseen []string
	for _, m := range sc.plan.Config.Members {
		stop, planned := sc.stopOf(m.Name)
		if _, away := sc.unreachable[m.Host]; !planned || (away && !done[stop]) {
			unseen = append(unseen, m.Name)
		}
	}
	if all := len(sc.plan.Config.Members); len(unseen) >= all/2+1 {
		return i18n.Errorf("%w; %s may still be running, so %d of %d members could keep serving the old data", why, strings.Join(unseen, ", "), len(unseen), all)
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

// missing returns the expected members that the run continues without, because their host is
// unreachable or their start failed. also is a step that is about to be skipped, or the zero Step.
func (sc *schedule) missing(also plan.Step) []string {
	var out []string
	for _, name := range sc.plan.Expect.Members {
		m, _ := sc.plan.Config.Member(name)
		_, lost := sc.unreachable[m.Host]
		for _, s := range sc.plan.Steps {
			lost = lost || startsMember(s.Action) == name && (sc.skipped[s.ID] != nil || s.ID == also.ID)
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
	l := action.Remaining{Case: sc.plan.Case, Quorum: len(sc.plan.Config.Members)/2 + 1, Lost: map[string]bool{}}
	if missing := sc.missing(plan.Step{}); len(missing) > 0 {
		for _, name := range sc.plan.Expect.Members {
			if m, ok := sc.plan.Config.Member(name); ok && !slices.Contains(missing, name) {
				l.Members = append(l.Members, m)
			}
		}
	}
	for _, x := range sc.plan.Steps {
		t := x.Action.Traits()
		_, away := sc.unreachable[x.Host]
		if t.Awaits == cluster.RoleAPIServer && l.First == "" && sc.blocked(x) == nil && sc.skipped[x.ID] == nil {
			l.First = x.Host
		}
		n, ok := sc.plan.Config.Node(x.Host)
		switch {
		case !ok:
		case t.Awaits != cluster.RoleAPIServer:
			l.Lost[n.NodeName()] = l.Lost[n.NodeName()] || away || t.Minor && sc.skipped[x.ID] != nil
		case !away && sc.skipped[x.ID] == nil:
			l.APIServers = append(l.APIServers, n)
		}
	}
	return l
}
