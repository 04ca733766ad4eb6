package workflow

import (
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// rollback is in the name of a case that rolls another one back.
const rollback = "rollback"

// PlanRollback makes the plan that takes back what a case has done.
func (w *Workflow) PlanRollback(ctx context.Context, fleet *rpc.Fleet, folder casefile.Folder, p plan.Plan) (plan.Plan, error) {
	if err := ownWayBack(ctx, fleet, p); err != nil {
		return plan.Plan{}, err
	}
	var f cluster.Facts
	if err := folder.Read(casefile.FactsFile, &f); err != nil && p.Task == "" {
		return plan.Plan{}, err
	}
	entries, err := casefile.ReadJournal(folder.Path(casefile.JournalFile))
	if err != nil {
		return plan.Plan{}, err
	}
	away, err := unreached(ctx, fleet)
	if err != nil {
		return plan.Plan{}, err
	}
	effects, err := effectsOf(ctx, fleet, p, entries, away)
	if err != nil {
		return plan.Plan{}, err
	}
	if err := stillAside(ctx, fleet, p, effects, away); err != nil {
		return plan.Plan{}, err
	}
	if err := logsWhole(ctx, fleet, p, away); err != nil {
		return plan.Plan{}, err
	}
	if err := stillAsRekeyed(ctx, fleet, p, entries); err != nil {
		return plan.Plan{}, err
	}
	f.Hosts = slices.Clone(f.Hosts)
	for i, h := range f.Hosts {
		if why := away[h.Name]; why != nil {
			f.Hosts[i].Reached = cluster.Unknown[cluster.HostInfo]("%v", why)
		}
	}
	name, err := followUp(folder, rollback)
	if err != nil {
		return plan.Plan{}, err
	}
	made, err := plan.Rollback(p, f, effects, plan.Choices{Case: name})
	if errors.Is(err, plan.ErrNoWayBack) {
		err = i18n.WithHint(err, "the cluster is alive: `salvor resume %s` goes on, and lets go what the case still holds back; `salvor diagnose` says what the cluster needs now", folder.Dir)
	}
	return made, err
}

// unreached are the hosts that cannot be reached now, with the reason. One that
// answers and refuses is an error.
func unreached(ctx context.Context, fleet *rpc.Fleet) (map[string]error, error) {
	hosts := fleet.Hosts()
	errs := make([]error, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() { _, errs[i] = h.Client(ctx) })
	}
	wg.Wait()
	away := map[string]error{}
	for i, err := range errs {
		switch {
		case err == nil:
		case ctx.Err() != nil || !run.Unreachable(err):
			return nil, err
		default:
			away[hosts[i].Name] = err
		}
	}
	return away, nil
}

// stillAside demands that everything that is to be put back is there, before
// the members are stopped for it: a clean-up may have deleted it. What an
// earlier rollback has put back left its successor beside.
func stillAside(ctx context.Context, fleet *rpc.Fleet, p plan.Plan, effects map[plan.StepID]plan.Effect, away map[string]error) error {
	for _, s := range p.Steps {
		a, ok := s.Action.(action.SetAside)
		if !ok || effects[s.ID] != plan.EffectHad || away[s.Host] != nil {
			continue
		}
		h, err := fleet.Host(s.Host)
		if err != nil {
			return err
		}
		gone := true
		for _, path := range []string{a.To, a.To + ".undone"} {
			state, _, err := h.Done(ctx, p.Config, p.Case, action.Discard{Path: path, Case: p.Case})
			if err != nil {
				return i18n.Errorf("look for %s: %w", path, err)
			}
			gone = gone && state == action.Yes
		}
		if gone {
			return i18n.WithHint(i18n.Errorf("case %s %w: %s on %s is not there any more", p.Case, plan.ErrNoWayBack, a.To, s.Host),
				"`salvor cleanup` deletes it; `salvor diagnose` says what the cluster needs now")
		}
	}
	return nil
}

