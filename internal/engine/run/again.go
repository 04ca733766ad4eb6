package run

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// errRanAgain is returned on a resume that finds a member running whose files
// were read already: an older image must not replace what it has taken since.
var errRanAgain = i18n.Errorf("the member ran again after its files were read, and may have taken writes that the image lacks")

// stopAgain asks again whether what was stopped or held back is so still: a machine
// that was started anew since may have brought it back. What came back is
// stopped again, unless its files were read and might be replaced by less than
// what they hold now. What the plan has itself begun to start is left alone.
func (r *Runner) stopAgain(ctx context.Context, begun, done map[plan.StepID]bool) error {
	var back, risky []plan.Step
	for _, s := range r.plan.Steps {
		if _, away := r.away[s.Host]; !done[s.ID] || away || r.over(s, begun, done) {
			continue
		}
		state, _, err := r.done(ctx, s)
		switch {
		case err != nil:
			return r.stopped(s, i18n.Errorf("ask whether %s still holds: %w", s.ID, err))
		case state == action.Yes:
			continue
		}
		back = append(back, s)
		if s.Action.Traits().Stops.Member != "" && r.readAfter(s.ID, done) != "" && !r.moved(s, done, emptied) {
			risky = append(risky, s)
		}
	}
	// Beside a rebuilt cluster that was started, old members can have taken
	// writes only as a quorum.
	if len(risky) > 0 && (!r.started(begun) || len(risky) > len(r.plan.Config.Members)/2) {
		s := risky[0]
		return &Stopped{Case: r.Case.Dir, Step: s.ID, Host: s.Host, Undo: r.plan.Undoes != "",
			Err: i18n.Errorf("%w (%s has read them)", errRanAgain, r.readAfter(s.ID, done)),
			advice: fmt.Sprintf("its files were not replaced: `salvor rollback %s` goes back to what there was, then `salvor recover` looks again at what there is now",
				r.Case.Dir)}
	}
	for _, s := range back {
		delete(done, s.ID)
	}
	r.startAgain(ctx, begun, done)
	r.wholeAgain(done)
	return nil
}

// wholeAgain forgets the steps that count only together with one that is missing.
func (r *Runner) wholeAgain(done map[plan.StepID]bool) {
	broken := map[string]bool{}
	for _, s := range r.plan.Steps {
		if whole := s.Action.Traits().Whole; whole != "" && !done[s.ID] {
			broken[whole] = true
		}
	}
	for _, s := range r.plan.Steps {
		if broken[s.Action.Traits().Whole] {
			delete(done, s.ID)
		}
	}
}

// startAgain asks again whether what the plan has started still runs: a member may
// have died since, or its machine been started anew. What does not is started
// again, and waited for. What cannot be told is asked once more by the step
// itself, which knows whether the plan can do without the answer.
func (r *Runner) startAgain(ctx context.Context, begun, done map[plan.StepID]bool) {
	for _, s := range r.plan.Steps {
		if _, away := r.away[s.Host]; !done[s.ID] || away || r.endedLater(s, begun) {
			continue
		}
		if !s.Action.Traits().Starts {
			continue
		}
		if state, _, err := r.done(ctx, s); err == nil && state == action.Yes {
			continue
		}
		delete(done, s.ID)
		for _, x := range r.plan.Steps {
			if waitsFor(x, s) {
				delete(done, x.ID)
			}
		}
	}
}

// exitedOnOwnData reports whether a plan that only starts members has started one that is
// no longer running. Some faults show only once the leader contacts the member, so resuming
// the plan would fail the same way.
func (r *Runner) exitedOnOwnData(ctx context.Context, done map[plan.StepID]bool) bool {
	changesData := slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool {
		t := s.Action.Traits()
		return t.Empties != "" || t.Fills != "" || t.Stops != action.Process{}
	})
	if changesData || r.plan.Task != "" || r.plan.Undoes != "" {
		return false
	}
	return slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool {
		if !done[s.ID] || startsMember(s.Action) == "" {
			return false
		}
		state, _, err := r.done(ctx, s)
		return err == nil && state == action.No
	})
}

// waitsFor tells whether a step only waits for what another one starts: members of etcd
// wherever they are, and what stands on it on its own machine.
func waitsFor(x, start plan.Step) bool {
	role := start.Action.Traits().Frees.Role
	return role != "" && x.Action.Traits().Awaits == role && (role == action.RoleEtcd || x.Host == start.Host)
}

// endedLater tells whether the plan itself has begun to stop what a step has
// started.
func (r *Runner) endedLater(start plan.Step, begun map[plan.StepID]bool) bool {
	later := false
	for _, x := range r.plan.Steps {
		switch {
		case x.ID == start.ID:
			later = true
		case later && begun[x.ID] && x.Host == start.Host && x.Action.Traits().Stops == start.Action.Traits().Frees:
			return true
		}
	}
	return false
}

// started tells whether the plan has begun to start any member.
func (r *Runner) started(begun map[plan.StepID]bool) bool {
	return slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return begun[s.ID] && startsMember(s.Action) != "" })
}

// startsMember gives the member that an action starts; empty when it starts none.
func startsMember(a action.Action) string {
	if t := a.Traits(); t.Starts {
		return t.Frees.Member
	}
	return ""
}

// over tells that a step has not to hold any more, or is none that must hold:
// what it stopped is let go by the plan since, or runs on what was put in its
// place.
func (r *Runner) over(s plan.Step, begun, done map[plan.StepID]bool) bool {
	stopped := s.Action.Traits().Stops
	if stopped == (action.Process{}) {
		return true
	}
	for _, x := range r.plan.Steps {
		if begun[x.ID] && x.Host == s.Host && x.Action.Traits().Frees == stopped {
			return true
		}
	}
	return r.moved(s, done, filled)
}

func emptied(t action.Traits) string { return t.Empties }
func filled(t action.Traits) string  { return t.Fills }

// moved tells whether all folders of the member that a step stops have been moved out of
// their place, or into it, if any is to be.
func (r *Runner) moved(stop plan.Step, done map[plan.StepID]bool, folder func(action.Traits) string) bool {
	m, ok := r.plan.Config.Member(stop.Action.Traits().Stops.Member)
	some, all := false, ok
	for _, x := range r.plan.Steps {
		f := folder(x.Action.Traits())
		if f != "" && x.Host == m.Host && slices.Contains([]string{m.DataDir, filepath.Join(m.DataDir, "member"), m.WALDir}, f) {
			some, all = true, all && done[x.ID]
		}
	}
	return some && all
}

// readAfter gives a step that is done and has read what a member's stop made
// safe to read; empty when there is none.
func (r *Runner) readAfter(stop plan.StepID, done map[plan.StepID]bool) plan.StepID {
	after := map[plan.StepID]bool{stop: true}
	for _, s := range r.plan.Steps {
		if !slices.ContainsFunc(s.Needs, func(n plan.StepID) bool { return after[n] }) {
			continue
		}
		after[s.ID] = true
		if s.Action.Traits().Reads && done[s.ID] {
			return s.ID
		}
	}
	return ""
}
