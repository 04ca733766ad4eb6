package run

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// errRanAgain is returned when a resume finds a member running whose files were already read. The
// image is then older than the member's data, and must not replace it.
var errRanAgain = i18n.Errorf("the member ran again after its files were read, and may have accepted writes that the image lacks")

// recheckDoneSteps checks that the processes that were stopped or disabled are still down, because
// a reboot may have brought them back. It removes those steps from done, so that they run again. It
// fails instead if a member's files were already read and may now hold newer data. Processes that
// the plan itself has begun to start are left alone.
func (r *Runner) recheckDoneSteps(ctx context.Context, begun, done map[plan.StepID]bool) error {
	var restarted, risky []plan.Step
	for _, s := range r.plan.Steps {
		if _, away := r.unreachable[s.Host]; !done[s.ID] || away || r.needNotStayDown(s, begun, done) {
			continue
		}
		state, _, err := r.done(ctx, s)
		switch {
		case err != nil:
			return r.stopped(s, i18n.Errorf("check whether %s is still in effect: %w", s.ID, err))
		case state == action.Yes:
			continue
		}
		restarted = append(restarted, s)
		filesWereRead := s.Action.Traits().Stops.Member != "" && r.readerAfter(s.ID, done) != ""
		if filesWereRead && !r.dirsMoved(s, done, emptied) { // it may have written to the files since
			risky = append(risky, s)
		}
	}
	// Once the rebuilt cluster has been started, old members can have accepted writes only if they
	// form a quorum of their own.
	mayHaveWrites := !r.anyMemberStarted(begun) || len(risky) > len(r.plan.Config.Members)/2
	if len(risky) > 0 && mayHaveWrites {
		s := risky[0]
		return &Stopped{Case: r.Case.Dir, Step: s.ID, Host: s.Host, IsUndo: r.plan.Undoes != "",
			Err: i18n.Errorf("%w (read by step %s)", errRanAgain, r.readerAfter(s.ID, done)),
			advice: i18n.Textf("the member's files were not replaced: run `salvor case rollback %s` to return to the previous state, then `salvor recover` to diagnose the cluster again",
				cmdline.QuoteShell(r.Case.Dir))}
	}
	for _, s := range restarted {
		delete(done, s.ID)
	}
	r.recheckStarted(ctx, begun, done)
	r.repeatIncompleteGroups(done)
	return nil
}

// repeatIncompleteGroups removes all steps of a Traits.Group from done, unless all of them are done.
func (sc *schedule) repeatIncompleteGroups(done map[plan.StepID]bool) {
	incomplete := map[string]bool{}
	for _, s := range sc.plan.Steps {
		if group := s.Action.Traits().Group; group != "" && !done[s.ID] {
			incomplete[group] = true
		}
	}
	for _, s := range sc.plan.Steps {
		if incomplete[s.Action.Traits().Group] {
			delete(done, s.ID)
		}
	}
}

// recheckStarted checks that the processes that the plan has started are still running, because one
// may have crashed or its host rebooted. If not, the start and the steps that wait for it run
// again. If the check fails, the step also runs again, and the usual rules decide whether the run
// can do without it.
func (r *Runner) recheckStarted(ctx context.Context, begun, done map[plan.StepID]bool) {
	for _, s := range r.plan.Steps {
		_, away := r.unreachable[s.Host]
		if !s.Action.Traits().Starts || !done[s.ID] || away || r.stoppedLater(s, begun) {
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
		if !done[s.ID] || memberStartedBy(s.Action) == "" {
			return false
		}
		state, _, err := r.done(ctx, s)
		return err == nil && state == action.No
	})
}

// waitsFor reports whether step x waits for the process that start starts: an etcd member on any host,
// or a Kubernetes component on the same host.
func waitsFor(x, start plan.Step) bool {
	role := start.Action.Traits().Enables.Role
	return role != "" && x.Action.Traits().Awaits == role && (role == action.RoleEtcd || x.Host == start.Host)
}

// stoppedLater reports whether a later step has begun to stop the process that start started.
func (sc *schedule) stoppedLater(start plan.Step, begun map[plan.StepID]bool) bool {
	later := false
	for _, x := range sc.plan.Steps {
		switch {
		case x.ID == start.ID:
			later = true
		case later && begun[x.ID] && x.Host == start.Host && x.Action.Traits().Stops == start.Action.Traits().Enables:
			return true
		}
	}
	return false
}

func (sc *schedule) anyMemberStarted(begun map[plan.StepID]bool) bool {
	return slices.ContainsFunc(sc.plan.Steps, func(s plan.Step) bool { return begun[s.ID] && memberStartedBy(s.Action) != "" })
}

// memberStartedBy returns the member that an action starts, or "".
func memberStartedBy(a action.Action) string {
	if t := a.Traits(); t.Starts {
		return t.Enables.Member
	}
	return ""
}

// needNotStayDown reports whether a step needs no recheck: it stops nothing, the plan has since
// enabled the process again, or the member's new directories are already in place.
func (sc *schedule) needNotStayDown(s plan.Step, begun, done map[plan.StepID]bool) bool {
	stopped := s.Action.Traits().Stops
	if stopped == (action.Process{}) {
		return true
	}
	for _, x := range sc.plan.Steps {
		if begun[x.ID] && x.Host == s.Host && x.Action.Traits().Enables == stopped {
			return true
		}
	}
	return sc.dirsMoved(s, done, filled)
}

func emptied(t action.Traits) string { return t.Empties }
func filled(t action.Traits) string  { return t.Fills }

// dirsMoved reports whether the plan moves any directory of the member that stop stops, and all of those
// moves are done. dirOf selects the moves out of place or the moves into place.
func (sc *schedule) dirsMoved(stop plan.Step, done map[plan.StepID]bool, dirOf func(action.Traits) string) bool {
	m, ok := sc.plan.Config.Member(stop.Action.Traits().Stops.Member)
	anyMoves, allDone := false, ok
	for _, x := range sc.plan.Steps {
		dir := dirOf(x.Action.Traits())
		if dir != "" && x.Host == m.Host && slices.Contains([]string{m.DataDir, filepath.Join(m.DataDir, "member"), m.WALDir}, dir) {
			anyMoves, allDone = true, allDone && done[x.ID]
		}
	}
	return anyMoves && allDone
}

// readerAfter returns a completed step that depends on stop and has read a member's files, or "".
func (sc *schedule) readerAfter(stop plan.StepID, done map[plan.StepID]bool) plan.StepID {
	after := map[plan.StepID]bool{stop: true}
	for _, s := range sc.plan.Steps {
		if !slices.ContainsFunc(s.Needs, func(n plan.StepID) bool { return after[n] }) {
			continue
		}
		after[s.ID] = true
		if s.Action.Traits().ReadsMemberFiles && done[s.ID] {
			return s.ID
		}
	}
	return ""
}