// logsWhole demands that no log was left half set aside: its member would be started
// on the other half.
func logsWhole(ctx context.Context, fleet *rpc.Fleet, p plan.Plan, away map[string]error) error {
	for _, s := range p.Steps {
		a, ok := s.Action.(action.SetAside)
		if !ok || !a.LogFiles || away[s.Host] != nil {
			continue
		}
		h, err := fleet.Host(s.Host)
		if err != nil {
			return err
		}
		gone, _, err := h.Done(ctx, p.Config, p.Case, action.Discard{Path: a.Unfinished(), Case: p.Case})
		if err != nil {
			return i18n.Errorf("look for %s: %w", a.Unfinished(), err)
		}
		if gone != action.Yes {
			return i18n.WithHint(i18n.Errorf("case %s %w: only a part of the log in %s on %s is set aside", p.Case, plan.ErrNoWayBack, a.From, s.Host),
				"`salvor resume` finishes that; the case can be rolled back afterwards")
		}
	}
	return nil
}

// effectsOf tells which steps of a case have had their effect: what the
// journal shows as done and, where a start has no end, what the host says. On
// a host that is away only a step that could not be undone has to be known.
func effectsOf(ctx context.Context, fleet *rpc.Fleet, p plan.Plan, entries []casefile.Entry, away map[string]error) (map[plan.StepID]plan.Effect, error) {
	started, effects := map[plan.StepID]bool{}, map[plan.StepID]plan.Effect{}
	for _, e := range entries {
		switch e.Event {
		case casefile.EventStarted:
			started[e.Step] = true
		case casefile.EventDone:
			effects[e.Step] = effectOf(e.Result)
			if s, ok := p.Step(e.Step); ok && s.Action.Kind() == action.KindStopMember && e.Found && !started[e.Step] {
				effects[e.Step] = plan.EffectNothingThere
			}
		}
	}
	for _, s := range p.Steps {
		if effects[s.ID] != plan.EffectNone || !started[s.ID] || s.Action.Kind() == action.KindCopyFiles {
			continue
		}
		if why := away[s.Host]; why != nil {
			if s.Action.Risk() == action.RiskHigh {
				return nil, i18n.Errorf("ask whether step %s was done: %w", s.ID, why)
			}
			continue
		}
		h, err := fleet.Host(s.Host)
		if err != nil {
			return nil, err
		}
		state, result, err := h.Done(ctx, p.Config, p.Case, s.Action)
		if err != nil {
			return nil, i18n.Errorf("ask whether step %s was done: %w", s.ID, err)
		}
		switch {
		case state != action.No:
			effects[s.ID] = effectOf(result)
		case s.Action.Traits().Partly:
			effects[s.ID] = plan.EffectHad
		}
	}
	return effects, nil
}

// effectOf reads from a step's result whether there was anything to set aside,
// and in it, or to stop.
func effectOf(result json.RawMessage) plan.Effect {
	var s action.Stopped
	if json.Unmarshal(result, &s) == nil && s.Idle {
		return plan.EffectNothingThere
	}
	var m action.Moved
	if json.Unmarshal(result, &m) == nil {
		switch {
		case m.NothingThere():
			return plan.EffectNothingThere
		case m.Empty:
			return plan.EffectEmpty
		}
	}
	return plan.EffectHad
}

// followUp names the case of a rollback or a clean-up after the one that it follows.
func followUp(of casefile.Folder, kind string) (string, error) {
	random, err := randomHex(2)
	return of.Name() + "-" + kind + "-" + random, err
}

// KeepPlan opens the case of a plan that was agreed to, beside the one it follows.
func KeepPlan(of casefile.Folder, made plan.Plan) (casefile.Folder, error) {
	folder, err := casefile.Create(filepath.Dir(of.Dir), made.Case)
	if err != nil {
		return folder, err
	}
	return folder, folder.Write(casefile.PlanFile, made)
}
