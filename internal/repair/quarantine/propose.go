package quarantine

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/rotate"
)

// Present is the current state of the cluster, which the restored data is compared with.
type Present struct {
	Case string    `json:"case"`
	Now  time.Time `json:"now"`
	// Running are the running pods, by node. A node that was not queried has no entry.
	Running map[string][]cluster.RunningPod `json:"running"`
	// Silent are the nodes in the restored data that are unreachable.
	Silent []string `json:"silent,omitempty"`
	// Embedded are the reachable nodes whose kubelet is part of the server, and so starts with etcd.
	Embedded []string `json:"embedded,omitempty"`
	// Fenced are the control plane nodes of a primary whose standby is taking over.
	Fenced []string `json:"fenced,omitempty"`
	// CA is the control plane's current CA, in PEM.
	CA []byte `json:"ca,omitempty"`
	// Bindings add the ClusterRoleBindings on which the control plane's current certificates depend.
	Bindings []edit.Edit `json:"bindings,omitempty"`
	// NoQuarantine disables the quarantine. The data is only adapted to the current control plane.
	NoQuarantine bool `json:"free,omitempty"`
}

// Proposal is the quarantine for one cluster's restored data.
type Proposal struct {
	Edits []edit.Edit `json:"edits,omitempty"`
	// Prefix is the API server's --etcd-prefix, if that is not the default.
	Prefix kube.Prefix `json:"prefix,omitempty"`
	// Obstacle says why the controllers cannot be suspended. It is zero if they can, or need not be.
	Obstacle i18n.Text `json:"obstacle,omitzero"`
	// Holds is true if the edits suspend anything, beyond adapting the data to the control plane.
	Holds bool `json:"holds,omitempty"`
	// Incomplete reports that some objects could not be read or edited. Warnings lists them.
	Incomplete bool `json:"incomplete,omitempty"`
	// Restart are the pods that trust a replaced CA and need a restart, by node.
	Restart map[string][]string `json:"restart,omitempty"`
	// Policies are the waves that have an admission policy.
	Policies []Wave `json:"policies,omitempty"`
	// Excused are the pods that need not be ready during the quarantine.
	Excused  []string    `json:"excused,omitempty"`
	Warnings []i18n.Text `json:"warnings,omitempty"`
}

type proposer struct {
	Proposal
	Present
	in          *inventory.Inventory
	marked      map[edit.Ref]bool
	runningUIDs map[string]bool
}

// Propose plans the quarantine of restored data.
func Propose(in *inventory.Inventory, present Present) Proposal {
	p := &proposer{Present: present, in: in, marked: map[edit.Ref]bool{}, runningUIDs: map[string]bool{}}
	for _, m := range in.Marked { // keep the undo information of an earlier quarantine
		p.marked[m.Ref] = true
	}
	for _, pods := range present.Running {
		for _, r := range pods {
			p.runningUIDs[r.UID] = true
		}
	}
	p.removeLeases()
	p.removeStrandedPods()
	p.updateCA()
	p.addBindings()
	if present.NoQuarantine {
		return p.Proposal
	}
	held, adaptingEdits := accountsByWave(in), len(p.Edits)
	p.addPolicies(held)
	p.bypassWebhooks(p.removeBindings(held))
	p.retainAbandonedVolumes()
	p.gatePods(held)
	p.cordonUnreachableNodes()
	p.warnOfEmbeddedControllers()
	p.Holds = len(p.Edits) > adaptingEdits
	for _, resource := range slices.Sorted(maps.Keys(in.Unread)) {
		if resource != "secrets" && resource != "configmaps" {
			p.Incomplete = true
			p.warn("quarantine.unread", "%d %s are encrypted or damaged, so the quarantine does not cover them.", in.Unread[resource], resource)
		}
	}
	if needed := slices.DeleteFunc(neededResources(), func(r string) bool { return !in.Encrypted[r] }); len(needed) > 0 {
		p.Obstacle = i18n.Textf("the quarantine cannot edit encrypted objects (%s)", strings.Join(needed, ", "))
	}
	return p.Proposal
}

// neededResources returns the resources that a quarantine edits, or that show what it must suspend.
func neededResources() []string {
	return []string{"pods", "nodes", "jobs", "persistentvolumes", "persistentvolumeclaims", "endpointslices", "roles", "rolebindings", "clusterroles", "clusterrolebindings",
		"mutatingwebhookconfigurations", "validatingwebhookconfigurations", "validatingadmissionpolicies", "flowschemas", "kustomizations", "helmreleases"}
}

