package canary

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/salvor-project/salvor/internal/kube"
)

func TestReportsTheFailingLayer(t *testing.T) {
	serve := func(h http.Handler) string {
		s := httptest.NewServer(h)
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	status := func(code int) string {
		return serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }))
	}
	var requests atomic.Int32
	killed := serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) <= tries {
			panic(http.ErrAbortHandler) // closes the connection
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	routes := http.NewServeMux()
	routes.Handle("c.invalid/", Handler(Way{Name: "c"}))
	own, other, ingress := serve(Handler(Way{Name: "c"})), serve(Handler(Way{Name: "older"})), serve(routes)
	for way, want := range map[Way]string{
		{Service: own, DNS: own, Ingress: ingress}: " true",
		{Service: other, DNS: other}:               "proxy false",
		{Service: own, DNS: other}:                 "dns false",
		{Service: own, Ingress: status(404)}:       "ingress true",
		{Service: own, Ingress: status(503)}:       "ingress true",
		{Service: own, Ingress: killed}:            "ingress true",
		{Service: own, Ingress: status(401)}:       " false",
	} {
		way.Name = "c"
		if w := Ask(t.Context(), serve(Handler(way))); fmt.Sprint(w.Broken, " ", w.Ingress != "") != want || w.Partly {
			t.Errorf("got %+v, want %q", w, want)
		}
	}
	if w := Ask(t.Context(), status(200)); w.Broken != kube.LayerNetwork {
		t.Errorf("not a canary: got %+v, want a network failure", w)
	}
}

func TestOnlyAControllerInTheClusterGetsAnIngress(t *testing.T) {
	services := []object{{"metadata": object{"namespace": "edge", "name": "ingress-nginx-controller"}, "spec": object{"clusterIP": "10.96.0.7", "ports": []any{object{"port": 80.0}}}}}
	for controller, want := range map[string]string{"k8s.io/ingress-nginx": "2 10.96.0.7:80", "ingress.k8s.aws/alb": "1 "} {
		var w Way
		made := w.Find(services, []object{{"metadata": object{"name": "class"}, "spec": object{"controller": controller}}})
		if got := fmt.Sprint(len(made), " ", w.Ingress); got != want {
			t.Errorf("%s: got %q, want %q", controller, got, want)
		}
	}
}
