package workloads

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/host/logscan"
)

const (
	// startTime is how long an add-on's container may run before it is ready, or before its last crash is forgotten.
	startTime = 2 * time.Minute
	// logTimeout limits the requests for logs, which only explain a failure.
	logTimeout = time.Second
	// maxAddOns limits the pods that are reported.
	maxAddOns = 8
)

// addOn is a pod that provides a link.
type addOn struct {
	link cluster.LinkName
	pod  corev1.Pod
}

// linkOf tells from what a DaemonSet's pod does to its node which link it provides, if any. A network plugin writes to the
// CNI directories, and a Service proxy only to the packet filter. So does a node-local DNS cache, which provides neither.
func linkOf(spec corev1.PodSpec) cluster.LinkName {
	mounts := func(part string) bool {
		return slices.ContainsFunc(spec.Volumes, func(v corev1.Volume) bool { return v.HostPath != nil && strings.Contains(v.HostPath.Path, part) })
	}
	cachesDNS := slices.ContainsFunc(spec.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.ContainerPort == dnsPort })
	})
	switch {
	case !spec.HostNetwork || spec.PriorityClassName != "system-node-critical" && spec.PriorityClassName != "system-cluster-critical":
		return ""
	case mounts("/cni"):
		return cluster.LinkPodNetwork
	case mounts("xtables.lock") && !cachesDNS:
		return cluster.LinkServices
	}
	return ""
}

// failingDaemons returns the failing pods on other nodes of the DaemonSets that provide a link.
func (n Node) failingDaemons(ctx context.Context, sets []appsv1.DaemonSet) (all []addOn) {
	for _, s := range sets {
		if linkOf(s.Spec.Template.Spec) != "" && s.Status.NumberUnavailable > 0 {
			pods, _ := n.API.SelectedPods(ctx, s.Namespace, metav1.FormatLabelSelector(s.Spec.Selector))
			all = append(all, failingAmong(slices.DeleteFunc(pods, func(p corev1.Pod) bool { return p.Spec.NodeName == n.Name }))...)
		}
	}
	return all[:min(len(all), maxAddOns)]
}

const (
	// failedCreate is the reason of a controller's Event about a pod that the API server has rejected.
	failedCreate = "FailedCreate"
	// eventRepeats is more than the longest pause of a controller between two attempts to create a pod.
	eventRepeats = 20 * time.Minute
)

// rejectedDaemons returns the pods that the DaemonSets which provide a link cannot create on some nodes. Each is named
// after its DaemonSet.
func (n Node) rejectedDaemons(ctx context.Context, sets []appsv1.DaemonSet, nodes func() []string) (all []cluster.AddOnPod) {
	for _, s := range sets {
		if linkOf(s.Spec.Template.Spec) == "" || s.Status.CurrentNumberScheduled >= s.Status.DesiredNumberScheduled {
			continue
		}
		events, _ := n.API.EventsWithReason(ctx, s.Namespace, failedCreate) // the node's own requests show whether the API works
		if pods, err := n.API.SelectedPods(ctx, s.Namespace, metav1.FormatLabelSelector(s.Spec.Selector)); err == nil {
			all = append(all, rejectedOn(append([]string{n.Name}, nodes()...), s, pods, events, time.Now())...)
		}
	}
	return all[:min(len(all), maxAddOns)]
}

// rejectedOn returns an entry for each of the nodes that has no pod of a DaemonSet, if a recent Event says why.
func rejectedOn(nodes []string, s appsv1.DaemonSet, pods []corev1.Pod, events []corev1.Event, now time.Time) (all []cluster.AddOnPod) {
	events = slices.DeleteFunc(slices.Clone(events), func(e corev1.Event) bool {
		return e.InvolvedObject.UID != s.UID || now.Sub(e.LastTimestamp.Time) > eventRepeats
	})
	if len(events) == 0 {
		return nil
	}
	last := slices.MaxFunc(events, func(a, b corev1.Event) int { return a.LastTimestamp.Compare(b.LastTimestamp.Time) })
	why := string(redact.Secrets([]byte(last.Message))) // a webhook may quote the pod
	for _, node := range nodes {
		if !slices.ContainsFunc(pods, func(p corev1.Pod) bool { return p.Spec.NodeName == node || p.Spec.NodeName == "" }) {
			all = append(all, cluster.AddOnPod{Link: linkOf(s.Spec.Template.Spec), Pod: s.Namespace + "/" + s.Name, Node: node, Failure: failedCreate, Error: why})
		}
	}
	if missing := s.Status.DesiredNumberScheduled - s.Status.CurrentNumberScheduled; len(all) > int(missing) {
		return nil // it is not meant for all of these nodes
	}
	return all
}

// failingAmong returns the pods that provide a link, and fail.
func failingAmong(pods []corev1.Pod) (all []addOn) {
	for _, p := range pods {
		if failure, _ := failureOf(&p, time.Now()); failure != "" && linkOf(p.Spec) != "" {
			all = append(all, addOn{linkOf(p.Spec), p})
		}
	}
	return all
}

