package table

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

func noon() time.Time { return time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC) }

func ago(d time.Duration) metav1.Time { return metav1.NewTime(noon().Add(-d)) }

// running, waiting and terminated return container statuses. restarted adds a restart history to one.
func running(name string) corev1.ContainerStatus {
	return corev1.ContainerStatus{Name: name, Ready: true, Started: new(true), State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}
}

func waiting(name, reason string) corev1.ContainerStatus {
	return corev1.ContainerStatus{Name: name, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}}
}

func terminated(name, reason string, code, signal int32) corev1.ContainerStatus {
	return corev1.ContainerStatus{Name: name, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: reason, ExitCode: code, Signal: signal}}}
}

func restarted(s corev1.ContainerStatus, times int32, last time.Duration) corev1.ContainerStatus {
	s.RestartCount = times
	s.LastTerminationState.Terminated = &corev1.ContainerStateTerminated{FinishedAt: ago(last)}
	return s
}

// pod has two containers, an init container and a sidecar.
func pod(phase corev1.PodPhase, change func(*corev1.Pod)) *corev1.Pod {
	p := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "web", CreationTimestamp: ago(90 * time.Minute)},
		Spec: corev1.PodSpec{
			InitContainers: []corev1.Container{{Name: "setup"}, {Name: "proxy", RestartPolicy: new(corev1.ContainerRestartPolicyAlways)}},
			Containers:     []corev1.Container{{Name: "a"}, {Name: "b"}},
		},
		Status: corev1.PodStatus{Phase: phase},
	}
	change(p)
	return p
}

func initialized(s *corev1.PodStatus, ready corev1.ConditionStatus) {
	s.Conditions = []corev1.PodCondition{{Type: corev1.PodInitialized, Status: corev1.ConditionTrue}, {Type: corev1.PodReady, Status: ready}}
}

func TestStatusOfPods(t *testing.T) {
	done := terminated("setup", "Completed", 0, 0)
	deleted := func(p *corev1.Pod) { p.DeletionTimestamp = &metav1.Time{Time: noon()} }
	for _, tt := range []struct {
		what, ready, status, restarts string
		phase                         corev1.PodPhase
		change                        func(*corev1.Pod)
	}{
		{"new", "0/3", "Pending", "0", corev1.PodPending, func(*corev1.Pod) {}},
		{"gated", "0/3", "SchedulingGated", "0", corev1.PodPending, func(p *corev1.Pod) {
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Reason: corev1.PodReasonSchedulingGated}}
		}},
		{"evicted", "0/3", "Evicted", "0", corev1.PodFailed, func(p *corev1.Pod) { p.Status.Reason = "Evicted" }},
		{"first init container runs", "0/3", "Init:0/2", "0", corev1.PodPending, func(p *corev1.Pod) {
			p.Status.InitContainerStatuses = []corev1.ContainerStatus{running("setup"), waiting("proxy", "PodInitializing")}
		}},
		{"init container fails again and again", "0/3", "Init:CrashLoopBackOff", "4 (2m ago)", corev1.PodPending, func(p *corev1.Pod) {
			p.Status.InitContainerStatuses = []corev1.ContainerStatus{restarted(waiting("setup", "CrashLoopBackOff"), 4, 2*time.Minute)}
		}},
		{"init container was killed", "0/3", "Init:Signal:9", "0", corev1.PodPending, func(p *corev1.Pod) {
			p.Status.InitContainerStatuses = []corev1.ContainerStatus{terminated("setup", "", 137, 9)}
		}},
		{"sidecar waits for its image", "0/3", "Init:ErrImagePull", "0", corev1.PodPending, func(p *corev1.Pod) {
			p.Status.InitContainerStatuses = []corev1.ContainerStatus{done, waiting("proxy", "ErrImagePull")}
		}},
		{"all run, the sidecar was restarted after the init container", "3/3", "Running", "3 (5m ago)", corev1.PodRunning, func(p *corev1.Pod) {
			p.Status.InitContainerStatuses = []corev1.ContainerStatus{restarted(done, 7, time.Minute), restarted(running("proxy"), 2, 5*time.Minute)}
			p.Status.ContainerStatuses = []corev1.ContainerStatus{restarted(running("a"), 1, time.Hour), running("b")}
			initialized(&p.Status, corev1.ConditionTrue)
		}},
		{"initialized, and the sidecar crashes", "2/3", "Init:CrashLoopBackOff", "5 (10s ago)", corev1.PodRunning, func(p *corev1.Pod) {
			p.Status.InitContainerStatuses = []corev1.ContainerStatus{done, restarted(waiting("proxy", "CrashLoopBackOff"), 5, 10*time.Second)}
			p.Status.ContainerStatuses = []corev1.ContainerStatus{running("a"), running("b")}
			initialized(&p.Status, corev1.ConditionFalse)
		}},
		{"the first container that is in trouble speaks", "0/3", "CrashLoopBackOff", "2 (20s ago)", corev1.PodRunning, func(p *corev1.Pod) {
			p.Status.InitContainerStatuses = []corev1.ContainerStatus{done, terminated("proxy", "Completed", 0, 0)}
			p.Status.ContainerStatuses = []corev1.ContainerStatus{restarted(waiting("a", "CrashLoopBackOff"), 2, 20*time.Second), terminated("b", "OOMKilled", 137, 0)}
		}},
		{"one has completed, one runs, ready", "1/3", "Running", "0", corev1.PodRunning, func(p *corev1.Pod) {
			p.Status.ContainerStatuses = []corev1.ContainerStatus{terminated("a", "Completed", 0, 0), running("b")}
			initialized(&p.Status, corev1.ConditionTrue)
		}},
		{"one has completed, one runs, not ready", "1/3", "NotReady", "0", corev1.PodRunning, func(p *corev1.Pod) {
			p.Status.ContainerStatuses = []corev1.ContainerStatus{terminated("a", "Completed", 0, 0), running("b")}
			initialized(&p.Status, corev1.ConditionFalse)
		}},
		{"one has completed, one has failed", "0/3", "ExitCode:3", "0", corev1.PodFailed, func(p *corev1.Pod) {
			p.Status.ContainerStatuses = []corev1.ContainerStatus{terminated("a", "Completed", 0, 0), terminated("b", "", 3, 0)}
		}},
		{"deleted while it runs", "0/3", "Terminating", "0", corev1.PodRunning, deleted},
		{"deleted after its end", "0/3", "Succeeded", "0", corev1.PodSucceeded, deleted},
		{"deleted on a lost node", "0/3", "Unknown", "0", corev1.PodRunning, func(p *corev1.Pod) {
			deleted(p)
			p.Status.Reason = "NodeLost"
		}},
	} {
		table := For(schema.GroupKind{Kind: "Pod"}).Of([]runtime.Object{pod(tt.phase, tt.change)}, Options{Now: noon()})
		want := []any{"web", tt.ready, tt.status, tt.restarts, "90m", "<none>", "<none>", "<none>", "<none>"}
		if diff := cmp.Diff(want, table.Rows[0].Cells); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.what, diff)
		}
	}
}
