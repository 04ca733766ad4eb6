package typed

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestAwaitsProbes(t *testing.T) {
	for name, change := range map[string]func(*corev1.Pod){
		"":                  func(*corev1.Pod) {},
		"not static":        func(p *corev1.Pod) { p.Annotations = nil },
		"its own network":   func(p *corev1.Pod) { p.Spec.HostNetwork = false },
		"a gate":            func(p *corev1.Pod) { p.Spec.ReadinessGates = make([]corev1.PodReadinessGate, 1) },
		"no status":         func(p *corev1.Pod) { p.Status.ContainerStatuses = nil },
		"not running":       func(p *corev1.Pod) { p.Status.ContainerStatuses[0].State.Running = nil },
		"no probe":          func(p *corev1.Pod) { p.Spec.Containers[0].StartupProbe = nil },
		"not HTTP":          func(p *corev1.Pod) { p.Spec.Containers[0].ReadinessProbe = new(corev1.Probe) },
		"several successes": func(p *corev1.Pod) { p.Spec.Containers[0].StartupProbe.SuccessThreshold = 2 },
		"headers": func(p *corev1.Pod) {
			p.Spec.Containers[0].StartupProbe.HTTPGet.HTTPHeaders = make([]corev1.HTTPHeader, 1)
		},
		"containers ready": func(p *corev1.Pod) {
			p.Status.Conditions = []corev1.PodCondition{{Type: corev1.ContainersReady, Status: corev1.ConditionTrue}}
		},
	} {
		o := corev1.Pod{Spec: corev1.PodSpec{HostNetwork: true, Containers: make([]corev1.Container, 1)}}
		o.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "hash"}
		o.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
		o.Spec.Containers[0].StartupProbe = &corev1.Probe{ProbeHandler: corev1.ProbeHandler{HTTPGet: new(corev1.HTTPGetAction)}}
		change(&o)
		if p, _ := PodOf(&o); p.AwaitsProbes != (name == "") {
			t.Errorf("%q: got AwaitsProbes = %t", name, p.AwaitsProbes)
		}
	}
}
