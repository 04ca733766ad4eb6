package plan

import (
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// TaskCanary tests that a workload can run on each node, and restarts components that block it.
const TaskCanary Task = "canary"

// RestoresOldData reports whether the plan rebuilds a Kubernetes cluster's etcd from data that
// lacks, or may lack, writes that Kubernetes has already acted on.
func (p Plan) RestoresOldData() bool {
	unprovenCopy := !p.Loss.Proven && p.Source.Kind != selection.FromSurvivor
	behind := !p.Loss.NoneKnown() || unprovenCopy
	return behind && p.Expect.BuiltBy != "" && len(p.Config.APIServers()) > 0
}

// Edits returns the plan's object edits. An edit that is applied to every member is listed once.
func (p Plan) Edits() (out []edit.Edit) {
	for _, s := range p.Steps {
		switch a := s.Action.(type) {
		case action.BuildMember:
			if s.ID == p.Expect.BuiltBy {
				out = append(out, a.Edits...)
			}
		case action.CreateVolume:
			out = append(out, a.Volume)
		case action.EditObjects:
			out = append(out, a.Edits...)
		default:
		}
	}
	return out
}

// recordPods saves the details of running pods that the restored data lacks, because kubelets will
// terminate them. No API server is enabled before these steps have run.
func (b rebuilder) recordPods() {
	for _, n := range b.reachableNodes() {
		a := action.RecordPods{Out: b.caseFile(n.Host, "ended-pods.json")}
		for _, w := range b.plan.Loss.UnknownPods {
			if w.Host == n.Host {
				a.UIDs = append(a.UIDs, w.UID)
			}
		}
		if len(a.UIDs) > 0 {
			b.beforeAPIServers = append(b.beforeAPIServers, b.addOptional(n.Host, n.Host, a))
		}
	}
}

// awaitQuarantine adds a step that waits until a host's API server enforces the quarantine. It
// returns that step, or ready if there is no quarantine.
func (b *builder) awaitQuarantine(host string, ready StepID) StepID {
	n, _ := b.facts.Config.Node(host)
	if waves := b.choices.Quarantine.Policies; len(waves) > 0 && n.HasAPIAccess() {
		return b.addOptional(host, host, action.AwaitQuarantine{Waves: waves}, ready)
	}
	return ready
}

// ErrNoQuarantine is the ErrRefused for old data that cannot be quarantined. Its hint is the next step.
var ErrNoQuarantine = i18n.Errorf("%w: this data is older than the cluster's last state, and its controllers cannot be suspended", ErrRefused)

// checkQuarantine refuses to restore old data on which controllers would act at once. A takeover goes on, because
// it has already stopped the primary.
func (b *builder) checkQuarantine() error {
	obstacle := b.choices.Quarantine.Obstacle
	switch {
	case obstacle.IsZero() || !b.plan.RestoresOldData():
		return nil
	case b.choices.Takeover != nil:
		b.plan.Warnings = append(b.plan.Warnings, i18n.Textf("Controllers may act on this data at once: %s.", obstacle))
		return nil
	}
	return i18n.WithHint(i18n.Errorf("%w: %s", ErrNoQuarantine, obstacle),
		"to restore it anyway, add --no-quarantine; Jobs can then run again, and operators, GitOps and the garbage collector can delete what this data lacks")
}

// aftercare adds the warnings, pod restarts and canary that follow a restore of old data.
func (b rebuilder) aftercare() {
	q := b.choices.Quarantine
	switch {
	case q.Holds && q.Incomplete:
		b.mark(partlyQuarantined,
			"This data is older than the cluster's last state, and the quarantine is INCOMPLETE: controllers can act on the objects listed below. Check them before you continue. The rest is suspended until you run `salvor workloads quarantine lift`.")
	case q.Holds:
		b.mark(quarantined,
			"This data is older than the cluster's last state. Jobs, autoscalers, operators, GitOps and controllers that delete things are suspended until you run `salvor workloads quarantine lift`. --no-quarantine skips this.")
	}
	b.plan.Warnings = append(b.plan.Warnings, q.Warnings...)
	b.plan.Expect.Excused = q.Excused
	if apis := b.apiServerNodes(); len(apis) > 0 && apis[0].HasAPIAccess() && b.plan.RestoresOldData() {
		awaitNodes := stepID(action.KindAwaitNodes, apis[0].Host) // added by enableControlPlane
		s := sequence{steps: b.plan.Steps, last: []StepID{awaitNodes}}
		s.restartPods(b.reachableNodes(), q.Restart)
		if !b.choices.NoCanary {
			s.canary(b.facts.Config, apis[0].Host, b.reachableNodes(), b.choices.Case)
		}
		b.plan.Steps = s.steps
	}
}

// restartPods restarts the given pods, which are keyed by node name, in batches of nodes.
func (s *sequence) restartPods(nodes []cluster.Node, pods map[string][]string) {
	var all []Step
	for _, n := range nodes {
		if onNode := pods[n.NodeName()]; len(onNode) > 0 {
			all = append(all, step(n.Host, n.Host, action.RestartPods{Pods: onNode}))
		}
	}
	defer s.markOptional(len(s.steps))
	for batch := range slices.Chunk(all, BatchSize) {
		s.together(batch)
	}
}

// canary adds optional steps that run a canary pod on each node, in batches. The pods are created
// through the API server on the host through.
func (s *sequence) canary(cfg cluster.Config, through string, nodes []cluster.Node, caseName string) {
	defer s.markOptional(len(s.steps))
	for batch := range slices.Chunk(cluster.WithKubelet(nodes), BatchSize) {
		start := action.StartCanary{Name: edit.NameOf(caseName + batch[0].Host), Programs: map[string]string{}}
		var walks []Step
		for i, n := range batch {
			h, _ := cfg.Host(n.Host)
			program := filepath.Join(h.StatePath(), "cases", caseName, "canary")
			start.Programs[n.NodeName()] = program
			walks = append(walks, step(n.Host, n.Host, action.WalkCanary{Name: start.Name, Program: program, Turn: i}))
		}
		s.then(through, batch[0].Host, start)
		s.together(walks)
		s.then(through, batch[0].Host, action.EndCanary{Name: start.Name})
	}
}

// Canary returns a plan that only runs the canary.
func Canary(cfg cluster.Config, through, caseName string) (Plan, error) {
	var s sequence
	s.canary(cfg, through, presentNodes(cfg), caseName)
	for i, x := range s.steps {
		if a, ok := x.Action.(action.WalkCanary); ok {
			a.Brief, a.LastTurn = true, min(len(cluster.WithKubelet(presentNodes(cfg))), BatchSize)-1
			s.steps[i].Action = a
		}
	}
	return Compose(TaskCanary, cfg, caseName, s.steps)
}

func presentNodes(cfg cluster.Config) []cluster.Node {
	return slices.DeleteFunc(slices.Clone(cfg.Kubernetes.Nodes), func(n cluster.Node) bool {
		h, _ := cfg.Host(n.Host)
		return h.Gone
	})
}
