package workloads

import (
	"slices"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestAddOnsAreKnownByWhatTheyDo(t *testing.T) {
	for name, c := range map[string]struct {
		priority string
		onHost   bool
		mounts   []string
		want     cluster.LinkName
	}{
		"a network plugin":       {"system-node-critical", true, []string{"/run/xtables.lock", "/etc/cni/net.d"}, cluster.LinkPodNetwork},
		"a Service proxy":        {"system-node-critical", true, []string{"/run/xtables.lock", "/lib/modules"}, cluster.LinkServices},
		"a storage driver":       {"system-node-critical", true, []string{"/var/lib/kubelet/plugins"}, ""},
		"a VPN":                  {"", true, []string{"/run/xtables.lock"}, ""},
		"a service mesh's agent": {"system-node-critical", false, []string{"/etc/cni/net.d"}, ""},
	} {
		spec := corev1.PodSpec{PriorityClassName: c.priority, HostNetwork: c.onHost}
		for _, path := range c.mounts {
			spec.Volumes = append(spec.Volumes, corev1.Volume{VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: path}}})
		}
		if got := linkOf(spec); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestStartingIsNoFailure(t *testing.T) {
	now := time.Now()
	ago := func(d time.Duration) metav1.Time { return metav1.Time{Time: now.Add(-d)} }
	waiting := func(reason string) corev1.ContainerState {
		return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}
	}
	running := func(d time.Duration) corev1.ContainerState {
		return corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: ago(d)}}
	}
	exited := func(lasted time.Duration) corev1.ContainerState {
		return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, StartedAt: ago(lasted), FinishedAt: ago(0)}}
	}
	rebooted := exited(time.Minute)
	rebooted.Terminated.ExitCode, rebooted.Terminated.Reason = 255, "Unknown"
	for name, c := range map[string]struct {
		age       time.Duration
		container corev1.ContainerStatus
		want      string
	}{
		"ready":                  {time.Hour, corev1.ContainerStatus{State: running(time.Hour), Ready: true}, ""},
		"being created":          {time.Second, corev1.ContainerStatus{State: waiting("ContainerCreating")}, ""},
		"never created":          {time.Hour, corev1.ContainerStatus{State: waiting("ContainerCreating")}, "ContainerCreating"},
		"not ready yet":          {time.Hour, corev1.ContainerStatus{State: running(time.Second)}, ""},
		"never ready":            {time.Hour, corev1.ContainerStatus{State: running(time.Hour)}, "NotReady"},
		"without its image":      {time.Second, corev1.ContainerStatus{State: waiting("ImagePullBackOff")}, "ImagePullBackOff"},
		"in a crash loop":        {time.Hour, corev1.ContainerStatus{State: waiting("CrashLoopBackOff"), RestartCount: 2, LastTerminationState: exited(time.Second)}, "CrashLoopBackOff"},
		"just crashed again":     {time.Hour, corev1.ContainerStatus{State: exited(time.Second), RestartCount: 2, LastTerminationState: exited(time.Second)}, "CrashLoopBackOff"},
		"between two crashes":    {time.Hour, corev1.ContainerStatus{State: running(time.Second), Ready: true, RestartCount: 2, LastTerminationState: exited(time.Second)}, "CrashLoopBackOff"},
		"after a power cut":      {time.Hour, corev1.ContainerStatus{State: running(time.Second), Ready: true, RestartCount: 2, LastTerminationState: rebooted}, ""},
		"longer than before":     {time.Hour, corev1.ContainerStatus{State: running(time.Minute), Ready: true, RestartCount: 2, LastTerminationState: exited(time.Second)}, ""},
		"after its first crash":  {time.Hour, corev1.ContainerStatus{State: waiting("CrashLoopBackOff"), RestartCount: 1, LastTerminationState: exited(time.Second)}, ""},
		"after another long run": {time.Hour, corev1.ContainerStatus{State: waiting("CrashLoopBackOff"), RestartCount: 9, LastTerminationState: exited(time.Hour)}, ""},
	} {
		p := corev1.Pod{Status: corev1.PodStatus{StartTime: new(ago(c.age)), ContainerStatuses: []corev1.ContainerStatus{c.container}}}
		if got, _ := failureOf(&p, now); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestANodeLocalDNSCacheIsNoServiceProxy(t *testing.T) {
	spec := corev1.PodSpec{PriorityClassName: "system-node-critical", HostNetwork: true,
		Volumes:    []corev1.Volume{{VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/run/xtables.lock"}}}},
		Containers: []corev1.Container{{Ports: []corev1.ContainerPort{{ContainerPort: 53}}}}}
	if got := linkOf(spec); got != "" {
		t.Errorf("got the link %q, want none", got)
	}
}

func TestAMissingDaemonFailsOnlyWithARecentRejection(t *testing.T) {
	now, set := time.Now(), appsv1.DaemonSet{UID: "proxy", Status: appsv1.DaemonSetStatus{DesiredNumberScheduled: 2, CurrentNumberScheduled: 1}}
	rejection := corev1.Event{InvolvedObject: corev1.ObjectReference{UID: set.UID}, LastTimestamp: metav1.NewTime(now)}
	old, foreign := rejection, rejection
	old.LastTimestamp, foreign.InvolvedObject.UID = metav1.NewTime(now.Add(-time.Hour)), "other"
	for name, c := range map[string]struct {
		event corev1.Event
		podOn string
		want  []string
	}{
		"rejected":              {rejection, "a", []string{"b"}},
		"a pod is on its way":   {rejection, "", nil},
		"it is for other nodes": {rejection, "c", nil},
		"rejected an hour ago":  {old, "a", nil},
		"another is rejected":   {foreign, "a", nil},
	} {
		var got []string
		for _, p := range rejectedOn([]string{"a", "b"}, set, []corev1.Pod{{Spec: corev1.PodSpec{NodeName: c.podOn}}}, []corev1.Event{c.event}, now) {
			got = append(got, p.Node)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got the nodes %q, want %q", name, got, c.want)
		}
	}
}
