package plan

import (
	"reflect"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// Task is what a plan does where it is not the recovery of etcd: no diagnosis stands
// behind it, no data is lost by it, and its steps themselves say what must hold afterwards.
type Task string

// The tasks; they are stable.
const (
	// TaskPutBack puts files of a backup onto machines that were installed anew.
	TaskPutBack Task = "put-back"
)

// WayBack says what to do with a task that is neither resumed nor rolled back, since it has
// to look anew each time; mostly empty.
func (t Task) WayBack() string {
	switch t {
	case TaskPowerOff, TaskPowerOn, TaskReboot:
		return "`salvor power on` starts whatever is stopped, `salvor power off --force` stops the rest"
	case TaskFence, TaskUnfence:
		return "`salvor standby unfence` lets the first control plane run, `salvor standby takeover` the standby"
	case TaskHoldBack:
		return "mend what the healer has named; `salvor recover` then joins the machine"
	default:
		return ""
	}
}

// ErrNothingToDo is returned for a task without a step.
var ErrNothingToDo = i18n.Errorf("there is nothing to do")

// Compose makes the plan of a task from its steps, in their order.
// The warnings are what the operator has to know before he agrees.
func Compose(t Task, cfg cluster.Config, caseName string, steps []Step, warnings ...i18n.Text) (Plan, error) {
	if len(steps) == 0 {
		return Plan{}, i18n.Errorf("%s: %w", t, ErrNothingToDo)
	}
	p := Plan{Task: t, Case: caseName, Config: cfg, Steps: steps, Loss: lossless(), Warnings: warnings}
	for _, m := range cfg.Members {
		p.Expect.Members = append(p.Expect.Members, m.Name) // a quorum of them is never given up
	}
	p.Expect.Checks = append(taskChecks(), p.moreChecks()...)
	p, err := p.seal()
	if err != nil {
		return Plan{}, err
	}
	return p, p.Check()
}

func lossless() diagnose.Loss {
	return diagnose.Loss{Revisions: cluster.Is(int64(0)), Objects: cluster.Is(int64(0)), Proven: true}
}

// OneAfterAnother gives the steps of one host, each after the one before it; the run can
// do without them.
func OneAfterAnother(host string, all ...action.Action) []Step {
	var out []Step
	for _, a := range all {
		s := Step{ID: StepID(string(a.Kind()) + "@" + host), Host: host, Action: a, Spare: true}
		if len(out) > 0 {
			s.Needs = []StepID{out[len(out)-1].ID}
		}
		out = append(out, s)
	}
	return out
}

// reversed takes a task back: on each machine what had an effect, the last first, and then
// once more what was only started anew. After a renewal nothing is: the old certificates may
// have ended, and a program that starts with one does not come up.
func reversed(p Plan, effects map[StepID]Effect, c Choices) (Plan, error) {
	var steps []Step
	last := map[string]StepID{}
	take := func(s Step, a action.Action) {
		_, subject, _ := strings.Cut(string(s.ID), "@")
		n := Step{ID: StepID(string(a.Kind()) + "@" + subject), Host: s.Host, Action: a, Spare: true}
		if before, ok := last[s.Host]; ok {
			n.Needs = []StepID{before}
		}
		last[s.Host] = n.ID
		steps = append(steps, n)
	}
	var again []func()
	for _, s := range slices.Backward(p.Steps) {
		if effects[s.ID] != EffectHad {
			continue
		}
		for _, a := range p.Task.undo(s.Action) {
			if same := reflect.DeepEqual(a, s.Action); same && (p.Task == TaskCertificates || p.Task == TaskNewCA) {
				continue
			} else if same {
				again = append(again, func() { take(s, a) })
			} else {
				take(s, a)
			}
		}
	}
	var warnings []i18n.Text
	if p.Task == TaskRotateCA || p.Task == TaskRotateSAKey {
		steps, again, warnings = unrotate(p, effects), nil, []i18n.Text{i18n.New("warning.unrotate")}
	}
	if len(steps) == 0 {
		return Plan{}, i18n.Errorf("case %s %w: it has changed nothing", p.Case, ErrNoWayBack)
	}
	for _, do := range slices.Backward(again) {
		do()
	}
	out := Plan{Task: p.Task, Undoes: p.Case, Basis: p.ID, Case: c.Case, Config: p.Config, Steps: steps, Loss: lossless(), Warnings: warnings}
	if p.Task == TaskCertificates || p.Task == TaskNewCA {
		out.Warnings = []i18n.Text{i18n.New("warning.undo-certificates")}
	}
	out.Warnings = append(out.Warnings, operatorWarnings(steps)...)
	out, err := out.seal()
	if err != nil {
		return Plan{}, err
	}
	return out, out.Check()
}
