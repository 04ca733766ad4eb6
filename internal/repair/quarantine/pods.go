package quarantine

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
)

// gatePods gates the pods in the restored data that a kubelet would start but should not. An admission
// policy cannot prevent that.
func (p *proposer) gatePods(held map[Wave][]string) {
	newer, warned := p.newerOnClaims(), map[string]bool{}
	for _, restored := range p.in.Pods {
		if slices.ContainsFunc(Waves(), func(w Wave) bool { return slices.Contains(held[w], restored.Account) }) {
			p.Excused = append(p.Excused, restored.ID())
		}
		if p.runningUIDs[restored.UID] || restored.Deleting {
			continue
		}
		for _, claim := range restored.Claims {
			newerPod, used := newer[claim]
			if !used {
				continue
			}
			warned[claim] = true
			p.warn("quarantine.newer-writer",
				"The newer pod %[3]s (%[5]s) has written to PVC %[2]s. In this data, the old pod %[1]s (%[4]s) uses that PVC.",
				restored.ID()+" @ "+restored.Node, claim, newerPod.Name, strings.Join(restored.Images, ", "), strings.Join(newerPod.Images, ", "))
			// The newer pod needs time to terminate, and may have written data in a newer format.
			p.gate(Storage, restored, i18n.New("edit.gate-volume",
				"A newer pod has written to its volume, so it waits until the storage quarantine is lifted."))
		}
		if _, asked := p.Running[restored.Node]; restored.RunsToCompletion && (asked || restored.Node == "") { // known not to be running, so it would start again
			p.gate(Jobs, restored, i18n.New("edit.gate-job",
				"It may have finished already and would run again, so it waits until the jobs quarantine is lifted."))
		}
	}
	for _, claim := range slices.Sorted(maps.Keys(newer)) {
		if !warned[claim] {
			p.warn("quarantine.newer-alone",
				"The newer pod %[2]s (%[3]s) has written to PVC %[1]s. A controller may start an older pod on it, and that pod is NOT suspended.",
				claim, newer[claim].Name, strings.Join(newer[claim].Images, ", "))
		}
	}
}

// newerOnClaims returns, by PVC, a running pod that uses its volume but is not in the restored data.
func (p *proposer) newerOnClaims() map[string]cluster.RunningPod {
	known, claims, out := map[string]bool{}, map[string]string{}, map[string]cluster.RunningPod{}
	for _, pod := range p.in.Pods {
		known[pod.UID] = true
	}
	for _, v := range p.in.Volumes {
		claims[v.Name] = v.Claim
		if v.Driver == "hostPath" {
			claims[v.Handle] = v.Claim
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.Running)) {
		for _, r := range p.Running[name] {
			r.Name += " @ " + name
			for _, v := range r.Volumes {
				if !known[r.UID] && strings.HasPrefix(claims[v], r.Namespace+"/") {
					out[claims[v]] = r
				}
			}
		}
	}
	return out
}

// gate unbinds a pod from its node and adds a scheduling gate until its wave is lifted. The pod is
// not deleted, so its controller creates no replacement. A pod without an owner or with a hostPath
// volume gets a node selector, so that it returns to the node that has its data.
func (p *proposer) gate(w Wave, pod inventory.Pod, why i18n.Text) {
	if minor := p.in.Minor(); minor > 0 && minor < 27 {
		p.warn("quarantine.no-gates", "Pod %s WILL start again: pods cannot be suspended before Kubernetes 1.27.", pod.ID())
		return
	}
	const hostname = "kubernetes.io/hostname"
	fields := []edit.Field{edit.Set(nil, edit.Object{"name": inventory.QuarantineLabel}, "spec", "schedulingGates", "name="+inventory.QuarantineLabel),
		edit.Force(nil, "spec", "nodeName"), edit.Force("Pending", "status", "phase"),
		edit.Force([]any{edit.Object{"type": "PodScheduled", "status": "False", "reason": "SchedulingGated"}}, "status", "conditions")} // what kubectl shows
	for _, name := range []string{"containerStatuses", "initContainerStatuses", "podIP", "podIPs", "hostIP", "hostIPs", "startTime"} {
		fields = append(fields, edit.Force(nil, "status", name))
	}
	tiedToNode := len(pod.Owners) == 0 || slices.ContainsFunc(p.in.Volumes, func(v inventory.Volume) bool {
		return v.Driver == "hostPath" && slices.Contains(pod.Claims, v.Claim)
	})
	if n, _ := p.in.Node(pod.Node); tiedToNode && n.Labels[hostname] != "" && !slices.Contains(p.Silent, n.Name) {
		fields = append(fields, edit.Force(n.Labels[hostname], "spec", "nodeSelector", hostname))
	}
	if !p.marked[pod.Ref] { // a survivor's WAL may have a newer state of the pod than its db
		p.change(w, pod.Ref, why, fields...)
		p.Edits[len(p.Edits)-1].If = []edit.Field{edit.Force(pod.UID, "metadata", "uid"), edit.Force(pod.Phase, "status", "phase")}
	}
}

// removeStrandedPods removes the stateless pods of fenced nodes so that they are recreated. The quarantine
// suspends evictions, and these pods often include DNS.
func (p *proposer) removeStrandedPods() {
	for _, old := range p.in.Pods {
		if !slices.Contains(p.Fenced, old.Node) {
			continue
		}
		p.Excused = append(p.Excused, old.ID())
		if len(old.Claims) == 0 && strings.HasPrefix(old.Controller, "ReplicaSet/") {
			p.Edits = append(p.Edits, edit.Edit{Op: edit.Park, Object: old.Ref, Why: i18n.New("edit.stranded",
				"Its node is fenced, so it is recreated on another node.")})
		}
	}
}

// UnreachableNodes probes the kubelets of the nodes that were not queried, and returns the nodes that do not respond.
func UnreachableNodes(ctx context.Context, in *inventory.Inventory, present Present) (names []string) {
	unasked := map[string]string{}
	for _, n := range in.Nodes {
		if _, asked := present.Running[n.Name]; !asked && !slices.Contains(present.Embedded, n.Name) {
			unasked[n.Name] = n.Kubelet
		}
	}
	accepts := nodehealth.Probe(ctx, unasked)
	for name := range unasked {
		if !accepts[name] {
			names = append(names, name)
		}
	}
	return names
}
