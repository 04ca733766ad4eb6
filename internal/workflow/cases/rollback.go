package cases

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/repair/haproxy"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/balancer"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/standby"
)

const rollbackKind = "rollback"

// FollowUp is the plan of a rollback or a cleanup.
type FollowUp struct {
	Plan plan.Plan
	// Seen is the observation that the rollback of a recovery was planned for.
	Seen *cluster.Facts
}

// PlanRollback makes the plan that undoes a case, for the cluster as it is now.
func PlanRollback(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan) (undo FollowUp, err error) {
	var now cluster.Facts
	if p.Task == "" { // the steps of a task's rollback check the files themselves
		now = fleet.Observe(ctx, time.Now(), w.ObserveTimeout(), observe.HashNone)
		if err := checkIsLatest(caseDir, p, now.Cases()); err != nil {
			return undo, err
		}
		undo.Seen = &now
	}
	undo.Plan, err = planRollback(ctx, fleet, caseDir, p, now)
	return undo, err
}

// checkIsLatest refuses a recovery that a later case has taken over from, or has replaced the data of.
func checkIsLatest(caseDir casefile.Directory, p plan.Plan, history cluster.CaseHistory) error {
	journal, err := casefile.ReadJournal(caseDir.Path(casefile.JournalFile))
	if err != nil {
		return err
	}
	own := casefile.Case{Name: p.Case, Plan: &p, Journal: journal}.Record()
	if by := cmp.Or(history.SupersededBy(own), history.RebuiltAfter(own)); by != "" {
		return gather.Superseded(p.Case, by)
	}
	return nil
}

func planRollback(ctx context.Context, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan, now cluster.Facts) (plan.Plan, error) {
	if err := refuseRollback(ctx, fleet, p); err != nil {
		return plan.Plan{}, err
	}
	var f cluster.Facts
	if err := caseDir.Read(casefile.FactsFile, &f); err != nil && p.Task == "" {
		return plan.Plan{}, err
	}
	entries, err := casefile.ReadJournal(caseDir.Path(casefile.JournalFile))
	if err != nil {
		return plan.Plan{}, err
	}
	unreachable, err := unreachableHosts(ctx, fleet)
	if err != nil {
		return plan.Plan{}, err
	}
	effects, err := effectsOf(ctx, fleet, p, entries, unreachable)
	if err != nil {
		return plan.Plan{}, err
	}
	if err := checkOldDataExists(ctx, fleet, p, effects, unreachable); err != nil {
		return plan.Plan{}, err
	}
	if err := checkWALsComplete(ctx, fleet, p, unreachable); err != nil {
		return plan.Plan{}, err
	}
	if err := checkKeysUnchanged(ctx, fleet, p, entries); err != nil {
		return plan.Plan{}, err
	}
	f.Hosts = slices.Clone(f.Hosts)
	for i, h := range f.Hosts {
		if why := unreachable[h.Name]; why != nil {
			f.Hosts[i].Reached = cluster.Unknown[cluster.HostInfo]("%v", why)
		}
	}
	current := plan.Current{Facts: now, Progress: gather.ProgressOf(ctx, fleet, casefile.Case{Plan: &p, Journal: entries})}
	undo, err := plan.Rollback(p, f, effects, plan.Choices{Case: followUpName(caseDir, rollbackKind), Current: current})
	if errors.Is(err, plan.ErrIrreversible) && i18n.Hint(err).IsZero() {
		err = i18n.WithHint(err, "the cluster is running: `salvor case resume %s` finishes the case and re-enables what it has disabled; `salvor diagnose` shows what the cluster needs now", cmdline.QuoteShell(caseDir.Dir))
	}
	return undo, err
}

