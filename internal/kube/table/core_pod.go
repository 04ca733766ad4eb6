package table

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

func pods() Kind {
	return Kind{columns: []column{
		name(),
		text("Ready", "The aggregate readiness state of this pod for accepting traffic."),
		text("Status", "The aggregate status of the containers in this pod."),
		text("Restarts", "The number of times the containers in this pod have been restarted and when the last container in this pod has restarted."),
		age(),
		wide(text("IP", doc(corev1.PodStatus{}, "podIP"))),
		wide(text("Node", doc(corev1.PodSpec{}, "nodeName"))),
		wide(text("Nominated Node", doc(corev1.PodStatus{}, "nominatedNodeName"))),
		wide(text("Readiness Gates", doc(corev1.PodSpec{}, "readinessGates"))),
	}, row: func(obj runtime.Object, now clock) (metav1.TableRow, error) {
		p, err := convertTo[corev1.Pod](obj)
		if err != nil {
			return metav1.TableRow{}, err
		}
		return metav1.TableRow{Cells: podCells(p, now), Conditions: completedConditions(p.Status.Phase)}, nil
	}}
}

// completedConditions returns the row conditions for a Pod that has terminated.
func completedConditions(phase corev1.PodPhase) []metav1.TableRowCondition {
	message := ""
	switch phase {
	case corev1.PodSucceeded:
		message = "The pod has completed successfully."
	case corev1.PodFailed:
		message = "The pod failed."
	default:
		return nil
	}
	return []metav1.TableRowCondition{{Type: metav1.RowCompleted, Status: metav1.ConditionTrue, Reason: string(phase), Message: message}}
}

func podCells(p *corev1.Pod, now clock) []any {
	s := summarizePod(p)
	ip := p.Status.PodIP
	if ip == "" && len(p.Status.PodIPs) > 0 {
		ip = p.Status.PodIPs[0].IP
	}
	return []any{
		p.Name, fmt.Sprintf("%d/%d", s.ready, s.wanted), s.status, s.restarts.text(now), now.age(p.ObjectMeta),
		cmp.Or(ip, "<none>"), cmp.Or(p.Spec.NodeName, "<none>"), cmp.Or(p.Status.NominatedNodeName, "<none>"), readinessGatesCell(p),
	}
}

func readinessGatesCell(p *corev1.Pod) string {
	if len(p.Spec.ReadinessGates) == 0 {
		return "<none>"
	}
	open := 0
	for _, g := range p.Spec.ReadinessGates {
		if hasTrueCondition(p, g.ConditionType) {
			open++
		}
	}
	return fmt.Sprintf("%d/%d", open, len(p.Spec.ReadinessGates))
}

func hasTrueCondition(p *corev1.Pod, t corev1.PodConditionType) bool {
	for _, c := range p.Status.Conditions {
		if c.Type == t {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

type restarts struct {
	count int
	last  time.Time
}

func (r *restarts) add(c corev1.ContainerStatus) {
	r.count += int(c.RestartCount)
	if t := c.LastTerminationState.Terminated; t != nil && t.FinishedAt.After(r.last) {
		r.last = t.FinishedAt.Time
	}
}

func (r restarts) text(now clock) string {
	if r.count == 0 || r.last.IsZero() {
		return strconv.Itoa(r.count)
	}
	return fmt.Sprintf("%d (%s ago)", r.count, now.since(r.last))
}

// podSummary is the status of a Pod, aggregated over its containers.
type podSummary struct {
	ready, wanted int
	status        string
	// restarts covers sidecars and regular containers. Init containers count only until the Pod is
	// initialized.
	restarts, sidecarRestarts restarts
}

func summarizePod(p *corev1.Pod) podSummary {
	s := podSummary{wanted: len(p.Spec.Containers), status: cmp.Or(p.Status.Reason, string(p.Status.Phase))}
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Reason == corev1.PodReasonSchedulingGated {
			s.status = corev1.PodReasonSchedulingGated
		}
	}
	if s.addInitContainers(p) || hasTrueCondition(p, corev1.PodInitialized) {
		s.addContainers(p)
	}
	if p.DeletionTimestamp != nil {
		switch {
		case p.Status.Reason == "NodeLost": // the kubelet is not reporting, so the Pod's state is unknown
			s.status = "Unknown"
		case completedConditions(p.Status.Phase) == nil: // the Pod has not terminated
			s.status = "Terminating"
		}
	}
	return s
}

// addInitContainers adds the init containers to the summary, up to the first unfinished one. It
// reports whether all have finished.
func (s *podSummary) addInitContainers(p *corev1.Pod) bool {
	sidecars := map[string]bool{}
	for _, c := range p.Spec.InitContainers {
		if deref(c.RestartPolicy, "") == corev1.ContainerRestartPolicyAlways {
			sidecars[c.Name] = true
			s.wanted++
		}
	}
	for i, c := range p.Status.InitContainerStatuses {
		s.restarts.add(c)
		if sidecars[c.Name] {
			s.sidecarRestarts.add(c)
		}
		if t := c.State.Terminated; t != nil && t.ExitCode == 0 {
			continue
		}
		if sidecars[c.Name] && deref(c.Started, false) {
			if c.Ready {
				s.ready++
			}
			continue
		}
		s.status = "Init:" + initStatus(c, fmt.Sprintf("%d/%d", i, len(p.Spec.InitContainers)))
		return false
	}
	return true
}

// initStatus returns why an init container has not finished, or progress if it is simply running.
func initStatus(c corev1.ContainerStatus, progress string) string {
	if c.State.Terminated != nil {
		return terminationReason(c.State.Terminated)
	}
	if w := c.State.Waiting; w != nil && w.Reason != "" && w.Reason != "PodInitializing" {
		return w.Reason
	}
	return progress
}

func terminationReason(t *corev1.ContainerStateTerminated) string {
	switch {
	case t.Reason != "":
		return t.Reason
	case t.Signal != 0:
		return fmt.Sprintf("Signal:%d", t.Signal)
	}
	return fmt.Sprintf("ExitCode:%d", t.ExitCode)
}

// addContainers adds the regular containers to the summary. The first one that is waiting or
// terminated determines the status, unless others are still running.
func (s *podSummary) addContainers(p *corev1.Pod) {
	s.restarts = s.sidecarRestarts
	running, failed := false, ""
	for i := len(p.Status.ContainerStatuses) - 1; i >= 0; i-- {
		c := p.Status.ContainerStatuses[i]
		s.restarts.add(c)
		switch {
		case c.State.Waiting != nil && c.State.Waiting.Reason != "":
			s.status = c.State.Waiting.Reason
		case c.State.Terminated != nil:
			s.status = terminationReason(c.State.Terminated)
			if c.State.Terminated.ExitCode != 0 {
				failed = s.status
			}
		case c.Ready && c.State.Running != nil:
			running = true
			s.ready++
		}
	}
	if s.status != "Completed" {
		return
	}
	switch {
	case running && hasTrueCondition(p, corev1.PodReady):
		s.status = "Running"
	case failed != "":
		s.status = failed
	case running:
		s.status = "NotReady"
	}
}
