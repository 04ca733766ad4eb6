package plan

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/repair/rotate"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// The tasks that change CAs and keys.
const (
	// TaskRotateCA prepares or completes a CA rotation without downtime.
	TaskRotateCA Task = "rotate-ca"
	// TaskRotateSAKey does the same for the service account signing key.
	TaskRotateSAKey Task = "rotate-sa-key"
	// TaskNewCA replaces CAs that are lost or have expired.
	TaskNewCA Task = "new-ca"
)

// Rekeying holds the inputs for planning a change of CAs or keys.
type Rekeying struct {
	rotate.Change
	Config cluster.Config
	Case   string
	// Edits are applied through the API server on the host Through.
	Edits   []edit.Edit
	Through string
	// SecondHalf is true for the second half of a rotation.
	SecondHalf bool
	// ChecksKubelets is true if API servers verify kubelet certificates. They read the CAs for
	// that only at startup.
	ChecksKubelets bool
	// HostsWithoutData lists control plane hosts that get all their files but have no etcd data yet.
	HostsWithoutData []string
	// KubeVIP lists the hosts on which kube-vip uses a kubeconfig that changes.
	KubeVIP []string
	// Restarts selects what is restarted after CAs are replaced.
	Restarts RestartMode

	sequence
}

// StageDir returns the name of the directory on each host that receives the files of a stage.
func (r Rekeying) StageDir(stage int) string { return fmt.Sprint(r.Case, "-", stage+1) }

// writeFiles adds the steps that write one stage of files on all hosts in parallel.
func (r *Rekeying) writeFiles(stage int) {
	var all []Step
	for _, h := range r.Config.Hosts {
		put := action.PutFiles{From: FetchedDir(h, r.StageDir(stage)), Aside: filepath.Join(h.StatePath(), "replaced", r.Case, fmt.Sprint(stage+1))}
		intermediate := false // whether the next stage replaces one of the files again
		for _, f := range r.Stages[stage][h.Name] {
			intermediate = intermediate || r.writesFile(stage+1, h.Name, f.Path)
			e := hostfiles.EntryOf(f)
			e.Replace = true
			put.Files = append(put.Files, e)
		}
		subject := fmt.Sprint(h.Name, "-", stage+1)
		switch {
		case slices.Contains(r.HostsWithoutData, h.Name): // its kubelet has been stopped
			all = append(all, step(h.Name, subject, put))
		case len(put.Files) > 0:
			all = append(all, step(h.Name, subject, action.ReplaceFiles{PutFiles: put, Intermediate: intermediate}))
		}
	}
	r.together(all)
}

func (r *Rekeying) writesFile(stage int, host, path string) bool {
	return stage < len(r.Stages) && slices.ContainsFunc(r.Stages[stage][host], func(f bundle.File) bool { return f.Path == path })
}

func (r *Rekeying) nodes() []cluster.Node { return presentNodes(r.Config) }

// onNodes runs the same action on each of the nodes, in batches. idSuffix keeps the step IDs unique.
func (s *sequence) onNodes(nodes []cluster.Node, idSuffix string, a action.Action) {
	if a.Kind() == action.KindRestartKubelet {
		nodes = cluster.WithKubelet(nodes)
	}
	for batch := range slices.Chunk(nodes, BatchSize) {
		var all []Step
		for _, n := range batch {
			all = append(all, step(n.Host, n.Host+idSuffix, a))
		}
		s.together(all)
	}
}

func (r *Rekeying) nodesWith(role cluster.Role) []cluster.Node {
	return slices.DeleteFunc(r.nodes(), func(n cluster.Node) bool { return !hasComponent(n, role) })
}

func (r *Rekeying) restart(roles ...cluster.Role) {
	for _, role := range roles {
		r.onNodes(r.nodesWith(role), "."+string(role), action.RestartComponent{Role: role})
	}
}

// restartAPIServers restarts the API servers, each once the previous one is ready.
func (r *Rekeying) restartAPIServers(stage int) {
	servers := r.nodesWith(cluster.RoleAPIServer)
	if len(servers) < 2 && stage == 0 {
		r.Warnings = append(r.Warnings, i18n.New("warning.one-api-server",
			"There is only one API server, so requests will fail while it restarts."))
	}
	for _, n := range servers {
		r.then(n.Host, fmt.Sprint(n.Host, "-", stage+1), action.RestartComponent{Role: cluster.RoleAPIServer})
		r.then(n.Host, fmt.Sprint(n.Host, "-", stage+1), action.AwaitAPI{})
	}
}

func (r *Rekeying) restartKubeVIP() {
	for _, host := range r.KubeVIP {
		n, _ := r.Config.Node(host)
		for _, a := range kubeVIPRestart(n) {
			r.then(host, certs.ProgramKubeVIP+"."+host, a)
		}
	}
}

// finish checks that the API accepts a write, applies the edits, waits for all nodes, and returns
// the plan.
func (r *Rekeying) finish(t Task) (Plan, error) {
	r.then(r.Through, r.Through, action.AwaitAPI{Canary: r.Case})
	if len(r.Edits) > 0 {
		r.then(r.Through, "trust", action.EditObjects{Edits: r.Edits})
	}
	await := action.AwaitNodes{}
	for _, n := range cluster.WithKubelet(r.nodes()) {
		await.Nodes = append(await.Nodes, n.NodeName())
	}
	for _, n := range r.nodesWith(cluster.RoleAPIServer) {
		await.URLs = append(await.URLs, n.API)
		await.APIServers++
	}
	r.then(r.Through, r.Through, await)
	return Compose(t, r.Config, r.Case, r.steps, r.Warnings...)
}