// unreachableHosts returns the hosts that cannot be reached, each with the reason. A host that
// responds but refuses access is an error.
func unreachableHosts(ctx context.Context, fleet *rpc.Fleet) (map[string]error, error) {
	hosts := fleet.Hosts()
	errs := wait.Parallel(hosts, func(h *rpc.Host) error {
		_, err := h.Client(ctx)
		return err
	})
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

// checkOldDataExists requires that everything to be restored still exists, before any member is
// stopped. A cleanup may have deleted it. If an earlier rollback already restored a directory, it
// left the replacement next to it with the suffix ".undone".
func checkOldDataExists(ctx context.Context, fleet *rpc.Fleet, p plan.Plan, effects map[plan.StepID]plan.Effect, unreachable map[string]error) error {
	for _, s := range p.Steps {
		a, ok := s.Action.(action.SetAside)
		if !ok || effects[s.ID] != plan.EffectApplied || unreachable[s.Host] != nil {
			continue
		}
		gone := true
		for _, path := range []string{a.To, a.To + ".undone"} {
			state, _, err := checkAction(ctx, fleet, p, s.Host, action.Discard{Path: path, Case: p.Case})
			if err != nil {
				return i18n.Errorf("check for %s: %w", path, err)
			}
			gone = gone && state == action.Yes // a Discard counts as done if its path does not exist
		}
		if gone {
			return i18n.WithHint(i18n.Errorf("case %s %w: %s on %s no longer exists", p.Case, plan.ErrIrreversible, a.To, s.Host),
				"`salvor case cleanup` may have deleted it; `salvor diagnose` shows what the cluster needs now")
		}
	}
	return nil
}

// checkWALsComplete requires that no WAL was only partly moved aside. Its member would otherwise be
// started with the remaining files.
func checkWALsComplete(ctx context.Context, fleet *rpc.Fleet, p plan.Plan, unreachable map[string]error) error {
	for _, s := range p.Steps {
		a, ok := s.Action.(action.SetAside)
		if !ok || !a.LogFiles || unreachable[s.Host] != nil {
			continue
		}
		gone, _, err := checkAction(ctx, fleet, p, s.Host, action.Discard{Path: a.Unfinished(), Case: p.Case})
		if err != nil {
			return i18n.Errorf("check for %s: %w", a.Unfinished(), err)
		}
		if gone != action.Yes {
			return i18n.WithHint(i18n.Errorf("case %s %w: only part of the WAL in %s on %s was moved aside", p.Case, plan.ErrIrreversible, a.From, s.Host),
				"run `salvor case resume` to finish the move, then roll the case back")
		}
	}
	return nil
}

// effectsOf determines which steps of a case took effect. It uses the journal, and asks the host
// about each step that started but did not finish. If that host is unreachable, only a high-risk
// step is an error.
func effectsOf(ctx context.Context, fleet *rpc.Fleet, p plan.Plan, entries []casefile.Entry, unreachable map[string]error) (map[plan.StepID]plan.Effect, error) {
	started, effects := map[plan.StepID]bool{}, map[plan.StepID]plan.Effect{}
	for _, e := range entries {
		switch e.Event {
		case casefile.EventStarted:
			started[e.Step] = true
		case casefile.EventDone:
			effects[e.Step] = effectOf(e.Result)
			if s, ok := p.Step(e.Step); ok && s.Action.Kind() == action.KindStopMember && e.Found && !started[e.Step] {
				effects[e.Step] = plan.EffectNothingThere // the member was already stopped
			}
		}
	}
	for _, s := range p.Steps {
		needsNoUndo := s.Action.Kind() == action.KindCopyFiles || p.ServesFirst() && s.Action.Traits().ChangesCluster
		if effects[s.ID] != plan.EffectNone || !started[s.ID] || needsNoUndo {
			continue
		}
		if why := unreachable[s.Host]; why != nil {
			if s.Action.Risk() == action.RiskHigh {
				return nil, i18n.Errorf("check whether step %s was done: %w", s.ID, why)
			}
			continue
		}
		state, result, err := checkAction(ctx, fleet, p, s.Host, s.Action)
		if err != nil {
			return nil, i18n.Errorf("check whether step %s was done: %w", s.ID, err)
		}
		switch {
		case state != action.No:
			effects[s.ID] = effectOf(result)
		case s.Action.Traits().NonAtomic:
			effects[s.ID] = plan.EffectApplied
		}
	}
	return effects, nil
}

func checkAction(ctx context.Context, fleet *rpc.Fleet, p plan.Plan, host string, a action.Action) (action.State, json.RawMessage, error) {
	h, err := fleet.Host(host)
	if err != nil {
		return action.No, nil, err
	}
	return h.Done(ctx, p.Config, p.Case, a)
}

// effectOf reads from a step's result whether there was anything to stop or move aside, and whether
// a moved directory was empty.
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
	return plan.EffectApplied
}

