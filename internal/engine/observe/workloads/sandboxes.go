package workloads

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/host/node"
)

const (
	// LogWindow is how much of the kubelet's log is needed. It tries to create a sandbox about four times a minute.
	LogWindow = 2 * time.Minute
	// goneWindow is how long the failures of a pod count after it was deleted, as a canary is.
	goneWindow = time.Minute
	// eventWindow exceeds the five minutes for which a kubelet holds back an Event that it keeps repeating.
	eventWindow = 6 * time.Minute
	// maxExamined limits the namespaces and the other nodes that one observation examines.
	maxExamined = 4
)

// ownSandboxFailures reads the kubelet's log. Without it, only pods that all have their sandboxes show that none fails.
// A kubelet that is quiet, or logs to a file, has no entries in the journal. Then the Events of the waiting pods tell.
func (n Node) ownSandboxFailures(ctx context.Context, pods []corev1.Pod) (found []cluster.SandboxFailure, whyUnknown string) {
	log, err := n.KubeletLog(ctx)
	attempts, asked := logscan.SandboxFailures(log, n.Name), map[string]bool{}
	for _, p := range pods {
		if err == nil || !lacksSandbox(p) || asked[p.Namespace] {
			continue
		}
		if asked[p.Namespace] = true; !errors.Is(err, node.ErrNoEntries) {
			return nil, err.Error()
		}
		reported, err := n.reportedFailures(ctx, p.Namespace)
		if err != nil {
			return nil, err.Error()
		}
		attempts = append(attempts, slices.DeleteFunc(reported, func(f cluster.SandboxFailure) bool { return f.Node != n.Name })...)
	}
	return NodeFailure(attempts, pods, time.Now()), ""
}

// reportedFailures returns the recent failures in the Events of a namespace.
func (n Node) reportedFailures(ctx context.Context, namespace string) (found []cluster.SandboxFailure, err error) {
	events, err := n.API.EventsWithReason(ctx, namespace, "FailedCreatePodSandBox")
	for _, e := range events {
		f := cluster.SandboxFailure{Node: e.Source.Host, Pod: e.InvolvedObject.Namespace + "/" + e.InvolvedObject.Name, Error: e.Message,
			Attempts: int(max(e.Count, 1)), First: e.FirstTimestamp.UTC(), Last: e.LastTimestamp.UTC()}
		if f.Node != "" && time.Since(f.Last) < eventWindow {
			found = append(found, f)
		}
	}
	return found, err
}

func lacksSandbox(p corev1.Pod) bool {
	reported := slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReadyToStartContainers && c.Status == corev1.ConditionFalse
	})
	return !p.Spec.HostNetwork && p.DeletionTimestamp == nil && (reported || p.Status.PodIP == "")
}

// otherSandboxFailures reads the failures of other nodes from the Events. Their own hosts know better, if they are observed.
func (n Node) otherSandboxFailures(ctx context.Context) (found []cluster.SandboxFailure) {
	waiting, _ := n.API.PodsWithoutAddress(ctx) // the node's own requests show whether the API works
	namespaces := []string{"kube-system"}
	for _, p := range waiting {
		if !slices.Contains(namespaces, p.Namespace) && len(namespaces) < maxExamined {
			namespaces = append(namespaces, p.Namespace)
		}
	}
	byNode, last := map[string][]cluster.SandboxFailure{}, map[string]int64{}
	for _, namespace := range namespaces {
		reported, _ := n.reportedFailures(ctx, namespace)
		for _, f := range reported {
			if f.Node != n.Name {
				byNode[f.Node], last[f.Node] = append(byNode[f.Node], f), max(last[f.Node], f.Last.Unix())
			}
		}
	}
	newestFirst := func(a, b string) int { return cmp.Or(cmp.Compare(last[b], last[a]), cmp.Compare(a, b)) }
	for _, name := range slices.SortedFunc(maps.Keys(byNode), newestFirst)[:min(len(byNode), maxExamined)] {
		if pods, err := n.API.ActivePodsOn(ctx, name); err == nil {
			found = append(found, NodeFailure(byNode[name], pods, time.Now())...)
		}
	}
	return found
}

// NodeFailure returns the one failure that shows a node to be at fault, or nothing. One application's failure is its
// own, and so is any failure after which another pod has got its address. pods are the node's active pods.
func NodeFailure(attempts []cluster.SandboxFailure, pods []corev1.Pod, now time.Time) []cluster.SandboxFailure {
	failures := slices.DeleteFunc(byPod(attempts), func(f cluster.SandboxFailure) bool { return isOver(f, pods, now) || isSpecial(f, pods) })
	owners := map[string]bool{}
	for _, p := range pods {
		if slices.ContainsFunc(failures, func(f cluster.SandboxFailure) bool { return f.Pod == nameOf(&p) }) {
			owners[p.Namespace+"/"+cmp.Or(p.GenerateName, p.Name)] = true
		}
	}
	failures = slices.DeleteFunc(failures, func(f cluster.SandboxFailure) bool {
		allPodsNeedIt := logscan.IsPodNetworkFailure(f.Error) || logscan.MissingSandboxImage(f.Error) != ""
		return len(owners) < 2 && !allPodsNeedIt && !strings.HasPrefix(f.Pod, "kube-system/")
	})
	slices.SortStableFunc(failures, func(a, b cluster.SandboxFailure) int { return b.Attempts - a.Attempts })
	return failures[:min(len(failures), 1)]
}

// byPod adds up the attempts for each pod, and keeps the cause of the last.
func byPod(attempts []cluster.SandboxFailure) (all []cluster.SandboxFailure) {
	attempts = slices.Clone(attempts)
	slices.SortStableFunc(attempts, func(a, b cluster.SandboxFailure) int { return a.Last.Compare(b.Last) })
	for _, a := range attempts {
		a.Error = logscan.SandboxCause(a.Error)
		switch i := slices.IndexFunc(all, func(f cluster.SandboxFailure) bool { return f.Pod == a.Pod }); {
		case a.Error == "":
		case i < 0:
			all = append(all, a)
		default:
			all[i].Error, all[i].Last, all[i].Attempts = a.Error, a.Last, all[i].Attempts+a.Attempts
		}
	}
	return all
}

func isOver(f cluster.SandboxFailure, pods []corev1.Pod, now time.Time) bool {
	exists := false
	for _, p := range pods {
		isSame, startedSince := nameOf(&p) == f.Pod, p.Status.StartTime != nil && p.Status.StartTime.After(f.First)
		runs := slices.ContainsFunc(p.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.State.Running != nil })
		gotAddress := p.Status.PodIP != "" && !p.Spec.HostNetwork // the others have the node's without any sandbox
		if isSame && runs || gotAddress && (isSame || startedSince) {
			return true
		}
		exists = exists || isSame
	}
	return !exists && (!f.Persists() || now.Sub(f.Last) >= goneWindow)
}

// isSpecial reports whether the failing pod has asked for another runtime or more networks than other pods have.
func isSpecial(f cluster.SandboxFailure, pods []corev1.Pod) bool {
	return slices.ContainsFunc(pods, func(p corev1.Pod) bool {
		return nameOf(&p) == f.Pod && (p.Spec.RuntimeClassName != nil || p.Annotations["k8s.v1.cni.cncf.io/networks"] != "")
	})
}

func nameOf(p *corev1.Pod) string { return p.Namespace + "/" + p.Name }
