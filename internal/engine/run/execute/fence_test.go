package execute

import (
	"net/http"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/test/systemd"
)

func (r realAPI) deadNode(name string) edit.Ref {
	r.Helper()
	return r.node(name, "Unknown", time.Now().Add(-time.Hour), time.Now().Add(-25*time.Second))
}

func (r realAPI) outOfService(node edit.Ref) bool {
	return r.get(node, "spec", "taints", "key="+nodehealth.OutOfService, "effect") == "NoExecute"
}

// testLiveNodeNotFenced checks that a live node is not released, because its pods would run twice
// on one volume.
func (r realAPI) testLiveNodeNotFenced() {
	old := time.Now().Add(-time.Hour)
	ready, unwell, cutOff := r.node("alive-ready", "True", old, old), r.node("alive-unwell", "False", old, time.Now().Add(time.Hour)), r.deadNode("alive-cut-off")
	for _, n := range []edit.Ref{ready, unwell, cutOff} {
		r.pod(n.Name, n.Name, "", "")
	}
	r.waitsFor(action.AwaitNotReady{Node: ready.Name}, "node alive-ready is Ready")
	r.waitsFor(action.AwaitNotReady{Node: "alive-absent"}, "or no longer exists")
	r.passes(action.AwaitNotReady{Node: cutOff.Name})
	r.waitsFor(action.ReleaseNode{Node: ready.Name}, "is Ready, or is still renewing its lease")
	r.waitsFor(action.ReleaseNode{Node: unwell.Name}, "is Ready, or is still renewing its lease")
	for _, address := range []string{r.listens().Addr().String(), r.closedPort()} { // only a running kernel refuses connections
		r.refuses(action.ReleaseNode{Node: cutOff.Name, Silent: []string{address}}, "the host is not powered off: "+address+" still responds")
	}
	for _, n := range []edit.Ref{ready, unwell, cutOff} {
		r.is(action.ReleaseNode{Node: n.Name}, action.No)
		if r.outOfService(n) || r.get(edit.Ref{Resource: "pods", Namespace: r.name, Name: n.Name}, "metadata", "deletionTimestamp") != nil {
			r.Errorf("%s is tainted, or its pod deleted", n)
		}
	}
}

func (r realAPI) testReleaseDeadNode() {
	node, a := r.deadNode(r.name), action.ReleaseNode{Node: r.name}
	r.node("release-neighbour", "True", time.Now(), time.Now())
	r.is(a, action.No)
	for name, toleration := range map[string]string{
		"goes":             `{"key":"other","operator":"Exists"}`,
		"goes-by-effect":   `{"operator":"Exists","effect":"NoSchedule"}`,
		"goes-terminating": `{"operator":"Exists"}`,
		"stays-anywhere":   `{"operator":"Exists"}`,
		"stays-here":       `{"key":"` + nodehealth.OutOfService + `","operator":"Exists","effect":"NoExecute"}`,
	} {
		r.pod(name, r.name, `"tolerations":[`+toleration+`],`, "")
	}
	pods := r.pod("stays-elsewhere", "release-neighbour", "", "").Collection()
	r.send(http.MethodDelete, pods+"/goes-terminating", "{}")
	attach := func(node string) edit.Ref {
		return r.create(edit.Ref{Group: "storage.k8s.io", Resource: "volumeattachments", Name: node}, `"spec":{"attacher":"csi","nodeName":%q,"source":{"persistentVolumeName":"disk-of-%[1]s"}}`, node)
	}
	attach("release-neighbour")
	attached := attach(r.name)
	r.waitsFor(a, "volume disk-of-release is still attached")
	r.same("pods", r.names(pods), []string{"stays-anywhere", "stays-elsewhere", "stays-here"})
	r.is(a, action.No)
	r.send(http.MethodDelete, attached.Path(), "{}")
	r.is(a, action.Yes)
	r.pod("goes-late", r.name, "", "")
	r.is(a, action.No)
	for range 2 {
		r.passes(a)
		r.is(a, action.Yes)
	}
	if !r.outOfService(node) {
		r.Errorf("got taints %v, want out-of-service", r.get(node, "spec", "taints"))
	}
}

func (r realAPI) testReplacementPodNotDeleted() {
	first := r.get(r.pod("db-0", r.name, "", "")).(edit.Object)
	r.must(forceDelete(r.Context(), r.Client, first))
	next := r.pod("db-0", "another", "", "")
	if err := forceDelete(r.Context(), r.Client, first); !client.HasStatus(err, http.StatusConflict) || r.get(next, "metadata", "deletionTimestamp") != nil {
		r.Errorf("got %v, want a conflict and the successor left alone", err)
	}
}

func (r realAPI) testFenceSilentHost() {
	silent, node := []string{lostAddress + ":22"}, r.deadNode(r.name)
	r.same("result", r.do(action.RunHook{Command: []string{"echo", "off"}, Silences: silent}), note{"off"})
	if r.passes(action.ReleaseNode{Node: r.name, Silent: silent}); !r.outOfService(node) {
		r.Error("the node is not tainted as out of service")
	}
}

// synctest skips the ten-second timeout.
func TestFenceHookMustPowerOffHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, ran := newTestHost(t, cluster.Node{}), filepath.Join(t.TempDir(), "ran")
		m.refuses(action.RunHook{Command: []string{"sh", "-c", "echo no controller; exit 3"}}, "exit status 3: no controller")
		m.refuses(action.RunHook{Command: []string{"sh", "-c", "echo once >>" + ran}, Silences: []string{m.listens().Addr().String()}}, "timed out after 10s: the host is not powered off")
		wantContent(t, ran, "once\n")
	})
}

func TestIntegrationProveIdle(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	systemd.Service(t, "kubelet", "ExecStart=/bin/sleep 300")
	m := newTestHost(t, cluster.Node{CRI: filepath.Join(t.TempDir(), "none.sock")})
	m.refuses(action.ProveIdle{}, "get the version of the container runtime") // containers outlive the runtime
	m.runtime(sandbox{name: "shop/db"})
	m.refuses(action.ProveIdle{}, "1 pod is still running there")
	m.runtime(sandbox{name: "kube-system/etcd", static: true})
	m.passes(action.ProveIdle{})
	m.shell("systemctl start kubelet")
	m.refuses(action.ProveIdle{}, "its kubelet is active")
}