// RotateCA returns the plan for either half of a CA rotation. API servers reload their own
// certificates and their client CAs without a restart.
func RotateCA(r Rekeying) (Plan, error) {
	r.writeFiles(0)
	if r.SecondHalf {
		withNewKubeletFiles := slices.DeleteFunc(r.nodes(), func(n cluster.Node) bool {
			return !slices.ContainsFunc(r.Stages[0][n.Host], func(f bundle.File) bool { return strings.Contains(f.Path, "kubelet") })
		})
		r.onNodes(withNewKubeletFiles, "", action.RestartKubelet{}) // their serving certificate has changed
		r.onNodes(r.nodesWith(cluster.RoleAPIServer), "", action.AwaitCertificates{})
	}
	if !r.SecondHalf && r.ChecksKubelets {
		r.restartAPIServers(0)
	}
	r.writeFiles(1)
	r.onNodes(r.nodesWith(cluster.RoleAPIServer), "-trusts", action.AwaitAPI{})
	if !r.SecondHalf {
		r.onNodes(r.nodes(), "", action.RestartKubelet{})
	}
	r.restartKubeVIP()
	r.restart(cluster.RoleControllerManager, cluster.RoleScheduler)
	if r.SecondHalf {
		r.onNodes(r.nodes(), "-trusts", action.RestartKubelet{})
	}
	return r.finish(TaskRotateCA)
}

// RotateSAKey returns the plan for either half of a service account key rotation. API servers read
// the key only at startup.
func RotateSAKey(r Rekeying) (Plan, error) {
	for stage := range r.Stages {
		r.writeFiles(stage)
		r.restartAPIServers(stage)
	}
	if !r.SecondHalf { // a restarted kubelet requests new tokens for its pods
		r.restart(cluster.RoleControllerManager)
		r.onNodes(r.nodes(), "", action.RestartKubelet{})
	}
	return r.finish(TaskRotateSAKey)
}

// NewCA returns a plan that replaces CAs on all hosts at once.
func NewCA(r Rekeying) (Plan, error) {
	bareNodes := slices.DeleteFunc(r.nodes(), func(n cluster.Node) bool { return !slices.Contains(r.HostsWithoutData, n.Host) })
	r.onNodes(bareNodes, "", action.StopKubelet{})
	r.writeFiles(0)
	if r.Restarts == RestartNone {
		return Compose(TaskNewCA, r.Config, r.Case, r.steps, append(slices.Concat(r.Warnings, kubeVIPWarnings(r.KubeVIP)), certificatesOnlyWarning())...)
	}
	var members []cluster.Member
	var stops []Step
	for _, m := range r.Config.Members {
		if h, _ := r.Config.Host(m.Host); !h.Gone {
			members, stops = append(members, m), append(stops, step(m.Host, m.Name, action.StopMember{Member: m.Name}))
		}
	}
	r.together(stops)
	for _, m := range members {
		r.then(m.Host, m.Name, action.StartMember{Member: m.Name})
	}
	if len(members) > 0 {
		m := members[0]
		r.then(m.Host, m.Name, action.AwaitQuorum{Member: m.Name, Voters: quorumOf(len(r.Config.Members))})
	}
	servers := r.nodesWith(cluster.RoleAPIServer)
	if len(servers) == 0 {
		return Compose(TaskNewCA, r.Config, r.Case, r.steps, r.Warnings...)
	}
	r.restart(cluster.Roles()...)
	r.restartKubeVIP()
	r.onNodes(r.nodes(), "", action.RestartKubelet{})
	r.Through, r.Warnings = servers[0].Host, append(r.Warnings, i18n.New("warning.ca-pods",
		"Pods that use the API must be restarted afterwards; `salvor cluster verify --canary` restarts those for networking and DNS. Without --source, run `kubeadm init phase bootstrap-token` to update cluster-info."))
	return r.finish(TaskNewCA)
}

// undoRotation returns the steps that roll back a rotation. Each stage is undone on all hosts, and
// takes effect, before the next.
func undoRotation(p Plan, effects map[StepID]Effect) []Step {
	r := Rekeying{Config: p.Config}
	for _, s := range p.Steps {
		if s.ID == stepID(action.KindRestartUnit, certs.ProgramKubeVIP+"."+s.Host) {
			r.KubeVIP = append(r.KubeVIP, s.Host)
		}
	}
	for stage := 1; stage >= 0; stage-- {
		subject := fmt.Sprint("-", stage+1)
		var back []Step
		for _, s := range p.Steps {
			if s.ID == stepID(action.KindReplaceFiles, s.Host+subject) && effects[s.ID] == EffectApplied {
				back = append(back, step(s.Host, s.Host+subject, action.Undo(s.Action)[0]))
			}
		}
		if len(back) == 0 {
			continue
		}
		r.together(back)
		if p.Task == TaskRotateSAKey {
			r.restartAPIServers(stage)
		}
		r.onNodes(r.nodes(), subject, action.RestartKubelet{})
	}
	if len(r.steps) > 0 {
		r.restartKubeVIP()
		r.restart(cluster.RoleControllerManager, cluster.RoleScheduler)
	}
	for _, s := range p.Steps {
		if s.Action.Kind() == action.KindEditObjects && effects[s.ID] == EffectApplied {
			r.then(s.Host, "trust", action.Undo(s.Action)[0])
		}
	}
	return r.steps
}
