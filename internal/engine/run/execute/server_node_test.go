package execute

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

func (r realAPI) testKeepNode() {
	a, ref := action.KeepNode{Node: r.name}, edit.Ref{Resource: "nodes", Name: r.name}
	get := func() edit.Object {
		node, _, err := r.Object(r.Context(), ref.Path())
		r.must(err)
		return node
	}
	r.do(a)
	r.same("a Node was invented", get() != nil, false)
	r.send(http.MethodPost, ref.Collection(), `{"metadata":{"name":%q,"labels":{"rack":"7"},"finalizers":["example.com/member"]},
		"status":{"conditions":[{"type":"Ready","status":"True"}]}}`, r.name)
	original := get()
	r.do(a)
	r.same("a Node that was not deleted", get(), original)

	finish := func() { r.must(saveAndFinishDeletion(r.Context(), r.Client, ref, get(), keepNode{a}.savedCopy(r.env))) }
	for _, beforeInterruption := range []func(){func() {}, finish} {
		r.send(http.MethodDelete, ref.Path(), "{}")
		beforeInterruption()
		r.do(a)
		kept := get()
		r.same("deletion", edit.Get(kept, "metadata", "deletionTimestamp"), nil)
		r.same("copy", []any{edit.WithoutServerFields(kept), kept["status"]}, []any{edit.WithoutServerFields(original), original["status"]})
	}
	r.env.Config.Members = []cluster.Member{{Host: r.name, Run: cluster.Supervisor{Distribution: cluster.K3s}}}
	r.env.Config.Kubernetes.Nodes = append(r.env.Config.Kubernetes.Nodes, cluster.Node{Host: r.name})
	for _, want := range [][]string{nil, {r.name}} {
		s, err := CheckService(r.Context(), r.env, action.ServiceWanted{Nodes: []string{r.name}})
		r.must(err)
		r.same("deleted servers", s.DeletedServers, want)
		r.send(http.MethodDelete, ref.Path(), "{}")
	}
	finish()
}

func TestRebuildCancelsTheRemovalOfMembers(t *testing.T) {
	m := cluster.Member{Name: "m1", Host: "m1", Run: cluster.Supervisor{Distribution: cluster.K3s}}
	cfg := cluster.Config{Members: []cluster.Member{m}, Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{{Host: "m1"}}}}
	stored := []byte(`{"apiVersion":"v1","kind":"Node","metadata":{"name":"m1","deletionTimestamp":"2026-01-01T00:00:00Z",
		"deletionGracePeriodSeconds":0,"annotations":{"etcd.k3s.cattle.io/remove":"true","rack":"7"}}}`)
	h := testHost{T: t}
	for _, e := range (buildMember{action.BuildMember{KeepNodes: true}}).registrationEdits(cfg) {
		if strings.HasSuffix(e.Key, "/minions/m1") {
			var err error
			stored, err = e.Value(stored)
			h.must(err)
		}
	}
	var node struct{ Metadata json.RawMessage }
	h.must(json.Unmarshal(stored, &node))
	h.same("metadata", string(node.Metadata), `{"annotations":{"rack":"7"},"name":"m1"}`)
}
