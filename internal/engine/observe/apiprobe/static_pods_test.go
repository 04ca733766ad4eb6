package apiprobe

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func TestPassesAll(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/readyz" {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	defer s.Close()
	address, _ := s.Listener.Addr().(*net.TCPAddr)
	container := corev1.Container{Ports: []corev1.ContainerPort{{Name: "probe-port", ContainerPort: int32(address.Port)}}}
	for name, c := range map[string]struct {
		change func(*corev1.Probe)
		want   bool
	}{
		"by number":    {func(*corev1.Probe) {}, true},
		"by name":      {func(p *corev1.Probe) { p.HTTPGet.Port = intstr.FromString("probe-port") }, true},
		"unknown name": {func(p *corev1.Probe) { p.HTTPGet.Port = intstr.FromString("other") }, false},
		"failing":      {func(p *corev1.Probe) { p.HTTPGet.Path = "/livez" }, false},
		"wrong scheme": {func(p *corev1.Probe) { p.HTTPGet.Scheme = "" }, false},
		"another host": {func(p *corev1.Probe) { p.HTTPGet.Host = "127.0.0.2" }, false},
		"too young":    {func(p *corev1.Probe) { p.InitialDelaySeconds = 3600 }, false},
	} {
		p := &corev1.Probe{TimeoutSeconds: 15, InitialDelaySeconds: 10}
		p.HTTPGet = &corev1.HTTPGetAction{Scheme: corev1.URISchemeHTTPS, Port: intstr.FromInt32(int32(address.Port)), Path: "readyz"}
		c.change(p)
		container.ReadinessProbe = p
		running := corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(time.Now().Add(-time.Minute))}}
		pod := corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{container}},
			Status: corev1.PodStatus{PodIP: "127.0.0.1", ContainerStatuses: []corev1.ContainerStatus{{State: running}}}}
		if got := passesAll(t.Context(), pod); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