// addBindings adds the bindings that the data lacks because it is from before an upgrade. If data of 1.29 or
// later lacks that of admin.conf, it may have been deleted to revoke a leaked one.
func (p *proposer) addBindings() {
	for _, e := range p.Bindings {
		exists := slices.ContainsFunc(p.in.Bindings, func(b inventory.Binding) bool { return b.Ref == e.Object })
		mayBeRevoked := e.Object.Name == cluster.KubeadmAdmins && (p.in.Minor() == 0 || p.in.Minor() >= 29)
		if !exists && !mayBeRevoked && p.in.Unread[e.Object.Resource] == 0 {
			p.Edits = append(p.Edits, e)
			p.Warnings = append(p.Warnings, i18n.Textf("The ClusterRoleBinding %s is added to this data, because the current certificates need it.", e.Object.Name))
		}
	}
}

func (p *proposer) warn(id, format string, args ...any) {
	p.Warnings = append(p.Warnings, i18n.New(id, format, args...))
}

// change edits an object, and records in an annotation how to undo the edit.
func (p *proposer) change(w Wave, r edit.Ref, why i18n.Text, fields ...edit.Field) {
	if p.marked[r] || len(fields) == 0 {
		return
	}
	p.marked[r] = true
	undoJSON, _ := json.Marshal(edit.ReverseFields(fields)) // cannot fail: the fields are plain data
	p.Edits = append(p.Edits, edit.Edit{Op: edit.Change, Object: r, Why: why, Fields: append(fields, marks(w, string(undoJSON), p.Now.UTC().Format(time.RFC3339))...)})
}

// marks returns the label and the annotations of an object in quarantine. undoJSON reverses its edit.
func marks(w Wave, undoJSON, since string) []edit.Field {
	return []edit.Field{edit.Set(nil, w, "metadata", "labels", inventory.QuarantineLabel), edit.Set(nil, undoJSON, "metadata", "annotations", annotationUndo),
		edit.Set(nil, since, "metadata", "annotations", kube.QuarantineSince)}
}

// HasPolicies reports whether a cluster enforces ValidatingAdmissionPolicies (Kubernetes 1.30 and
// later) and can read one that is stored unencrypted.
func HasPolicies(in *inventory.Inventory) bool {
	known := slices.ContainsFunc(in.Bindings, func(b inventory.Binding) bool {
		return b.Name == controllerRole+"validatingadmissionpolicy-status-controller"
	})
	return known && (in.Minor() == 0 || in.Minor() >= 30) && in.Unread["flowschemas"]+in.Unread["validatingadmissionpolicies"] == 0
}

// addPolicies adds an admission policy for each wave that suspends controllers or accounts.
func (p *proposer) addPolicies(held map[Wave][]string) {
	if !HasPolicies(p.in) {
		p.warn("quarantine.no-policies",
			"Admission policies cannot be added to this data, because it predates Kubernetes 1.30 or is encrypted. Controllers and operators lose their roles instead; controllers that share one identity are NOT suspended.")
		p.Warnings = append(p.Warnings, i18n.Textf("Without admission policies, storage drivers and evictions from failed nodes are NOT suspended. New Jobs and volumes wait until their waves are lifted."))
		return
	}
	policy := admissionPolicy{caseName: p.Case, now: p.Now, restoredUntil: p.Now}
	for _, m := range p.in.All {
		if m.Created.After(policy.restoredUntil) {
			policy.restoredUntil = m.Created
		}
	}
	for _, j := range p.in.Jobs {
		policy.jobs = append(policy.jobs, j.UID)
	}
	for _, v := range p.in.Volumes {
		policy.volumes = append(policy.volumes, v.Name)
	}
	for _, wave := range Waves() {
		policy.wave, policy.accounts = wave, held[wave]
		policy.helm = wave == GitOps && p.hasHelmCharts()
		if edits := policy.edits(); policy.wave != Evictions && len(edits) > 0 {
			p.Edits, p.Policies = append(p.Edits, edits...), append(p.Policies, policy.wave)
		}
	}
}

// removeBindings removes the role bindings of the accounts that a policy does not reliably stop. It
// returns the wave of each such account.
func (p *proposer) removeBindings(held map[Wave][]string) map[string]Wave {
	policies, waves := len(p.Policies) > 0, map[string]Wave{}
	impersonates := impersonatingControllers(p.in)
	for _, w := range Waves() {
		for _, c := range w.controllersToUnbind(policies) {
			waves["kube-system/"+c] = w
		}
		for _, a := range held[w] {
			stoppedByPolicy := policies && !impersonates[a]
			if actsOutsideCluster(a) || !stoppedByPolicy && w != Storage { // storage drivers must still mount existing volumes
				waves[a] = w
			}
		}
	}
	for _, b := range p.in.Bindings {
		var remaining []inventory.Subject
		var wave Wave
		for _, s := range b.Subjects {
			if w := waves[b.Account(s)]; w == "" {
				remaining = append(remaining, s)
			} else if slices.Index(Waves(), w) > slices.Index(Waves(), wave) { // the binding is restored with the last of its waves
				wave = w
			}
		}
		if wave == "" {
			continue
		}
		fields := []edit.Field{edit.Set(b.Subjects, remaining, "subjects")}
		if was, has := b.Annotations[inventory.AutoUpdate]; has {
			fields = append(fields, edit.Set(was, "false", "metadata", "annotations", inventory.AutoUpdate))
		}
		p.change(wave, b.Ref, i18n.New("edit.unbinds",
			"Revokes the permissions of controllers that delete objects or act outside the cluster."), fields...)
	}
	return waves
}