// followUpName returns the name of a rollback or cleanup case, derived from the original case.
func followUpName(original casefile.Directory, kind string) string {
	return original.Name() + "-" + kind + "-" + workflow.RandomHex(2)
}

// SaveFollowUp creates the case of an approved rollback or cleanup plan, next to the original case.
func SaveFollowUp(original casefile.Directory, f FollowUp) (casefile.Directory, error) {
	caseDir, err := casefile.Create(filepath.Dir(original.Dir), f.Plan.Case)
	if err == nil && f.Seen != nil {
		err = caseDir.Write(casefile.FactsFile, f.Seen)
	}
	if err != nil {
		return caseDir, err
	}
	return caseDir, caseDir.Write(casefile.PlanFile, f.Plan)
}

// refuseRollback returns an error for a plan that must be undone by other means than a rollback.
func refuseRollback(ctx context.Context, fleet *rpc.Fleet, p plan.Plan) error {
	refuse := func(hint i18n.Text) error {
		return i18n.WithHint(i18n.Errorf("case %s %w", p.Case, plan.ErrIrreversible), "%s", hint)
	}
	if !p.Task.Resumable() {
		return refuse(p.Task.Advice(p.Case))
	}
	if !p.TakesOver() {
		return nil
	}
	// A takeover can be undone only once no load balancer routes to the standby any more.
	errRedirected := refuse(i18n.Textf("the nodes would see the standby's own data and terminate their pods; redirect them first: `salvor cluster balancer --force --config %s`", cmdline.QuoteShell(p.Config.Standby.Of)))
	primary, err := config.Load(backup.Expand(p.Config.Standby.Of))
	if err != nil {
		return err
	}
	if _, servedErr := pki.Served(ctx, primary.Kubernetes.LoadBalancer, ""); servedErr == nil {
		if state, _ := standby.DirOf(p.Config.LocalHost(), primary.Cluster).Read(); state.Backup == "" || !state.Fenced.IsZero() {
			return errRedirected // the primary is fenced, so it is the standby that responded
		}
	}
	for _, s := range p.Steps {
		if a, is := s.Action.(action.SetPool); is {
			h, _ := fleet.Host(s.Host) // the plan was validated, so the host exists
			now, err := balancer.PoolOn(ctx, h, p.Config)
			if err != nil || slices.ContainsFunc(haproxy.Addresses(now.Servers), func(at string) bool { return slices.Contains(haproxy.Addresses(a.To), at) }) {
				return cmp.Or(err, errRedirected)
			}
		}
	}
	return nil
}

// checkKeysUnchanged requires that the files a case replaced are unchanged on every host. Keys must
// be rolled back everywhere, and only while nothing newer depends on them. Restoring only some of
// the old keys would lock components out of the cluster.
func checkKeysUnchanged(ctx context.Context, fleet *rpc.Fleet, p plan.Plan, journal []casefile.Entry) error {
	for _, s := range p.Steps {
		if s.Action.Kind() == action.KindEraseKeys && casefile.Result(journal, s.ID, new(any)) == nil {
			return i18n.WithHint(i18n.Errorf("case %s %w: it has deleted the agents' key", p.Case, plan.ErrIrreversible),
				"to give them a new one, remove backup.unproven from salvor.yaml and run `salvor protect`")
		}
		a, ok := s.Action.(action.ReplaceFiles)
		replaces := ok || s.Action.Kind() == action.KindInstallAgent || s.Action.Kind() == action.KindDeployAgent
		if !replaces || a.Intermediate || casefile.Result(journal, s.ID, new(any)) != nil {
			continue // not a lasting replacement, or it never ran
		}
		if state, _, err := checkAction(ctx, fleet, p, s.Host, s.Action); state != action.Yes {
			return i18n.Errorf("case %s %w: %s: %w", p.Case, plan.ErrIrreversible, s.Host, cmp.Or(err, i18n.Errorf("its files have changed since; roll the later case back first")))
		}
	}
	return nil
}