// suspects returns the pods whose logs may explain a failed request.
func (n Node) suspects(ctx context.Context, w cluster.Workloads, own []corev1.Pod, dns corev1.Service) (all []addOn) {
	for _, p := range own {
		if w.ServiceIP.Error != "" && linkOf(p.Spec) != "" {
			all = append(all, addOn{linkOf(p.Spec), p})
		}
	}
	if dnsFails := w.DNS.Error != "" || w.DNSPods.OK && len(w.DNSPods.Value) == 0; dnsFails && len(dns.Spec.Selector) > 0 {
		pods, _ := n.API.SelectedPods(ctx, dns.Namespace, labels.FormatLabels(dns.Spec.Selector)) // the request has failed without them too
		pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool { return p.DeletionTimestamp != nil })
		slices.SortStableFunc(pods, func(a, b corev1.Pod) int { return b.CreationTimestamp.Compare(a.CreationTimestamp.Time) })
		for _, p := range pods[:min(len(pods), 2)] {
			all = append(all, addOn{cluster.LinkDNS, p})
		}
	}
	return all
}

// oldestReadyPod returns when the oldest ready pod of a Service was started, or the zero time.
func (n Node) oldestReadyPod(ctx context.Context, s corev1.Service) (since time.Time) {
	if len(s.Spec.Selector) == 0 {
		return since
	}
	pods, _ := n.API.SelectedPods(ctx, s.Namespace, labels.FormatLabels(s.Spec.Selector)) // without them, no change is proven
	for _, p := range pods {
		isReady := slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue })
		if started := p.Status.StartTime; isReady && started != nil && (since.IsZero() || started.Time.Before(since)) {
			since = started.UTC()
		}
	}
	return since
}

// explain describes the pods, with the last error that each has logged.
func (n Node) explain(ctx context.Context, all []addOn) []cluster.AddOnPod {
	limit := logTimeout
	if end, limited := ctx.Deadline(); limited {
		limit = min(limit, time.Until(end)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return wait.Parallel(all, func(a addOn) cluster.AddOnPod {
		failure, container := failureOf(&a.pod, time.Now())
		for _, c := range a.pod.Status.Conditions {
			if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
				why, _, _ := strings.Cut(c.Message, ". ") // the rest is about preemption
				return cluster.AddOnPod{Link: a.link, Pod: nameOf(&a.pod), Failure: string(corev1.PodPending), Error: why}
			}
		}
		exited := container.State.Terminated != nil || failure != "" && container.LastTerminationState.Terminated != nil
		previous := exited && container.State.Running != nil // a waiting container's log is that of its last run
		lastError := func(previous bool) string {
			log, _ := n.API.LogTail(ctx, &a.pod, cmp.Or(container.Name, a.pod.Spec.Containers[0].Name), previous)
			return logscan.LastPodError(log, exited, time.Now())
		}
		why := lastError(previous)
		if why == "" && previous { // it has exited again, and the kubelet has removed the earlier run
			why = lastError(false)
		}
		return cluster.AddOnPod{Link: a.link, Pod: nameOf(&a.pod), Node: a.pod.Spec.NodeName, Failure: failure, Error: why,
			Starting: failure == "" && isStarting(&a.pod, time.Now())}
	})
}

// isStarting reports whether a pod's containers are being created, or one has not run long enough to be probed.
func isStarting(p *corev1.Pod, now time.Time) bool {
	const moment = 5 * time.Second
	var delay int32
	for _, c := range p.Spec.Containers {
		for _, probe := range []*corev1.Probe{c.StartupProbe, c.ReadinessProbe} {
			delay = max(delay, cmp.Or(probe, &corev1.Probe{}).InitialDelaySeconds)
		}
	}
	return p.Status.Phase == corev1.PodPending || slices.ContainsFunc(p.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Running != nil && !isEarlyCrash(c.LastTerminationState.Terminated) && now.Sub(c.State.Running.StartedAt.Time) < moment+time.Duration(delay)*time.Second
	})
}

// isEarlyCrash reports whether a container has failed soon after its start. For one that has ended with its
// machine, containerd reports the exit code 255 and the reason Unknown.
func isEarlyCrash(t *corev1.ContainerStateTerminated) bool {
	return t != nil && t.ExitCode != 0 && t.Reason != "Unknown" && t.FinishedAt.Sub(t.StartedAt.Time) < startTime
}

// failureOf says why a pod does not work, and which of its containers is at fault. It returns nothing for a pod that
// is ready, starting or being deleted.
func failureOf(p *corev1.Pod, now time.Time) (string, corev1.ContainerStatus) {
	const crashes = 2
	if p.DeletionTimestamp != nil {
		return "", corev1.ContainerStatus{}
	}
	for _, c := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		last, state := c.LastTerminationState.Terminated, c.State
		hasCrashed := c.RestartCount >= crashes && isEarlyCrash(last)
		switch {
		case state.Waiting != nil && state.Waiting.Reason != "ContainerCreating" && state.Waiting.Reason != "PodInitializing":
			if state.Waiting.Reason != "CrashLoopBackOff" || hasCrashed {
				return state.Waiting.Reason, c
			}
		case state.Waiting != nil && p.Status.StartTime != nil && now.Sub(p.Status.StartTime.Time) > startTime && last == nil:
			return state.Waiting.Reason, c
		case state.Terminated != nil && state.Terminated.ExitCode != 0 && hasCrashed:
			return "CrashLoopBackOff", c
		case state.Running != nil && hasCrashed && now.Sub(state.Running.StartedAt.Time) < last.FinishedAt.Sub(last.StartedAt.Time)*3/2+2*time.Second:
			return "CrashLoopBackOff", c
		case state.Running != nil && !c.Ready && now.Sub(state.Running.StartedAt.Time) > startTime:
			return "NotReady", c
		}
	}
	return "", corev1.ContainerStatus{}
}
