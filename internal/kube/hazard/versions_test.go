package hazard

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestVersionsThatWroteTheData(t *testing.T) {
	s := New(Inputs{})
	for key, image := range map[string]string{"kube-system/a": "kube-apiserver:v1.32.3", "kube-system/b": "kube-apiserver:v1.31.4", "kube-system/c": "kube-apiserver:v1.31.1", "tenant/a": "kube-apiserver:v1.29.0"} {
		s.Add("/registry/pods/"+key, stored(t, "v1", "Pod", &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"component": "kube-apiserver"}},
			Spec: corev1.PodSpec{Containers: []corev1.Container{{Image: image}, {Image: "kms:v2.0.0"}}}}))
	}
	for _, version := range []string{"v1.9.0", "v1.30.2+k3s1"} {
		s.Add("/registry/minions/"+version, stored(t, "v1", "Node", &corev1.Node{Status: corev1.NodeStatus{NodeInfo: corev1.NodeSystemInfo{KubeletVersion: version}}}))
	}
	if got := s.Done(); !slices.Equal(got.APIServerVersions, []string{"1.31", "1.32"}) || got.KubeletVersion != "1.30" {
		t.Errorf("got the API servers %v and the kubelet %s", got.APIServerVersions, got.KubeletVersion)
	}
}