// bypassWebhooks makes a webhook fail open if its backend is not known to be running, or may exit because
// it lost its roles. If the webhook does respond, its decision still applies.
func (p *proposer) bypassWebhooks(unbound map[string]Wave) {
	mayExit := map[string]bool{}
	for _, pod := range p.in.Pods {
		mayExit[pod.UID] = unbound[pod.Account] != ""
	}
	staysUp := func(uid string) bool { return uid == "" || p.runningUIDs[uid] && !mayExit[uid] }
	for _, w := range p.in.Webhooks {
		var fields []edit.Field
		for _, h := range w.Hooks {
			if at := "name=" + h.Name; h.FailsClosed && h.Service != "" && !slices.ContainsFunc(p.in.Backends[h.Service], staysUp) {
				fields = append(fields, edit.Set("Fail", "Ignore", "webhooks", at, "failurePolicy"), edit.Set(h.Timeout, 2, "webhooks", at, "timeoutSeconds"))
			}
		}
		p.change(Webhooks, w.Ref, whyEditWebhook(), fields...)
	}
}

// retainAbandonedVolumes keeps the disks of volumes that lost their PVC, and warns of deletions in progress.
func (p *proposer) retainAbandonedVolumes() {
	for _, m := range p.in.All {
		if m.Deleting && (m.Resource == "volumeattachments" || m.Resource == "volumesnapshotcontents") {
			p.warn("quarantine.in-flight", "%s was being deleted. Its driver will delete it again, regardless of the quarantine.", m)
		}
	}
	abandoned := p.in.Abandoned()
	for _, v := range p.in.Volumes {
		if abandoned[v.Name] && v.Reclaim != "Retain" {
			p.change(Storage, v.Ref, i18n.New("edit.retain",
				"Its PVC is missing from this data or is being deleted, so the disk would otherwise be deleted."), edit.Set(v.Reclaim, "Retain", "spec", "persistentVolumeReclaimPolicy"))
		}
	}
}

// cordonUnreachableNodes cordons the nodes that may be gone. They appear Ready for about a minute, and pods scheduled
// there would not be evicted during the quarantine.
func (p *proposer) cordonUnreachableNodes() {
	unasked := 0
	for _, n := range p.in.Nodes {
		if _, asked := p.Running[n.Name]; !asked && !slices.Contains(p.Silent, n.Name) {
			unasked++
		}
		if slices.Contains(p.Silent, n.Name) && !n.Cordoned {
			p.change(Cleanup, n.Ref, i18n.New("edit.cordon", "Its kubelet does not respond, so no new pods are scheduled there."), edit.Set(nil, true, "spec", "unschedulable"))
		}
	}
	if unasked > 0 {
		p.warn("quarantine.unasked",
			"The running pods of %d {node|nodes} could not be listed. Newer pods there are terminated without being recorded, old pods start without being suspended, and webhooks there count as down. Add nodes with `salvor setup init --host`.", unasked)
	}
	for _, name := range slices.Sorted(maps.Keys(p.Running)) {
		if _, known := p.in.Node(name); !known {
			p.warn("quarantine.new-node",
				"Node %s is not in this data. It will register again, without its manually added labels and taints.", name)
		}
	}
}

// removeLeases removes the leases of the components that were stopped for the restore. Otherwise the new
// processes would wait for them to expire.
func (p *proposer) removeLeases() {
	for _, address := range p.in.APIServers {
		p.Edits = append(p.Edits, edit.Edit{Op: edit.Park, Object: edit.Ref{Resource: "masterleases", Name: address}, Why: whyEditLease()})
	}
	for _, l := range p.in.Leases {
		if l.Namespace == "kube-system" && cluster.IsComponent(l.Name) {
			p.Edits = append(p.Edits, edit.Edit{Op: edit.Park, Object: l.Ref, Why: whyEditLease()})
		}
	}
}

// updateCA adapts the data to a control plane whose CA has been replaced since. A pod is assumed to use
// the API, and to need a restart, if its service account has a role.
func (p *proposer) updateCA() {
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
		if bound[pod.Account] && p.runningUIDs[pod.UID] && !pod.RunsToCompletion {
			p.Restart[pod.Node] = append(p.Restart[pod.Node], pod.ID())
		}
	}
}

func whyEditWebhook() i18n.Text {
	return i18n.New("edit.webhook",
		"Its backend does not appear to be running, so requests are allowed when the webhook does not respond.")
}

func whyEditLease() i18n.Text {
	return i18n.New("edit.lease", "Its holder no longer exists, so there is no need to wait for it to expire.")
}
