package plan

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/repair/rotate"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// The tasks on CAs and keys.
const (
	// TaskRotateCA prepares or completes the change to another CA while all runs.
	TaskRotateCA Task = "rotate-ca"
	// TaskRotateSAKey does so for the key of service accounts' tokens.
	TaskRotateSAKey Task = "rotate-sa-key"
	// TaskNewCA replaces CAs that are lost or have expired.
	TaskNewCA Task = "new-ca"
)

// Rekeying is a change of CAs or keys, to be planned.
type Rekeying struct {
	rotate.Change
	Config cluster.Config
	Case   string
	// Edits go through the API server of the host Through.
	Edits   []edit.Edit
	Through string
	// Completes tells the second half of a rotation.
	Completes bool
	// ChecksKubelets tells API servers that do, by CAs which they read at their start.
	ChecksKubelets bool
	// Bare are control planes that get all their files, and no data yet.
	Bare []string
	// Restarts is what may be started after CAs were replaced.
	Restarts Restarts

	sequence
}

// Brought names the contents of a stage's files on a host.
func (r Rekeying) Brought(stage int) string { return fmt.Sprint(r.Case, "-", stage+1) }

func (r *Rekeying) files(stage int) {
	var all []Step
	for _, h := range r.Config.Hosts {
		put := action.PutFiles{From: BroughtTo(h, r.Brought(stage)), Aside: filepath.Join(h.State(), "replaced", r.Case, fmt.Sprint(stage+1))}
		passing := false
		for _, f := range r.Stages[stage][h.Name] {
			passing = passing || stage+1 < len(r.Stages) && slices.ContainsFunc(r.Stages[stage+1][h.Name], func(x bundle.File) bool { return x.Path == f.Path })
			e := hostfiles.EntryOf(f)
			e.Replace = true
			put.Files = append(put.Files, e)
		}
		switch subject := fmt.Sprint(h.Name, "-", stage+1); {
		case slices.Contains(r.Bare, h.Name): // which stops its kubelet
			all = append(all, step(h.Name, subject, put))
		case len(put.Files) > 0:
			all = append(all, step(h.Name, subject, action.ReplaceFiles{PutFiles: put, Passing: passing}))
		}
	}
	r.together(all)
}

func (r *Rekeying) nodes() []cluster.Node { return present(r.Config) }

// onNodes does the same on some nodes, in waves.
func (s *sequence) onNodes(nodes []cluster.Node, subject string, a action.Action) {
	for some := range slices.Chunk(nodes, wave) {
		var all []Step
		for _, n := range some {
			all = append(all, step(n.Host, n.Host+subject, a))
		}
		s.together(all)
	}
}

func (r *Rekeying) with(role cluster.Role) []cluster.Node {
	return slices.DeleteFunc(r.nodes(), func(n cluster.Node) bool { return n.Component(role) == cluster.Component{} })
}

func (r *Rekeying) restart(roles ...cluster.Role) {
	for _, role := range roles {
		r.onNodes(r.with(role), "."+string(role), action.RestartComponent{Role: role})
	}
}

// restartServers restarts each once the one before is ready.
func (r *Rekeying) restartServers(stage int) {
	servers := r.with(cluster.RoleAPIServer)
	if len(servers) < 2 && stage == 0 {
		r.Warnings = append(r.Warnings, i18n.New("warning.one-api-server"))
	}
	for _, n := range servers {
		r.then(n.Host, fmt.Sprint(n.Host, "-", stage+1), action.RestartComponent{Role: cluster.RoleAPIServer})
		r.then(n.Host, fmt.Sprint(n.Host, "-", stage+1), action.AwaitAPI{})
	}
}

// end proves that the API takes a write, and that all nodes are heard.
func (r *Rekeying) end(t Task) (Plan, error) {
	r.then(r.Through, r.Through, action.AwaitAPI{Canary: r.Case})
	if len(r.Edits) > 0 {
		r.then(r.Through, "trust", action.EditObjects{Edits: r.Edits})
	}
	await := action.AwaitNodes{}
	for _, n := range r.nodes() {
		await.Nodes = append(await.Nodes, n.NodeName())
	}
	for _, n := range r.with(cluster.RoleAPIServer) {
		await.URLs, await.APIServers = append(await.URLs, n.API), await.APIServers+1
	}
	r.then(r.Through, r.Through, await)
	return Compose(t, r.Config, r.Case, r.steps, r.Warnings...)
}

