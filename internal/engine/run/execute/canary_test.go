package execute

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/canary"
	"github.com/salvor-project/salvor/test/wait"
)

func canaryService(name string) edit.Ref { return canary.Way{Name: name}.AddService().Object }

// canaryObjects returns all objects with a canary's label.
func (r realAPI) canaryObjects(name string) (out []string) {
	for _, of := range canary.Resources() {
		for _, o := range r.names(of.Collection() + "?labelSelector=" + canary.Label + "%3D" + name) {
			out = append(out, of.Resource+"/"+o)
		}
	}
	return out
}

func (r realAPI) testStartAndEndCanary() {
	a := action.StartCanary{Name: "bird", Programs: map[string]string{"w-2": "/two/salvor", "w-1": "/one/salvor"}}
	r.refuses(a, "get the version of the container runtime")
	r.same("objects after a refusal", r.canaryObjects(a.Name), []string(nil))
	r.runtime()
	r.passes(action.StartCanary{Name: "another-bird"})
	for range 2 {
		r.passes(a)
		r.same("objects", r.canaryObjects(a.Name), []string{"services/bird", "deployments/bird-0", "deployments/bird-1", "networkpolicies/bird"})
	}
	pod := r.get(edit.Ref{Group: "apps", Resource: "deployments", Namespace: canary.Namespace, Name: "bird-1"}, "spec", "template", "spec")
	r.same("program and image", []string{edit.Text(pod, "volumes", "name=salvor", "hostPath", "path"), edit.Text(pod, "containers", "name=canary", "image")},
		[]string{"/two/salvor", "salvor.test/pause:1"})
	if told, ip := fmt.Sprint(edit.Get(pod, "containers", "name=canary", "command")), r.get(canaryService(a.Name), "spec", "clusterIP"); !strings.Contains(told, fmt.Sprint(ip, ":80")) {
		r.Errorf("the pod's command is %s, want it to have the Service's address %s", told, ip)
	}
	r.canaryPod(a.Name, "") // there is no kubelet and no garbage collector to remove it
	for range 2 {
		r.passes(action.Undo(a)[0])
		r.same("objects at the end", r.canaryObjects(a.Name), []string(nil))
	}
	r.same("objects of another canary", r.canaryObjects("another-bird"), []string{"services/another-bird", "networkpolicies/another-bird"})
}

// testCanaryNotAdmitted checks that a policy rejection skips the canary, while a dead webhook fails
// it.
func (r realAPI) testCanaryNotAdmitted() {
	const spec = `{"containers":[{"name":"c","image":"i"}]}`
	r.runtime()
	r.node(r.name, "True", time.Now(), time.Now())
	r.forbid(edit.Ref{Resource: "pods", Namespace: canary.Namespace, Name: "forbidden"}, spec)
	r.passes(action.StartCanary{Name: "forbidden", Programs: map[string]string{r.name: "/salvor"}})
	r.same("objects", r.canaryObjects("forbidden"), []string{"services/forbidden"})
	if got := r.do(action.WalkCanary{Name: "forbidden"}).(action.CanaryWalked); !strings.Contains(got.Untried, "not here") {
		r.Errorf("got %+v, want the policy's message", got)
	}
	r.deadWebhook(edit.Ref{Resource: "pods", Namespace: canary.Namespace, Name: "hooked"}, spec)
	r.waitsFor(action.StartCanary{Name: "hooked"}, "failed calling webhook")
	r.same("objects", r.canaryObjects("hooked"), []string(nil))
}

