package execute

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/test/systemd"
)

// The steps reload systemd's units, so the test has its own systemd. They also read the host's real
// files, so the test changes a name that none of those can contain.
func TestIntegrationFilesAreReaddressedAndRestored(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	const before, after = "- --etcd-servers=https://old.salvor.invalid:2379\n", "- --etcd-servers=https://new.salvor.invalid:2379\n"
	dir := t.TempDir()
	listed, unlisted := filepath.Join(dir, "kube-apiserver.yaml"), filepath.Join(dir, "etcd.yaml")
	m := newTestHost(t, cluster.Node{APIServer: cluster.Component{StaticPod: listed}}, cluster.Member{Name: "m1", Run: cluster.Supervisor{StaticPod: unlisted}})
	m.env.Config.Moves = cluster.Moves{{From: "old.salvor.invalid", To: "new.salvor.invalid"}}
	m.must(os.WriteFile(listed, []byte(before), 0o400))
	m.must(os.WriteFile(unlisted, []byte(before), 0o600))

	change := action.ReaddressFiles{Files: []string{listed}, Aside: filepath.Join(dir, "aside")}
	undo := action.RestoreAddresses(change)
	m.is(undo, action.Yes) // nothing was changed yet
	m.is(change, action.No)
	for range 2 {
		m.passes(change)
		m.is(change, action.Yes)
	}
	wantContent(t, listed, after)
	wantContent(t, unlisted, before)
	wantContent(t, filepath.Join(change.Aside, listed), before)
	m.same("mode", m.shell("stat -c %a "+listed), "400")

	m.is(undo, action.No)
	m.passes(undo)
	m.is(undo, action.Yes)
	wantContent(t, listed, before)
	wantContent(t, filepath.Join(change.Aside+".undone", listed), after)

	// Of two deleted files, the manifest comes back disabled.
	kubeconfig := filepath.Join(dir, "admin.conf")
	undo.Files = append(undo.Files, kubeconfig)
	m.must(os.WriteFile(filepath.Join(change.Aside, kubeconfig), []byte(before), 0o400))
	m.must(os.Remove(listed))
	m.is(undo, action.No)
	m.passes(undo)
	m.is(undo, action.Yes)
	wantContent(t, filepath.Join(dir+".salvor", "kube-apiserver.yaml"), before)
	wantContent(t, kubeconfig, before)
	m.same("mode of the deleted file", m.shell("stat -c %a "+kubeconfig), "400")
}

func TestIntegrationUpdateMember(t *testing.T) {
	t.Parallel()
	m := serving(t)
	learner := m.once(action.AddLearner{Through: "m1", Name: "m2", PeerURLs: oneEtcd(t).PeerURLs}).(cluster.MemberEntry)
	update := action.UpdateMember{ID: learner.ID, Name: "m2", PeerURLs: oneEtcd(t).PeerURLs, Before: learner.PeerURLs}
	undo := action.Undo(update)[0]
	m.is(update, action.No)
	for range 2 {
		m.passes(update)
		m.becomesDone(update)
	}
	m.is(undo, action.No)
	m.passes(undo)
	m.becomesDone(undo)

	m.is(action.UpdateMember{ID: learner.ID, PeerURLs: m.env.Config.Members[0].PeerURLs}, action.No) // they are another member's
	m.waitsFor(action.UpdateMember{ID: 1, PeerURLs: update.PeerURLs}, "find a quorum that lists member")
}

func (r realAPI) testReaddressObjects() {
	pods := edit.Ref{Resource: "pods", Namespace: "kube-system"}
	addPod := func(name, app, hostIP string) edit.Ref {
		pod := pods
		pod.Name = name
		r.send(http.MethodPost, pod.Collection(), `{"metadata":{"name":%q,"labels":{"k8s-app":%q}},"spec":{"containers":[{"name":"c","image":"i"}]}}`, name, app)
		r.send(http.MethodPatch, pod.Path()+"/status", `{"status":{"hostIP":%q}}`, hostIP)
		return pod
	}
	old, moved := addPod("proxy-old", "kube-proxy", "10.0.0.1"), addPod("proxy-moved", "kube-proxy", "10.1.0.1")
	stayed, dns := addPod("proxy-stayed", "kube-proxy", "10.0.0.2"), addPod("dns", "kube-dns", "10.0.0.1")
	kubeadm := r.create(configMap("kube-system", "kubeadm-config"), `"data":{"a":"host: 10.0.0.1","b":"host: 10.0.0.11"}`)
	readdress := action.ReaddressObjects{Moves: cluster.Moves{{From: "10.0.0.1", To: "10.1.0.1"}}}

	r.passes(readdress)
	r.same("kubeadm-config", r.get(kubeadm, "data"), edit.Object{"a": "host: 10.1.0.1", "b": "host: 10.0.0.11"})
	r.gone(old)
	r.gone(moved)
	r.get(stayed)

	// When the endpoint itself has moved, every kube-proxy must read its kubeconfig again.
	info := r.create(configMap("kube-public", "cluster-info"), `"data":{"kubeconfig":"server: https://10.0.0.1:6443"}`)
	proxy := r.create(configMap("kube-system", "kube-proxy"), `"data":{"kubeconfig":"server: https://10.0.0.1:6443"}`)
	r.passes(readdress)
	for _, ref := range []edit.Ref{info, proxy} {
		r.same(ref.Name, r.get(ref, "data", "kubeconfig"), "server: https://10.1.0.1:6443")
	}
	r.gone(stayed)
	r.get(dns)
}
