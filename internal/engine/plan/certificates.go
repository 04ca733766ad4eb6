package plan

import (
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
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
func RenewCertificates(cfg cluster.Config, tasks []certs.Task, seen []string, mode RestartMode, caseName string) (Plan, error) {
	if len(tasks) == 0 {
		return Plan{}, i18n.Errorf("%s: %w", TaskCertificates, ErrNothingToDo)
	}
	r := renewal{cfg: cfg, caseName: caseName, mode: mode, reachedHosts: seen}
	componentsByHost := map[string][]string{}
	var hosts []string
	for _, t := range tasks {
		r.renewFiles(t)
		if t.Unreachable {
			continue
		}
		if _, known := componentsByHost[t.Host]; !known {
			hosts = append(hosts, t.Host)
		}
		componentsByHost[t.Host] = append(componentsByHost[t.Host], t.Restart...)
	}
	withKubeVIP := slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { return !slices.Contains(componentsByHost[h], certs.ProgramKubeVIP) })
	warnings := unreachedWarnings(cfg, seen)
	if mode == RestartNone {
		return Compose(TaskCertificates, cfg, caseName, r.steps, append(slices.Concat(warnings, kubeVIPWarnings(withKubeVIP)), certificatesOnlyWarning())...)
	}
	renewed := r.leafSteps()
	var apiHost string
	for _, h := range hosts {
		r.restart(h, componentsByHost[h], renewed)
		if n, ok := cfg.Node(h); ok && apiHost == "" && n.HasAPIAccess() {
			apiHost = h
		}
	}
	after := r.leafSteps()
	for _, h := range withKubeVIP {
		n, _ := cfg.Node(h)
		for _, a := range kubeVIPRestart(n) {
			after = []StepID{r.add(h, certs.ProgramKubeVIP+"."+h, a, after...)}
		}
	}
	for _, h := range hosts {
		r.add(h, h, action.AwaitCertificates{}, after...)
	}
	if m, voters := r.reachableMember(); m.Name != "" {
		after = []StepID{r.add(m.Host, m.Name, action.AwaitQuorum{Member: m.Name, Voters: voters}, after...)}
	}
	if apiHost != "" {
		r.awaitNodes(apiHost, after)
	}
	return Compose(TaskCertificates, cfg, caseName, r.steps, warnings...)
}

type renewal struct {
	cfg               cluster.Config
	caseName          string
	mode              RestartMode
	reachedHosts      []string
	steps             []Step
	previousHostSteps []StepID // the last steps of the previous host of a rolling restart
}

// unreachedWarnings returns a warning for each host that did not respond and keeps its certificates.
func unreachedWarnings(cfg cluster.Config, seen []string) []i18n.Text {
	var out []i18n.Text
	for _, h := range cfg.Hosts {
		if !h.Gone && !slices.Contains(seen, h.Name) {
			out = append(out, i18n.New("warning.certificates-unseen",
				"%s is unreachable, so its certificates are not renewed. Run `salvor cluster certs renew` again when it is back.", h.Name))
		}
	}
	return out
}

// add appends an optional step, so that a failure on one host does not stop the others.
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
	subject, caseDir := t.Host, filepath.Join(r.stateDir(t.Host), "cases", r.caseName)
	a := action.RenewCertificates{Files: t.Files, StagingDir: filepath.Join(caseDir, "certificates"),
		Aside: filepath.Join(r.stateDir(t.Host), "replaced", r.caseName)}
	if t.From == "" {
		r.add(t.Host, subject, a)
		return
	}
	subject += "-from-" + t.From
	a.StagingDir += "-from-" + t.From
	a.Issued = filepath.Join(caseDir, "issued-by-"+t.From)
	issuedDir := filepath.Join(r.stateDir(t.From), "cases", r.caseName, "issued-for-"+t.Host)
	issued := r.add(t.From, subject, action.IssueCertificates{For: t.Host, Files: t.Files, To: issuedDir})
	if t.Unreachable {
		return
	}
	copied := r.add(t.Host, subject, action.CopyFiles{FromHost: t.From, From: issuedDir, To: a.Issued, Folder: true}, issued)
	r.add(t.Host, subject, a, copied)
}

// restart restarts the named components of one host in dependency order, after the steps in renewed.
// Unless the restart is rolling, it restarts every Kubernetes component there, named or not.
func (r *renewal) restart(host string, components []string, renewed []StepID) {
	needs := renewed
	if r.mode == RestartRolling && len(r.previousHostSteps) > 0 {
		needs = r.previousHostSteps
	}
	n, isNode := r.cfg.Node(host)
	restarted := false
	for _, m := range r.cfg.Members {
		if m.Host == host && slices.Contains(components, "etcd") {
			stop := r.add(host, m.Name, action.StopMember{Member: m.Name}, needs...)
			needs = []StepID{r.add(host, m.Name, action.StartMember{Member: m.Name}, stop)}
			restarted = true
		}
	}
	kubeletNeeds := needs
	for _, role := range cluster.Roles() {
		needsNoRestart := r.mode == RestartRolling && !slices.Contains(components, string(role))
		if !isNode || !hasComponent(n, role) || needsNoRestart {
			continue
		}
		needs, restarted = []StepID{r.add(host, string(role)+"."+host, action.RestartComponent{Role: role}, needs...)}, true
		if role == cluster.RoleAPIServer {
			kubeletNeeds = needs // the kubelet waits for the API itself, so an early restart makes the node Ready sooner
		}
		if role == cluster.RoleAPIServer && n.HasAPIAccess() {
			needs = []StepID{r.add(host, host, action.AwaitAPI{}, needs...)}
		}
	}
	if n.HasKubelet() && r.mode == RestartAll {
		r.add(host, host, action.RestartKubelet{}, kubeletNeeds...)
	} else if n.HasKubelet() && slices.Contains(components, "kubelet") {
		needs, restarted = []StepID{r.add(host, host, action.RestartKubelet{}, needs...)}, true
	}
	if restarted {
		r.previousHostSteps = needs
	}
}

// reachableMember returns a member whose host responded, and the quorum size.
func (r *renewal) reachableMember() (cluster.Member, int) {
	for _, m := range r.cfg.Members {
		if slices.Contains(r.reachedHosts, m.Host) {
			return m, quorumOf(len(r.cfg.Members))
		}
	}
	return cluster.Member{}, 0
}

// awaitNodes waits until the nodes on all hosts that responded are Ready again.
func (r *renewal) awaitNodes(through string, needs []StepID) {
	a := action.AwaitNodes{}
	for _, n := range r.cfg.Kubernetes.Nodes {
		if !slices.Contains(r.reachedHosts, n.Host) {
			continue
		}
		if n.HasKubelet() {
			a.Nodes = append(a.Nodes, n.NodeName())
		}
		if n.API != "" {
			a.URLs = append(a.URLs, n.API)
		}
	}
	a.APIServers = len(a.URLs)
	r.add(through, through, a, needs...)
}

func certificatesOnlyWarning() i18n.Text {
	return i18n.New("warning.certificates-only",
		"Nothing will be restarted, because the certificates are not the only problem. Run `salvor recover` next.")
}
