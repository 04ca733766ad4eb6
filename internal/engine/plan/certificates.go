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

// Restarts say how a renewal starts programs anew.
type Restarts int

const (
	// OneByOne is for a control plane that serves: one machine after the other, and only
	// what does not take its new files by itself.
	OneByOne Restarts = iota
	// Together is for one that does not serve and lacks nothing but certificates: all at
	// once, and with them what may be waiting after crashes.
	Together
	// None is for one with other trouble as well: what may start is not for a renewal to say.
	None
)

// RenewCertificates makes the plan of a renewal: all files on all machines at once, then
// the programs that need a restart.
//
// Machines that were not seen are not waited for.
func RenewCertificates(cfg cluster.Config, tasks []certs.Task, seen []string, how Restarts, caseName string) (Plan, error) {
	if len(tasks) == 0 {
		return Plan{}, i18n.Errorf("%s: %w", TaskCertificates, ErrNothingToDo)
	}
	r := renewal{cfg: cfg, name: caseName, how: how, seen: seen}
	restart := map[string][]string{}
	var hosts []string
	for _, t := range tasks {
		r.files(t)
		if t.Unseen {
			continue
		}
		if _, known := restart[t.Host]; !known {
			hosts = append(hosts, t.Host)
		}
		restart[t.Host] = append(restart[t.Host], t.Restart...)
	}
	warnings := unreached(cfg, seen)
	if how == None {
		return Compose(TaskCertificates, cfg, caseName, r.steps, append(warnings, i18n.New("warning.certificates-only"))...)
	}
	renewed := r.last()
	var through string
	for _, h := range hosts {
		r.restart(h, restart[h], renewed)
		if n, ok := cfg.Node(h); ok && through == "" && n.API != "" && n.Kubeconfig != "" {
			through = h
		}
	}
	after := r.last()
	for _, h := range hosts {
		r.add(h, h, action.AwaitCertificates{}, after...)
	}
	if m, voters := r.member(); m.Name != "" {
		after = []StepID{r.add(m.Host, m.Name, action.AwaitQuorum{Member: m.Name, Voters: voters}, after...)}
	}
	if through != "" {
		r.nodes(through, after)
	}
	return Compose(TaskCertificates, cfg, caseName, r.steps, warnings...)
}

type renewal struct {
	cfg    cluster.Config
	name   string
	how    Restarts
	seen   []string
	steps  []Step
	before []StepID // the last step of each machine that was worked on before, in a row
}

// unreached names the machines whose certificates stay as they are.
func unreached(cfg cluster.Config, seen []string) []i18n.Text {
	var out []i18n.Text
	for _, h := range cfg.Hosts {
		if !h.Gone && !slices.Contains(seen, h.Name) {
			out = append(out, i18n.New("warning.certificates-unseen", h.Name))
		}
	}
	return out
}

func (r *renewal) add(host, subject string, a action.Action, needs ...StepID) StepID {
	id := StepID(string(a.Kind()) + "@" + subject)
	r.steps = append(r.steps, Step{ID: id, Host: host, Action: a, Needs: needs, Spare: true})
	return id
}

// last are the steps that nothing waits for yet.
func (r *renewal) last() []StepID {
	var out []StepID
	for _, s := range r.steps {
		if !slices.ContainsFunc(r.steps, func(x Step) bool { return slices.Contains(x.Needs, s.ID) }) {
			out = append(out, s.ID)
		}
	}
	return out
}

func (r *renewal) state(host string) string {
	h, _ := r.cfg.Host(host)
	return h.State()
}

// files are renewed in a machine's own folders; where another machine signs, they come
// from there.
func (r *renewal) files(t certs.Task) {
	if len(t.Files) == 0 {
		return // its programs only need a restart
	}
	subject, folder := t.Host, filepath.Join(r.state(t.Host), "cases", r.name)
	a := action.RenewCertificates{Files: t.Files, Made: filepath.Join(folder, "certificates"),
		Aside: filepath.Join(r.state(t.Host), "replaced", r.name)}
	if t.From == "" {
		r.add(t.Host, subject, a)
		return
	}
	subject += "-from-" + t.From
	a.Made += "-from-" + t.From
	a.Issued = filepath.Join(folder, "issued-by-"+t.From)
	made := filepath.Join(r.state(t.From), "cases", r.name, "issued-for-"+t.Host)
	issued := r.add(t.From, subject, action.IssueCertificates{For: t.Host, Files: t.Files, To: made})
	if t.Unseen {
		return
	}
	copied := r.add(t.Host, subject, action.CopyFiles{FromHost: t.From, From: made, To: a.Issued, Folder: true}, issued)
	r.add(t.Host, subject, a, copied)
}

// restart starts the programs of one machine anew, in the order in which they build on
// each other.
func (r *renewal) restart(host string, programs []string, renewed []StepID) {
	needs := renewed
	if r.how == OneByOne && len(r.before) > 0 {
		needs = r.before
	}
	n, isNode := r.cfg.Node(host)
	did := false
	for _, m := range r.cfg.Members {
		if m.Host == host && slices.Contains(programs, "etcd") {
			stop := r.add(host, m.Name, action.StopMember{Member: m.Name}, needs...)
			needs, did = []StepID{r.add(host, m.Name, action.StartMember{Member: m.Name}, stop)}, true
		}
	}
	kubelet := needs
	for _, role := range cluster.Roles() {
		if !isNode || n.Component(role) == (cluster.Component{}) || r.how == OneByOne && !slices.Contains(programs, string(role)) {
			continue
		}
		needs, did = []StepID{r.add(host, string(role)+"."+host, action.RestartComponent{Role: role}, needs...)}, true
		if role == cluster.RoleAPIServer {
			kubelet = needs // it waits for an API by itself, and its node is Ready the sooner
		}
		if role == cluster.RoleAPIServer && n.API != "" && n.Kubeconfig != "" {
			needs = []StepID{r.add(host, host, action.AwaitAPI{}, needs...)}
		}
	}
	if isNode && r.how == Together {
		r.add(host, host, action.RestartKubelet{}, kubelet...)
	} else if isNode && slices.Contains(programs, "kubelet") {
		needs, did = []StepID{r.add(host, host, action.RestartKubelet{}, needs...)}, true
	}
	if did {
		r.before = needs
	}
}

// member is one of etcd's that was seen, with how many voters make a quorum.
func (r *renewal) member() (cluster.Member, int) {
	for _, m := range r.cfg.Members {
		if slices.Contains(r.seen, m.Host) {
			return m, len(r.cfg.Members)/2 + 1
		}
	}
	return cluster.Member{}, 0
}

// nodes waits until all nodes whose machines are known are Ready again.
func (r *renewal) nodes(through string, needs []StepID) {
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