// canaryPod creates a canary pod on this node, with the given status.
func (r realAPI) canaryPod(name, status string) edit.Ref {
	at := edit.Ref{Resource: "pods", Namespace: canary.Namespace, Name: name}
	r.send(http.MethodPost, at.Collection(), `{"metadata":{"name":%q,"labels":{%q:%[1]q}},"spec":{"nodeName":%[3]q,"containers":[{"name":"canary","image":"i"}]}}`, name, canary.Label, r.name)
	r.send(http.MethodPatch, at.Path()+"/status", `{"status":{%s}}`, status)
	wait.For(r, "the API server's cache, which a walk reads, to have the status", func() bool {
		cached, err := r.List(r.Context(), at.Collection()+"?resourceVersion=0&fieldSelector=metadata.name%3D"+name)
		return err == nil && len(cached) == 1 && edit.Get(cached[0], "metadata", "resourceVersion") == r.get(at, "metadata", "resourceVersion")
	})
	return at
}

// startedCanary creates the canary's Service and a Ready node.
func (r realAPI) startedCanary() action.WalkCanary {
	r.node(r.name, "True", time.Now(), time.Now())
	r.do(editing(canary.Way{Name: r.name}.AddService()))
	return action.WalkCanary{Name: r.name, Program: filepath.Join(r.TempDir(), "bin", "salvor")}
}

// runningCanary also creates a pod, which behaves like the real one and has its own address.
func (r realAPI) runningCanary(ip string, w canary.Way) action.WalkCanary {
	a := r.startedCanary()
	l, err := net.Listen("tcp", fmt.Sprint(ip, ":", canary.Port))
	r.must(err)
	s := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(out http.ResponseWriter, q *http.Request) {
		if _, err := os.Stat(a.Program); err != nil {
			http.Error(out, "a pod does not run without its binary", http.StatusInternalServerError)
			return
		}
		canary.Handler(w).ServeHTTP(out, q)
	})}
	go func() { _ = s.Serve(l) }()
	r.Cleanup(func() { _ = s.Close() })
	r.canaryPod(r.name, `"podIP":"`+ip+`","containerStatuses":[{"name":"canary","state":{"running":{}}}]`)
	return a
}

// testCanaryWithoutAddress checks that a walk does not pass merely because the kubelet has logged no failure.
func (r realAPI) testCanaryWithoutAddress() {
	a := r.startedCanary()
	r.canaryPod(r.name, `"containerStatuses":[{"name":"canary","state":{"waiting":{}}}]`)
	w := walker{walkCanary: walkCanary{a}, env: r.env, node: *r.localNode(), api: r.Client, progress: ignoreProgress,
		layers: map[kube.Layer]layerState{kube.LayerNetwork: {restarted: true}}, restartedAt: time.Now()}
	if err := w.try(r.Context(), r.Context()); err == nil || !strings.Contains(err.Error(), "no IP address") {
		r.Errorf("got %v, want an error about the pod's address", err)
	}
}

// fakeLayer returns an address that routes to the canary whenever works returns true.
func (r realAPI) fakeLayer(works func() bool) string {
	s := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, _ *http.Request) {
		if works() {
			fmt.Fprint(out, r.name)
		}
	}))
	r.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func (r realAPI) testCanarySkipped() {
	a := action.WalkCanary{Name: r.name, Program: filepath.Join(r.TempDir(), "salvor")}
	r.waitsFor(a, "the canary was not started")
	r.do(editing(canary.Way{Name: r.name}.AddService()))
	r.deadNode(r.name)
	r.same("result", r.do(a), action.CanaryWalked{Untried: "the node is not Ready", UntriedText: i18n.Textf("the node is not Ready")})
}

func (r realAPI) testCanaryWithoutPod() {
	a := r.startedCanary()
	r.waitsFor(a, "check the controller manager and the scheduler")
	status := r.canaryPod(r.name, "").Path() + "/status"
	r.waitsFor(a, "the canary pod is not running")
	r.send(http.MethodPatch, status, `{"status":{"containerStatuses":[{"name":"canary","state":{"waiting":{"reason":"ContainerCreating"}}}]}}`)
	r.waitsFor(a, "stuck at network: the pod has no IP address")
	r.send(http.MethodPatch, status, `{"status":{"podIP":%q}}`, lostAddress)
	r.waitsFor(a, "is not running: map[waiting:map[reason:ContainerCreating]]")
}

