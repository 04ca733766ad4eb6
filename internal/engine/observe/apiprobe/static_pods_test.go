package apiprobe

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

func TestPasses(t *testing.T) {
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
		"by number":         {func(*corev1.Probe) {}, true},
		"by name":           {func(p *corev1.Probe) { p.HTTPGet.Port = intstr.FromString("probe-port") }, true},
		"unknown name":      {func(p *corev1.Probe) { p.HTTPGet.Port = intstr.FromString("other") }, false},
		"failing":           {func(p *corev1.Probe) { p.HTTPGet.Path = "/livez" }, false},
		"wrong scheme":      {func(p *corev1.Probe) { p.HTTPGet.Scheme = "" }, false},
		"another host":      {func(p *corev1.Probe) { p.HTTPGet.Host = "127.0.0.2" }, false},
		"several successes": {func(p *corev1.Probe) { p.SuccessThreshold = 2 }, false},
		"headers":           {func(p *corev1.Probe) { p.HTTPGet.HTTPHeaders = []corev1.HTTPHeader{{Name: "a"}} }, false},
		"not HTTP":          {func(p *corev1.Probe) { p.HTTPGet = nil }, false},
	} {
		p := &corev1.Probe{TimeoutSeconds: 15}
		p.HTTPGet = &corev1.HTTPGetAction{Scheme: corev1.URISchemeHTTPS, Port: intstr.FromInt(address.Port), Path: "readyz"}
		c.change(p)
		if got := passes(t.Context(), p, container, "127.0.0.1"); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
