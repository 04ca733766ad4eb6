package quarantine

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/rotate"
)

// Present is what is known of today, against which old data is held.
type Present struct {
	Case string    `json:"case"`
	Now  time.Time `json:"now"`
	// Running are the pods that run, by node; a node that was not asked has no entry.
	Running map[string][]cluster.RunningPod `json:"running"`
	// Silent are nodes of the data that nobody has heard.
	Silent []string `json:"silent,omitempty"`
	// Fenced are the nodes of a control plane whose standby takes over.
	Fenced []string `json:"fenced,omitempty"`
	// CA is the one that the control planes have, PEM.
	CA []byte `json:"ca,omitempty"`
	// Free wants nothing held.
	Free bool `json:"free,omitempty"`
}

// Proposal is a quarantine for one cluster's data.
type Proposal struct {
	Edits []edit.Edit `json:"edits,omitempty"`
	// Holds tells that they do more than fit the data to today's control plane.
	Holds bool `json:"holds,omitempty"`
	// Incomplete reports that some objects could not be read or edited. Warnings lists them.
	Incomplete bool `json:"incomplete,omitempty"`
	// Restart are pods that know the API by a CA that is gone, by node.
	Restart map[string][]string `json:"restart,omitempty"`
	// Policies are the waves that have one.
	Policies []Wave `json:"policies,omitempty"`
	// Excused are pods that need not be ready while they are held.
	Excused  []string    `json:"excused,omitempty"`
	Warnings []i18n.Text `json:"warnings,omitempty"`
}

type proposer struct {
	Proposal
	Present
	in     *inventory.Inventory
	marked map[edit.Ref]bool
	// runs are the uids of pods that run.
	runs map[string]bool
}

// Propose decides on the quarantine of restored data.
func Propose(in *inventory.Inventory, today Present) Proposal {
	p := &proposer{Present: today, in: in, marked: map[edit.Ref]bool{}, runs: map[string]bool{}}
	for _, m := range in.Marked { // by an earlier quarantine, whose way back stays
		p.marked[m.Ref] = true
	}
	for _, pods := range today.Running {
		for _, r := range pods {
			p.runs[r.UID] = true
		}
	}
	p.leases()
	p.stranded()
	if p.trust(); today.Free {
		return p.Proposal
	}
	held, fitted := accounts(in), len(p.Edits)
	p.policies(held)
	p.webhooks(p.bindings(held))
	p.volumes()
	p.pods(held)
	p.nodes()
	p.Holds = len(p.Edits) > fitted
	for _, resource := range slices.Sorted(maps.Keys(in.Unread)) {
		if resource != "secrets" && resource != "configmaps" {
			p.Incomplete = true
			p.warn("quarantine.unread", in.Unread[resource], resource)
		}
	}
	return p.Proposal
}

func (p *proposer) warn(key string, args ...any) {
	p.Warnings = append(p.Warnings, i18n.New(key, args...))
}

// change edits an object and notes the way back in it.
func (p *proposer) change(w Wave, r edit.Ref, why i18n.Text, fields ...edit.Field) {
	if p.marked[r] || len(fields) == 0 {
		return
	}
	p.marked[r] = true
	back, _ := json.Marshal(edit.Back(fields)) // they are plain data
	p.Edits = append(p.Edits, edit.Edit{Op: edit.Change, Object: r, Why: why, Fields: append(fields, marks(w, string(back), p.Now.UTC().Format(time.RFC3339))...)})
}

func marks(w Wave, back, since string) []edit.Field {
	return []edit.Field{edit.Set(nil, w, "metadata", "labels", inventory.Mark), edit.Set(nil, back, "metadata", "annotations", noteBack),
		edit.Set(nil, since, "metadata", "annotations", kube.QuarantineSince)}
}

// HasPolicies tells a cluster that enforces admission policies (1.30), and that reads one
// which is not encrypted.
func HasPolicies(in *inventory.Inventory) bool {
	known := slices.ContainsFunc(in.Bindings, func(b inventory.Binding) bool {
		return b.Name == controllerRole+"validatingadmissionpolicy-status-controller"
	})
	return known && (in.Minor() == 0 || in.Minor() >= 30) && in.Unread["flowschemas"]+in.Unread["validatingadmissionpolicies"] == 0
}

func (p *proposer) policies(held map[Wave][]string) {
	if !HasPolicies(p.in) {
		p.warn("quarantine.no-policies")
		return
	}
	b := barrier{caseName: p.Case, now: p.Now, old: p.Now}
	for _, m := range p.in.All {
		if m.Created.After(b.old) {
			b.old = m.Created
		}
	}
	for _, j := range p.in.Jobs {
		b.jobs = append(b.jobs, j.UID)
	}
	for _, v := range p.in.Volumes {
		b.volumes = append(b.volumes, v.Name)
	}
	for _, b.wave = range Waves() {
		b.accounts = held[b.wave]
		if edits := b.edits(); b.wave != Evictions && len(edits) > 0 {
			p.Edits, p.Policies = append(p.Edits, edits...), append(p.Policies, b.wave)
		}
	}
}