func (r realAPI) testWalkCanary() {
	var works atomic.Bool
	way, runtime := canary.Way{Name: r.name, Service: r.fakeLayer(works.Load)}, r.runtime(sandbox{name: "kube-system/kube-proxy-x"})
	a := r.runningCanary("127.0.0.2", way)
	r.waitsFor(a, "the canary is stuck at proxy")
	works.Store(true)
	r.same("result", r.do(a), action.CanaryWalked{Way: way})
	r.same("restarted before the timeout", runtime.stopped(), []string(nil))
	if left, err := exists(a.Program); left || err != nil {
		r.Errorf("the binary was left behind: %v", err)
	}
}

// testStuckLayerRestartedOnce uses a negative Turn to skip the wait.
func (r realAPI) testStuckLayerRestartedOnce() {
	var asked atomic.Int32
	way := canary.Way{Name: r.name, Ingress: r.fakeLayer(func() bool { return asked.Add(1) > 18 }), IngressNamespace: "edge"} // in the fourth walk
	runtime := r.runtime(sandbox{name: "edge/ingress-nginx"}, sandbox{name: "shop/ingress-nginx"}, sandbox{name: "edge/web"})
	a := r.runningCanary("127.0.0.3", way)
	a.Turn = -int(layerTimeout / restartStagger)
	want := []string{"edge/ingress-nginx"}
	r.same("result", r.do(a), action.CanaryWalked{Way: way, Restarted: want})
	r.same("restarted", runtime.stopped(), want)
}

// testFlakyLayerRestarted checks that intermittent failures cause a restart. Only for the proxy do
// they mean that the fault is on another node.
func (r realAPI) testFlakyLayerRestarted() {
	var asked atomic.Int32
	var fixed atomic.Bool
	way := canary.Way{Name: r.name, DNS: r.fakeLayer(func() bool { return asked.Add(1)%2 == 0 || fixed.Load() })}
	runtime := r.runtime(sandbox{name: "kube-system/coredns-x"})
	runtime.mu.Lock()
	runtime.onStop = func() { fixed.Store(true) }
	runtime.mu.Unlock()
	a, begin := r.runningCanary("127.0.0.4", way), time.Now()
	a.Turn = 1 - int(layerTimeout/restartStagger)
	r.same("result", r.do(a), action.CanaryWalked{Way: way, Restarted: []string{"kube-system/coredns-x"}})
	if took := time.Since(begin); took < restartStagger {
		r.Errorf("it was restarted after %s, before its stagger delay", took)
	}
}

func (r realAPI) testPodsWithoutNetworkRestarted() {
	pod := func(name, spec, ip string) sandbox {
		return sandbox{name: r.name + "/" + name, uid: r.uid(r.pod(name, r.name, spec, "")), ip: ip}
	}
	l, err := net.Listen("tcp", "127.0.0.6:9")
	r.must(err)
	defer l.Close()
	runtime := r.runtime(pod("lost", "", lostAddress), pod("refuses", "", "127.0.0.5"), pod("accepts", "", "127.0.0.6"), pod("of-the-host", "", ""),
		pod("job", `"restartPolicy":"Never",`, lostAddress), sandbox{name: "unknown/to-the-api", ip: lostAddress})
	way, want := canary.Way{Name: r.name}, []string{r.name + "/lost"}
	r.same("result", r.do(r.runningCanary("127.0.0.5", way)), action.CanaryWalked{Way: way, Restarted: want})
	r.same("restarted", runtime.stopped(), want)
}

