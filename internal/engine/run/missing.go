package run

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// awayError says that a machine cannot be reached.
type awayError struct {
	host string
	err  error
}

func (e awayError) Error() string { return fmt.Sprintf("host away: %s: %v", e.host, e.err) }
func (e awayError) Unwrap() error { return e.err }

// blocked tells what keeps a step from being tried at all: its machine cannot
// be reached, or what it only completes did not succeed. nil when nothing does.
func (r *Runner) blocked(s plan.Step) error {
	if err, away := r.away[s.Host]; away {
		return awayError{s.Host, err}
	}
	t := s.Action.Traits()
	if err, away := r.away[t.From]; away {
		return awayError{t.From, err}
	}
	if t.Asks != "" && !r.any(t.Asks) {
		return i18n.Errorf("no %s is ready, so that there is nobody to ask", t.Asks)
	}
	if name := r.unstarted(s.Host); name != "" && t.Awaits == cluster.RoleAPIServer && s.Spare {
		return i18n.Errorf("member %s on its machine was not started", name)
	}
	for _, id := range s.Needs {
		n, ok := r.plan.Step(id)
		if why := r.gone[id]; why != nil && ok && n.Host == s.Host && n.Action.Kind() == t.Completes {
			return i18n.Errorf("step %s was not carried out: %w", id, why)
		}
	}
	return nil
}

// unstarted names the static pod of a host whose start has failed: with kubeadm the API server
// beside it knows no other member.
func (r *Runner) unstarted(host string) string {
	for _, s := range r.plan.Steps {
		if m, ok := r.plan.Config.Member(startsMember(s.Action)); ok && m.Host == host && m.Run.StaticPod != "" && r.gone[s.ID] != nil {
			return m.Name
		}
	}
	return ""
}

// any tells whether one of a role is left that came up, or that is still to.
func (r *Runner) any(role cluster.Role) bool {
	some := false
	for _, x := range r.plan.Steps {
		if x.Action.Traits().Awaits != role {
			continue
		}
		some = true
		if _, away := r.away[x.Host]; !away && r.gone[x.ID] == nil {
			return true
		}
	}
	return !some
}

// mayGoOnWithout tells whether the run may go on without a step, and if not, why.
func (r *Runner) mayGoOnWithout(s plan.Step, done map[plan.StepID]bool, why error) error {
	var away awayError
	switch {
	case !errors.As(why, &away):
		if !s.Spare {
			return why
		}
	case away.host != s.Host:
		return i18n.Errorf("%w; what it holds is needed", why)
	}
	switch s.Action.Traits().Spare {
	case action.Dispensable:
		return nil
	case action.Needed:
		return i18n.Errorf("%w; the plan cannot do without this step", why)
	case action.NeededForQuorum:
		if t := s.Action.Traits(); r.plan.Task != "" && t.Stops.Member == "" && startsMember(s.Action) == "" {
			return nil // a task changes each machine for itself
		}
	}
	if once := s.Action.Traits().Once; once != (action.Process{}) && !r.stoppedBefore(s.Host, once, done) {
		return i18n.Errorf("%w; %s may start there by itself, and has to be seen to first", why, cmp.Or(once.Member, string(once.Role)))
	}
	if r.plan.Undoes != "" {
		return nil
	}
	if r.plan.Expect.BuiltBy == "" && !s.Spare {
		return i18n.Errorf("%w; replacing a member needs its machine", why)
	}
	return r.quorumWithout(s, done, why)
}

// stoppedBefore tells whether the plan has stopped a process.
func (r *Runner) stoppedBefore(host string, p action.Process, done map[plan.StepID]bool) bool {
	return slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool {
		return s.Host == host && done[s.ID] && s.Action.Traits().Stops == p
	})
}

// quorumWithout demands that enough members remain without the one that a step
// is about, and that those which nobody saw stop are too few to go on by
// themselves with the old data.
func (r *Runner) quorumWithout(s plan.Step, done map[plan.StepID]bool, why error) error {
	voters := len(r.plan.Expect.Members)
	if r.plan.Expect.BuiltBy == "" {
		voters = max(voters, len(r.plan.Config.Members))
	}
	missing := r.missing(s)
	if left := len(r.plan.Expect.Members) - len(missing); left < voters/2+1 {
		return i18n.Errorf("%w; without %s only %d of %d members would be left, which is no quorum", why, strings.Join(missing, ", "), left, voters)
	}
	if s.Action.Traits().Stops.Member == "" {
		return nil
	}
	var unseen []string
	for _, m := range r.plan.Config.Members {
		stop, planned := r.stopOf(m.Name)
		if _, away := r.away[m.Host]; !planned || (away && !done[stop]) {
			unseen = append(unseen, m.Name)
		}
	}
	if all := len(r.plan.Config.Members); len(unseen) >= all/2+1 {
		return i18n.Errorf("%w; nobody saw %s stop, and %d of %d members could serve the old data on", why, strings.Join(unseen, ", "), len(unseen), all)
	}
	return nil
}

func (r *Runner) stopOf(member string) (plan.StepID, bool) {
	for _, s := range r.plan.Steps {
		if s.Action.Traits().Stops.Member == member {
			return s.ID, true
		}
	}
	return "", false
}

// missing are the expected members that the run goes on without: their machine
// is away, or their start did not succeed; also counts a step that is about to
// be given up, may be empty.
func (r *Runner) missing(also plan.Step) []string {
	var out []string
	for _, name := range r.plan.Expect.Members {
		m, _ := r.plan.Config.Member(name)
		_, lost := r.away[m.Host]
		for _, s := range r.plan.Steps {
			lost = lost || startsMember(s.Action) == name && (r.gone[s.ID] != nil || s.ID == also.ID)
		}
		if lost {
			out = append(out, name)
		}
	}
	return out
}

// adapted gives a step as it is without what the run goes on without: what
// waits for all members, API servers or nodes waits for those that are left,
// through one of them. What asks any API server is spare then, whatever the plan says:
// who is missing may come back meanwhile and be counted.
func (r *Runner) adapted(s plan.Step) plan.Step {
	if len(r.away) == 0 && len(r.gone) == 0 {
		return s
	}
	s.Action, s.Host = action.With(s.Action, s.Host, r.left())
	s.Spare = s.Spare || s.Action.Traits().Asks != ""
	return s
}

// left is who the run goes on with.
func (r *Runner) left() action.Left {
	l := action.Left{Case: r.plan.Case, Quorum: len(r.plan.Config.Members)/2 + 1, Lost: map[string]bool{}}
	if missing := r.missing(plan.Step{}); len(missing) > 0 {
		for _, name := range r.plan.Expect.Members {
			if m, ok := r.plan.Config.Member(name); ok && !slices.Contains(missing, name) {
				l.Members = append(l.Members, m)
			}
		}
	}
	for _, x := range r.plan.Steps {
		t := x.Action.Traits()
		_, away := r.away[x.Host]
		if t.Awaits == cluster.RoleAPIServer && l.First == "" && r.blocked(x) == nil && r.gone[x.ID] == nil {
			l.First = x.Host
		}
		n, ok := r.plan.Config.Node(x.Host)
		switch {
		case !ok:
		case t.Awaits != cluster.RoleAPIServer:
			l.Lost[n.NodeName()] = l.Lost[n.NodeName()] || away || t.Minor && r.gone[x.ID] != nil
		case !away && r.gone[x.ID] == nil:
			l.APIServers = append(l.APIServers, n)
		}
	}
	return l
}
