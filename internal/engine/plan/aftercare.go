package plan

import (
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// TaskCanary tries the way of a workload, and restarts what is in it.
const TaskCanary Task = "canary"

// Stale tells a plan that puts data under a Kubernetes which knew more, or may have.
func (p Plan) Stale() bool {
	behind := !p.Loss.NoneKnown() || !p.Loss.Proven && p.Source.Kind != diagnose.FromSurvivor
	return behind && p.Expect.BuiltBy != "" && len(p.Config.APIServers()) > 0
}

// Edits are those that the plan makes to objects, each once.
func (p Plan) Edits() (out []edit.Edit) {
	for _, s := range p.Steps {
		switch a := s.Action.(type) {
		case action.BuildMember:
			if s.ID == p.Expect.BuiltBy {
				out = append(out, a.Edits...)
			}
		case action.EditObjects:
			out = append(out, a.Edits...)
		default:
		}
	}
	return out
}

// recordPods keeps what is known of the pods that kubelets will end. No API server returns
// before that.
func (b *builder) recordPods() {
	for _, n := range b.nodes() {
		a := action.RecordPods{Out: b.caseFile(n.Host, "ended-pods.json")}
		for _, w := range b.plan.Loss.Running {
			if w.Host == n.Host {
				a.UIDs = append(a.UIDs, w.UID)
			}
		}
		if len(a.UIDs) > 0 {
			b.disabledRest = append(b.disabledRest, b.addSpare(n.Host, n.Host, a))
		}
	}
}

// awaitQuarantine proves it on a host's API server, once that is ready.
func (b *builder) awaitQuarantine(host string, ready StepID) StepID {
	if waves := b.choices.Quarantine.Policies; len(waves) > 0 {
		return b.addSpare(host, host, action.AwaitQuarantine{Waves: waves}, ready)
	}
	return ready
}

// aftercare ends the restore of old data.
func (b *builder) aftercare() {
	q := b.choices.Quarantine
	switch {
	case q.Holds && q.Incomplete:
		b.warn("quarantine-incomplete")
	case q.Holds:
		b.warn("quarantine")
	}
	b.plan.Warnings, b.plan.Expect.Excused = append(b.plan.Warnings, q.Warnings...), q.Excused
	if apis := b.serving(); len(apis) > 0 && b.plan.Stale() {
		s := sequence{b.plan.Steps, []StepID{step("", apis[0].Host, action.AwaitNodes{}).ID}}
		s.restartPods(b.nodes(), q.Restart)
		if !b.choices.NoCanary {
			s.canary(b.facts.Config, apis[0].Host, b.nodes(), b.choices.Case)
		}
		b.plan.Steps = s.steps
	}
}

// restartPods starts some anew, named by their nodes, in waves.
func (s *sequence) restartPods(nodes []cluster.Node, pods map[string][]string) {
	var all []Step
	for _, n := range nodes {
		if own := pods[n.NodeName()]; len(own) > 0 {
			all = append(all, step(n.Host, n.Host, action.RestartPods{Pods: own}))
		}
	}
	defer s.spare(len(s.steps))
	for some := range slices.Chunk(all, wave) {
		s.together(some)
	}
}

// canary sends one over the nodes, in waves.
func (s *sequence) canary(cfg cluster.Config, through string, nodes []cluster.Node, caseName string) {
	defer s.spare(len(s.steps))
	for some := range slices.Chunk(nodes, wave) {
		start := action.StartCanary{Name: edit.NameOf(caseName + some[0].Host), Programs: map[string]string{}}
		var walks []Step
		for i, n := range some {
			h, _ := cfg.Host(n.Host)
			program := filepath.Join(h.State(), "cases", caseName, "canary")
			start.Programs[n.NodeName()] = program
			walks = append(walks, step(n.Host, n.Host, action.WalkCanary{Name: start.Name, Program: program, Turn: i}))
		}
		s.then(through, some[0].Host, start)
		s.together(walks)
		s.then(through, some[0].Host, action.EndCanary{Name: start.Name})
	}
}

// Canary makes the plan of a canary alone.
func Canary(cfg cluster.Config, through, caseName string) (Plan, error) {
	var s sequence
	s.canary(cfg, through, present(cfg), caseName)
	return Compose(TaskCanary, cfg, caseName, s.steps)
}

// present are the nodes that are not given up.
func present(cfg cluster.Config) []cluster.Node {
	return slices.DeleteFunc(slices.Clone(cfg.Kubernetes.Nodes), func(n cluster.Node) bool {
		h, _ := cfg.Host(n.Host)
		return h.Gone
	})
}