func TestLayerToRestart(t *testing.T) {
	const turn = 2
	for _, x := range []struct {
		broken kube.Layer
		long   time.Duration
		want   kube.Layer
	}{
		{kube.LayerProxy, layerTimeout - 1, ""}, {kube.LayerProxy, layerTimeout, kube.LayerProxy},
		{kube.LayerProxy, 2 * layerTimeout, kube.LayerProxy}, {kube.LayerProxy, 2*layerTimeout + 1, kube.LayerNetwork},
		{kube.LayerNetwork, layerTimeout, kube.LayerNetwork},
		{kube.LayerDNS, layerTimeout + turn*restartStagger - 1, ""}, {kube.LayerDNS, layerTimeout + turn*restartStagger, kube.LayerDNS}, {kube.LayerDNS, time.Hour, kube.LayerDNS},
		{kube.LayerIngress, layerTimeout + turn*restartStagger - 1, ""}, {kube.LayerIngress, layerTimeout + turn*restartStagger, kube.LayerIngress},
	} {
		if got := (walkCanary{action.WalkCanary{Turn: turn}}).layerToRestart(x.broken, x.long); got != x.want {
			t.Errorf("%s broken for %s: got %q, want %q", x.broken, x.long, got, x.want)
		}
	}
}

func TestBriefCanaryEndsAfterItsLastRestart(t *testing.T) {
	for broken, limit := range map[kube.Layer]time.Duration{kube.LayerDNS: 2*layerTimeout + restartStagger, kube.LayerProxy: 3*layerTimeout + 1} {
		a := walkCanary{action.WalkCanary{LastTurn: 1, Brief: true}}
		if a.givesUp(broken, limit-1) || !a.givesUp(broken, limit) || (walkCanary{}).givesUp(broken, walkTimeout) {
			t.Errorf("%s: want only a brief canary to give up, after %s", broken, limit)
		}
	}
}

func TestBrokenLayerIsReportedOnce(t *testing.T) {
	var told []string
	w := walker{layers: map[kube.Layer]layerState{kube.LayerDNS: {brokenSince: time.Now().Add(-noticeTime)}},
		progress: func(p transport.Progress) { told = append(told, p.Obstacle.String()) }}
	for _, layer := range []kube.Layer{kube.LayerProxy, kube.LayerDNS, kube.LayerDNS} {
		w.noteFailure(canary.Result{Broken: layer, Why: "no such host"})
	}
	if len(told) != 1 || !strings.HasSuffix(told[0], "dns: no such host") {
		t.Errorf("got %q, want one line about DNS", told)
	}
}

func TestRestartLayerSelectsLocalPods(t *testing.T) {
	m := newTestHost(t, cluster.Node{})
	runtime := m.runtime(sandbox{name: "kube-system/kube-proxy-x"}, sandbox{name: "kube-system/kube-proxy-static", static: true},
		sandbox{name: "kube-system/calico-node-x"}, sandbox{name: "kube-system/calico-typha-x"}, sandbox{name: "kube-system/coredns-x"},
		sandbox{name: "edge/ingress-controller"}, sandbox{name: "shop/ingress-controller"}, sandbox{name: "shop/db"})
	for layer, want := range map[kube.Layer]string{kube.LayerProxy: "kube-system/kube-proxy-x", kube.LayerNetwork: "kube-system/calico-node-x",
		kube.LayerDNS: "kube-system/coredns-x", kube.LayerIngress: "edge/ingress-controller"} {
		named, err := m.env.restartLayer(t.Context(), layer, "edge")
		m.must(err)
		m.same("named", named, []string{want})
		m.same("stopped", runtime.gracePeriods(), map[string][]int64{want: {10}})
	}
}

// testPlaceBinary checks the hard link, and the copy to another file system, which /run is here.
func (r realAPI) testPlaceBinary() {
	own, err := os.Executable()
	r.must(err)
	for _, dir := range []string{r.TempDir(), "/run"} {
		path := filepath.Join(dir, "bin", "salvor")
		r.must(placeBinary(path))
		r.shell("test -x " + path + "; cmp " + own + " " + path)
		first, err := os.Stat(path)
		r.must(errors.Join(err, placeBinary(path)))
		if next, err := os.Stat(path); err != nil || !os.SameFile(first, next) {
			r.Errorf("%s was replaced under its pod: %v", path, err)
		}
		if placeBinary(filepath.Join(path, "below")) == nil {
			r.Error("placeBinary succeeded under a regular file, want an error")
		}
	}
}