// RotateCA makes either plan of a CA's rotation. API servers read their certificates and
// those of their clients' CAs again by themselves.
func RotateCA(r Rekeying) (Plan, error) {
	r.files(0)
	if r.Completes {
		r.onNodes(slices.DeleteFunc(r.nodes(), func(n cluster.Node) bool { // kubelets that serve with a certificate of the cluster
			return !slices.ContainsFunc(r.Stages[0][n.Host], func(f bundle.File) bool { return strings.Contains(f.Path, "kubelet") })
		}), "", action.RestartKubelet{})
		r.onNodes(r.with(cluster.RoleAPIServer), "", action.AwaitCertificates{})
	}
	if !r.Completes && r.ChecksKubelets {
		r.restartServers(0)
	}
	r.files(1)
	r.onNodes(r.with(cluster.RoleAPIServer), "-trusts", action.AwaitAPI{})
	if !r.Completes {
		r.onNodes(r.nodes(), "", action.RestartKubelet{})
	}
	r.restart(cluster.RoleControllerManager, cluster.RoleScheduler)
	if r.Completes {
		r.onNodes(r.nodes(), "-trusts", action.RestartKubelet{})
	}
	return r.end(TaskRotateCA)
}

// RotateSAKey makes either plan of that key's rotation. API servers read it at their start
// only.
func RotateSAKey(r Rekeying) (Plan, error) {
	for stage := range r.Stages {
		r.files(stage)
		r.restartServers(stage)
	}
	if !r.Completes { // a kubelet that starts gets new tokens for its pods
		r.restart(cluster.RoleControllerManager)
		r.onNodes(r.nodes(), "", action.RestartKubelet{})
	}
	return r.end(TaskRotateSAKey)
}

// NewCA makes the plan that replaces CAs on all machines at once.
func NewCA(r Rekeying) (Plan, error) {
	r.onNodes(slices.DeleteFunc(r.nodes(), func(n cluster.Node) bool { return !slices.Contains(r.Bare, n.Host) }), "", action.StopKubelet{})
	if r.files(0); r.Restarts == None {
		return Compose(TaskNewCA, r.Config, r.Case, r.steps, append(r.Warnings, i18n.New("warning.certificates-only"))...)
	}
	var stop, start []Step
	for _, m := range r.Config.Members {
		if h, _ := r.Config.Host(m.Host); !h.Gone {
			stop, start = append(stop, step(m.Host, m.Name, action.StopMember{Member: m.Name})), append(start, step(m.Host, m.Name, action.StartMember{Member: m.Name}))
		}
	}
	r.together(stop)
	for _, s := range start {
		r.together([]Step{s})
	}
	if i := slices.IndexFunc(r.Config.Members, func(m cluster.Member) bool { h, _ := r.Config.Host(m.Host); return !h.Gone }); i >= 0 {
		m := r.Config.Members[i]
		r.then(m.Host, m.Name, action.AwaitQuorum{Member: m.Name, Voters: len(r.Config.Members)/2 + 1})
	}
	servers := r.with(cluster.RoleAPIServer)
	if len(servers) == 0 {
		return Compose(TaskNewCA, r.Config, r.Case, r.steps, r.Warnings...)
	}
	r.restart(cluster.Roles()...)
	r.onNodes(r.nodes(), "", action.RestartKubelet{})
	r.Through, r.Warnings = servers[0].Host, append(r.Warnings, i18n.New("warning.ca-pods"))
	return r.end(TaskNewCA)
}

// unrotate gives the steps that take a rotation back: stage by stage on all machines, each in
// force before the next.
func unrotate(p Plan, effects map[StepID]Effect) []Step {
	r := Rekeying{Config: p.Config}
	for stage := 1; stage >= 0; stage-- {
		subject := fmt.Sprint("-", stage+1)
		var back []Step
		for _, s := range p.Steps {
			if s.ID == step(s.Host, s.Host+subject, action.ReplaceFiles{}).ID && effects[s.ID] == EffectHad {
				back = append(back, step(s.Host, s.Host+subject, action.Undo(s.Action)[0]))
			}
		}
		if len(back) == 0 {
			continue
		}
		if r.together(back); p.Task == TaskRotateSAKey {
			r.restartServers(stage)
		}
		r.onNodes(r.nodes(), subject, action.RestartKubelet{})
	}
	if len(r.steps) > 0 {
		r.restart(cluster.RoleControllerManager, cluster.RoleScheduler)
	}
	for _, s := range p.Steps {
		if s.Action.Kind() == action.KindEditObjects && effects[s.ID] == EffectHad {
			r.then(s.Host, "trust", action.Undo(s.Action)[0])
		}
	}
	return r.steps
}
