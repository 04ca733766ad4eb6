package plan

import (
	"reflect"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Task identifies a plan that does not recover etcd. A task has no diagnosis and loses none of etcd's
// data, and its steps define what is verified afterwards.
type Task string

// Task names are stable.
const (
	// TaskPutBack restores files from a backup onto reinstalled hosts.
	TaskPutBack Task = "put-back"
)

// IsIncident reports whether the plan responds to a diagnosis: it is a recovery or a repair.
func (t Task) IsIncident() bool { return t == "" || t.EditsSetup() }

// EditsSetup reports whether the plan changes the files of one node after another, and leaves etcd's data alone.
func (t Task) EditsSetup() bool { return t == TaskRepair || t == TaskDowngrade }

// ErrNothingToDo is returned for a task that has no steps.
var ErrNothingToDo = i18n.Errorf("there is nothing to do")

// Compose returns the plan for a task with the given steps. The warnings are shown to the operator
// before approval.
func Compose(t Task, cfg cluster.Config, caseName string, steps []Step, warnings ...i18n.Text) (Plan, error) {
	if len(steps) == 0 {
		return Plan{}, i18n.Errorf("%s: %w", t, ErrNothingToDo)
	}
	p := Plan{Task: t, Case: caseName, Config: cfg, Steps: steps, Warnings: warnings}
	p.Loss = p.taskLoss()
	for _, m := range cfg.Members {
		p.Expect.Members = append(p.Expect.Members, m.Name) // the run never continues without a quorum of these
	}
	p.Expect.Checks = append(taskChecks(), p.extraChecks()...)
	return p.sealed()
}

// destroysVolumeData reports whether the plan overwrites files in volumes, or makes an operator delete them.
func (p Plan) destroysVolumeData() bool { return p.has(overwritesFiles, upsetsOperators) }

// taskLoss returns the loss of a task or its rollback, so that --yes never approves the loss of data in volumes.
func (p Plan) taskLoss() selection.Loss {
	if !p.destroysVolumeData() {
		return lossless()
	}
	unknown := cluster.Unknown[int64]("data in volumes and external resources cannot be counted")
	return selection.Loss{Revisions: unknown, Objects: unknown}
}

func lossless() selection.Loss {
	return selection.Loss{Revisions: cluster.Is(int64(0)), Objects: cluster.Is(int64(0)), Proven: true}
}

// OneAfterAnother returns optional steps that run the actions in order on one host.
func OneAfterAnother(host string, all ...action.Action) []Step {
	var out []Step
	for _, a := range all {
		s := step(host, host, a)
		s.Optional = true
		if len(out) > 0 {
			s.Needs = []StepID{out[len(out)-1].ID}
		}
		out = append(out, s)
	}
	return out
}

// rollbackTask returns the rollback plan for a task. On each host it undoes the steps that took
// effect, last first, and then repeats the restarts. Nothing is restarted after undoing a renewal
// or a new CA, because the old certificates may have expired and the components would fail to
// start.
func rollbackTask(p Plan, effects map[StepID]Effect, c Choices) (Plan, error) {
	var steps []Step
	lastOnHost := map[string]StepID{}
	add := func(s Step, a action.Action) {
		_, subject, _ := strings.Cut(string(s.ID), "@")
		n := Step{ID: stepID(a.Kind(), subject), Host: s.Host, Action: a, Optional: true}
		if before, ok := lastOnHost[s.Host]; ok {
			n.Needs = []StepID{before}
		}
		lastOnHost[s.Host] = n.ID
		steps = append(steps, n)
	}
	replacedCertificates := p.Task.Traits().ReplacesCertificates
	var restarts []func()
	for _, s := range slices.Backward(p.Steps) {
		if effects[s.ID] != EffectApplied {
			continue
		}
		if a, ok := s.Action.(action.EditFiles); ok && !a.Trouble.UnsafeStart.IsZero() {
			return Plan{}, i18n.Errorf("case %s %w: with the earlier files, %s", p.Case, ErrIrreversible, a.Trouble.UnsafeStart)
		}
		for _, a := range p.undo(s.Action) {
			// A restart is undone by repeating it, although without a bypass.
			isRestart := reflect.DeepEqual(a, s.Action) || a.Kind() == action.KindRestartUnit
			if !isRestart {
				add(s, a)
			} else if !replacedCertificates {
				restarts = append(restarts, func() { add(s, a) })
			}
		}
	}
	var warnings []i18n.Text
	if p.Task == TaskRotateCA || p.Task == TaskRotateSAKey {
		steps, restarts, warnings = undoRotation(p, effects), nil, []i18n.Text{i18n.New("warning.unrotate",
			"Requests may fail during the rollback. Once the prepare phase is also rolled back, everything signed by the new key stops working: tokens, and the certificates of nodes that have joined or renewed since.")}
	}
	if len(steps) == 0 {
		return Plan{}, i18n.Errorf("case %s %w: it made no changes", p.Case, ErrIrreversible)
	}
	for _, do := range slices.Backward(restarts) {
		do()
	}
	out := Plan{Task: p.Task, Undoes: p.Case, Basis: p.ID, Case: c.Case, Config: p.Config, Steps: steps, Warnings: warnings}
	if replacedCertificates && p.Config.Profile().IssuesCertificates {
		out.Warnings = []i18n.Text{i18n.Textf("The rollback starts the servers that the renewal left stopped. The certificates that they have issued, and a renewed Secret, stay in place.")}
	} else if replacedCertificates {
		out.Warnings = []i18n.Text{i18n.New("warning.undo-certificates",
			"The old certificates will be restored, including expired ones. Components reload them automatically, so nothing is restarted.")}
	}
	if p.Task.EditsSetup() {
		out.Steps = undoNodeByNode(p, steps)
	}
	if p.Task == TaskRepair && p.Scenario != diagnose.Healthy {
		out.Warnings = []i18n.Text{i18n.Textf("This brings back the setup that did not work, so the outage will probably return.")}
	}
	out.Warnings = append(out.Warnings, operatorWarnings(steps)...)
	out.Loss = out.taskLoss()
	return out.sealed()
}