// bindings take the roles from those whom a policy does not stop, or not surely enough. It
// gives their accounts.
func (p *proposer) bindings(held map[Wave][]string) map[string]Wave {
	policies, waves := len(p.Policies) > 0, map[string]Wave{}
	for _, w := range Waves() {
		for _, c := range w.unbound(policies) {
			waves["kube-system/"+c] = w
		}
		for _, a := range held[w] {
			if outside(a) || !policies && w != Storage { // a driver has to mount what pods have
				waves[a] = w
			}
		}
	}
	for _, b := range p.in.Bindings {
		var rest []inventory.Subject
		var wave Wave
		for _, s := range b.Subjects {
			if w := waves[b.Account(s)]; w == "" {
				rest = append(rest, s)
			} else if slices.Index(Waves(), w) > slices.Index(Waves(), wave) {
				wave = w
			}
		}
		if wave == "" {
			continue
		}
		fields := []edit.Field{edit.Set(b.Subjects, rest, "subjects")}
		if was, has := b.Annotations[inventory.AutoUpdate]; has {
			fields = append(fields, edit.Set(was, "false", "metadata", "annotations", inventory.AutoUpdate))
		}
		p.change(wave, b.Ref, i18n.New("edit.unbinds"), fields...)
	}
	return waves
}

// webhooks lets those fail open whose backend is not seen to run, or may end without its
// roles. One that answers after all is obeyed.
func (p *proposer) webhooks(unbound map[string]Wave) {
	ends := map[string]bool{}
	for _, pod := range p.in.Pods {
		ends[pod.UID] = unbound[pod.Account] != ""
	}
	lives := func(uid string) bool { return uid == "" || p.runs[uid] && !ends[uid] }
	for _, w := range p.in.Webhooks {
		var fields []edit.Field
		for _, h := range w.Hooks {
			if at := "name=" + h.Name; h.Closed && h.Service != "" && !slices.ContainsFunc(p.in.Backends[h.Service], lives) {
				fields = append(fields, edit.Set("Fail", "Ignore", "webhooks", at, "failurePolicy"), edit.Set(h.Timeout, 2, "webhooks", at, "timeoutSeconds"))
			}
		}
		p.change(Webhooks, w.Ref, i18n.New("edit.webhook"), fields...)
	}
}

func (p *proposer) volumes() {
	for _, m := range p.in.All {
		if m.Deleting && (m.Resource == "volumeattachments" || m.Resource == "volumesnapshotcontents") {
			p.warn("quarantine.in-flight", m)
		}
	}
	abandoned := p.in.Abandoned()
	for _, v := range p.in.Volumes {
		if abandoned[v.Name] && v.Reclaim != "Retain" {
			p.change(Storage, v.Ref, i18n.New("edit.retain"), edit.Set(v.Reclaim, "Retain", "spec", "persistentVolumeReclaimPolicy"))
		}
	}
}

// nodes cordons those that may be gone: they look Ready for a minute, and what is
// scheduled there is not evicted.
func (p *proposer) nodes() {
	unasked := 0
	for _, n := range p.in.Nodes {
		if _, asked := p.Running[n.Name]; !asked && !slices.Contains(p.Silent, n.Name) {
			unasked++
		}
		if slices.Contains(p.Silent, n.Name) && !n.Cordoned {
			p.change(Cleanup, n.Ref, i18n.New("edit.cordon"), edit.Set(nil, true, "spec", "unschedulable"))
		}
	}
	if unasked > 0 {
		p.warn("quarantine.unasked", unasked)
	}
	for _, name := range slices.Sorted(maps.Keys(p.Running)) {
		if _, known := p.in.Node(name); !known {
			p.warn("quarantine.new-node", name)
		}
	}
}

// leases go whose holders were stopped for the restore: their successors would wait for them.
func (p *proposer) leases() {
	for _, address := range p.in.APIServers {
		p.Edits = append(p.Edits, edit.Edit{Op: edit.Park, Object: edit.Ref{Resource: "masterleases", Name: address}, Why: i18n.New("edit.lease")})
	}
	for _, l := range p.in.Leases {
		if l.Namespace == "kube-system" && cluster.IsComponent(l.Name) {
			p.Edits = append(p.Edits, edit.Edit{Op: edit.Park, Object: l.Ref, Why: i18n.New("edit.lease")})
		}
	}
}

// trust fits data to control planes that have got another CA since. An account with a role
// tells a pod that talks to the API.
func (p *proposer) trust() {
	old := rotate.Outdated(p.in, p.CA)
	if len(old) == 0 {
		return
	}
	p.Edits, p.Restart = append(p.Edits, rotate.Edits(p.in, old, p.CA, true)...), map[string][]string{}
	bound := map[string]bool{}
	for _, b := range p.in.Bindings {
		for _, s := range b.Subjects {
			bound[b.Account(s)] = true
		}
	}
	for _, pod := range p.in.Pods {
		if bound[pod.Account] && p.runs[pod.UID] && !pod.Once {
			p.Restart[pod.Node] = append(p.Restart[pod.Node], pod.ID())
		}
	}
}
