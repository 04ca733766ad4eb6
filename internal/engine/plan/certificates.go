package plan

import (
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// TaskCertificates renews certificates.
const TaskCertificates Task = "certificates"

// RestartMode selects how components are restarted after certificates are replaced.
type RestartMode int

const (
	// RestartRolling is for a control plane that is serving. It works on one host at a time, and
	// restarts only the components that do not reload their certificates.
	RestartRolling RestartMode = iota
	// RestartAll is for a control plane that is down only because of its certificates. It restarts
	// all hosts at once, including components that may be in crash backoff.
	RestartAll
	// RestartNone is for a control plane with other problems too. A renewal cannot know what is
	// safe to start there.
	RestartNone
)

// RenewCertificates returns a plan that renews the files on all hosts at once, and then restarts the
// components that need it. seen lists the hosts that responded; the plan does not wait for others.
func RenewCertificates(cfg cluster.Config, tasks []certs.Task, seen []string, how RestartMode, caseName string) (Plan, error) {
	if len(tasks) == 0 {
		return Plan{}, i18n.Errorf("%s: %w", TaskCertificates, ErrNothingToDo)
	}
	r := renewal{cfg: cfg, name: caseName, mode: how, seen: seen}
	restart := map[string][]string{}
	var hosts []string
	for _, t := range tasks {
		r.renewFiles(t)
		if t.Unseen {
			continue
		}
		if _, known := restart[t.Host]; !known {
			hosts = append(hosts, t.Host)
		}
		restart[t.Host] = append(restart[t.Host], t.Restart...)
	}
	warnings := unreachedWarnings(cfg, seen)
	if how == RestartNone {
		return Compose(TaskCertificates, cfg, caseName, r.steps, append(warnings, i18n.New("warning.certificates-only"))...)
	}
	renewed := r.leafSteps()
	var through string
	for _, h := range hosts {
		r.restart(h, restart[h], renewed)
		if n, ok := cfg.Node(h); ok && through == "" && n.API != "" && n.Kubeconfig != "" {
			through = h
		}
	}
	after := r.leafSteps()
	for _, h := range hosts {
		r.add(h, h, action.AwaitCertificates{}, after...)
	}
	if m, voters := r.reachableMember(); m.Name != "" {
		after = []StepID{r.add(m.Host, m.Name, action.AwaitQuorum{Member: m.Name, Voters: voters}, after...)}
	}
	if through != "" {
		r.awaitNodes(through, after)
	}
	return Compose(TaskCertificates, cfg, caseName, r.steps, warnings...)
}

// renewal collects the steps of a certificate renewal.
type renewal struct {
	cfg    cluster.Config
	name   string
	mode   RestartMode
	seen   []string
	steps  []Step
	before []StepID // the last steps on the previous host of a rolling restart
}

// unreachedWarnings returns a warning for each host that did not respond and keeps its certificates.
func unreachedWarnings(cfg cluster.Config, seen []string) []i18n.Text {
	var out []i18n.Text
	for _, h := range cfg.Hosts {
		if !h.Gone && !slices.Contains(seen, h.Name) {
			out = append(out, i18n.New("warning.certificates-unseen", h.Name))
		}
	}
	return out
}

func (r *renewal) add(host, subject string, a action.Action, needs ...StepID) StepID {
	id := stepID(a.Kind(), subject)
	r.steps = append(r.steps, Step{ID: id, Host: host, Action: a, Needs: needs, Optional: true})
	return id
}

// leafSteps returns the steps that no other step depends on yet.
func (r *renewal) leafSteps() []StepID {
	var out []StepID
	for _, s := range r.steps {
		if !slices.ContainsFunc(r.steps, func(x Step) bool { return slices.Contains(x.Needs, s.ID) }) {
			out = append(out, s.ID)
		}
	}
	return out
}

func (r *renewal) stateDir(host string) string {
	h, _ := r.cfg.Host(host)
	return h.StatePath()
}

// renewFiles renews the certificates of one host. If another host has to sign them, they are issued
// there and copied.
func (r *renewal) renewFiles(t certs.Task) {
	if len(t.Files) == 0 {
		return // its components only need a restart
	}
	subject, caseDir := t.Host, filepath.Join(r.stateDir(t.Host), "cases", r.name)
	a := action.RenewCertificates{Files: t.Files, Made: filepath.Join(caseDir, "certificates"),
		Aside: filepath.Join(r.stateDir(t.Host), "replaced", r.name)}
	if t.From == "" {
		r.add(t.Host, subject, a)
		return
	}
	subject += "-from-" + t.From
	a.Made += "-from-" + t.From
	a.Issued = filepath.Join(caseDir, "issued-by-"+t.From)
	made := filepath.Join(r.stateDir(t.From), "cases", r.name, "issued-for-"+t.Host)
	issued := r.add(t.From, subject, action.IssueCertificates{For: t.Host, Files: t.Files, To: made})
	if t.Unseen {
		return
	}
	copied := r.add(t.Host, subject, action.CopyFiles{FromHost: t.From, From: made, To: a.Issued, Folder: true}, issued)
	r.add(t.Host, subject, a, copied)
}

// restart restarts the components of one host in dependency order.
func (r *renewal) restart(host string, components []string, renewed []StepID) {
	needs := renewed
	if r.mode == RestartRolling && len(r.before) > 0 {
		needs = r.before
	}
	n, isNode := r.cfg.Node(host)
	restarted := false
	for _, m := range r.cfg.Members {
		if m.Host == host && slices.Contains(components, "etcd") {
			stop := r.add(host, m.Name, action.StopMember{Member: m.Name}, needs...)
			needs, restarted = []StepID{r.add(host, m.Name, action.StartMember{Member: m.Name}, stop)}, true
		}
	}
	kubelet := needs
	for _, role := range cluster.Roles() {
		needsNoRestart := r.mode == RestartRolling && !slices.Contains(components, string(role))
		if !isNode || n.Component(role) == (cluster.Component{}) || needsNoRestart {
			continue
		}
		needs, restarted = []StepID{r.add(host, string(role)+"."+host, action.RestartComponent{Role: role}, needs...)}, true
		if role == cluster.RoleAPIServer {
			kubelet = needs // the kubelet waits for the API itself, so an early restart makes the node Ready sooner
		}
		if role == cluster.RoleAPIServer && n.API != "" && n.Kubeconfig != "" {
			needs = []StepID{r.add(host, host, action.AwaitAPI{}, needs...)}
		}
	}
	if isNode && r.mode == RestartAll {
		r.add(host, host, action.RestartKubelet{}, kubelet...)
	} else if isNode && slices.Contains(components, "kubelet") {
		needs, restarted = []StepID{r.add(host, host, action.RestartKubelet{}, needs...)}, true
	}
	if restarted {
		r.before = needs
	}
}

// reachableMember returns a member whose host responded, and the quorum size.
func (r *renewal) reachableMember() (cluster.Member, int) {
	for _, m := range r.cfg.Members {
		if slices.Contains(r.seen, m.Host) {
			return m, len(r.cfg.Members)/2 + 1
		}
	}
	return cluster.Member{}, 0
}

// awaitNodes waits until the nodes on all hosts that responded are Ready again.
func (r *renewal) awaitNodes(through string, needs []StepID) {
	a := action.AwaitNodes{}
	for _, n := range r.cfg.Kubernetes.Nodes {
		if !slices.Contains(r.seen, n.Host) {
			continue
		}
		a.Nodes = append(a.Nodes, n.NodeName())
		if n.API != "" {
			a.URLs = append(a.URLs, n.API)
		}
	}
	a.APIServers = len(a.URLs)
	r.add(through, through, a, needs...)
}
