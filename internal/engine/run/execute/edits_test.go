package execute

import (
	"net/http"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/apiwrite"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func editing(all ...edit.Edit) action.EditObjects { return action.EditObjects{Edits: all} }

func change(at edit.Ref, fields ...edit.Field) edit.Edit {
	return edit.Edit{Op: edit.Change, Object: at, Fields: fields}
}

func adding(at edit.Ref) edit.Edit {
	return edit.Edit{Op: edit.Add, Object: at, Body: edit.Object{"metadata": edit.Object{"name": at.Name}, "data": edit.Object{"a": "added"}}}
}

func (r realAPI) testEditAndUndo() {
	added := configMap(r.name, "added")
	changed, parked := r.create(configMap(r.name, "changed"), `"data":{"a":"old"}`), r.create(configMap(r.name, "parked"), `"data":{"a":"kept"}`)
	a := editing(adding(added), change(changed, edit.Set("old", "new", "data", "a")), edit.Edit{Op: edit.Park, Object: parked, Body: r.get(parked).(edit.Object)})
	r.is(a, action.No)
	r.do(editing(a.Edits[:2]...)) // as if killed after two edits
	r.is(a, action.No)
	versions := func() []any {
		return []any{r.get(added, "metadata", "resourceVersion"), r.get(changed, "metadata", "resourceVersion")}
	}
	first := versions()
	for range 2 {
		r.same("result", r.counts(a, "1/3 objects, 2/3 objects, 3/3 objects"), Edited{})
		r.is(a, action.Yes)
	}
	r.same("versions of what was edited before", versions(), first)
	r.same("values", []any{r.get(added, "data", "a"), r.get(changed, "data", "a")}, []any{"added", "new"})
	r.gone(parked)

	r.once(action.Undo(a)[0])
	r.same("values after the undo", []any{r.get(changed, "data", "a"), r.get(parked, "data", "a")}, []any{"old", "kept"})
	r.gone(added)
	r.same("the undo of a forced edit", action.Undo(editing(change(changed, edit.Force("x", "data", "a")))), []action.Action(nil))
	r.waitsFor(editing(adding(configMap("no-namespace", "x"))), "add configmaps/no-namespace/x: ")
}

func (r realAPI) testEditKeepsPodNetworksApart() {
	node := func(name string) edit.Ref { return edit.Ref{Resource: "nodes", Name: r.name + "-" + name} }
	recreating := func(network string) action.EditObjects {
		e := adding(node("deleted"))
		e.Body = edit.Object{"metadata": e.Body["metadata"], "spec": edit.Object{"podCIDR": network}}
		return editing(e)
	}
	r.create(node("joined"), `"spec":{"podCIDR":"10.244.0.0/24"}`)
	r.refuses(recreating("10.244.0.0/24"), "the Node pod-network-joined now has the pod network")
	r.gone(node("deleted"))
	r.once(recreating("10.244.1.0/24"))
	r.same("pod network", r.get(node("deleted"), "spec", "podCIDR"), "10.244.1.0/24")
	for _, name := range []string{"joined", "deleted"} {
		r.once(editing(edit.Edit{Op: edit.Park, Object: node(name)}))
	}
}

func (r realAPI) testEditKeepsForeignChanges() {
	at := r.create(configMap(r.name, "shared"), `"data":{"a":"old","b":"theirs"}`)
	a := editing(change(at, edit.Set("old", "new", "data", "a"), edit.Set("old", "new", "data", "b")))
	left := Edited{Left: []string{"configmaps/others/shared data.b"}}
	r.same("result", r.once(a), left)
	r.same("result of Done", r.is(a, action.Yes), left)

	another := []edit.Field{edit.Set(nil, "another", "metadata", "uid")}
	for _, e := range []edit.Edit{
		{Op: edit.Park, Object: at, If: another},
		{Op: edit.Change, Object: at, If: another, Fields: []edit.Field{edit.Force("x", "data", "a")}},
		adding(at),
		change(configMap(r.name, "absent"), edit.Force("x", "data", "a")),
	} {
		r.is(editing(e), action.Yes)
		r.do(editing(e))
	}
	r.same("data", r.get(at, "data"), edit.Object{"a": "new", "b": "theirs"})
	r.gone(configMap(r.name, "absent"))
}

func (r realAPI) testEditWaitsForFinalizers() {
	at := r.create(configMap(r.name, "held"), `"data":{}`)
	r.send(http.MethodPatch, at.Path(), `{"metadata":{"finalizers":["example.com/hold"]}}`)
	park, add := editing(edit.Edit{Op: edit.Park, Object: at}), editing(adding(at))
	r.waitsFor(park, "the edit has not taken effect (finalizers: [example.com/hold])")
	r.is(park, action.No)
	r.is(add, action.No)
	r.is(editing(edit.Edit{Op: edit.Park, Object: at, If: []edit.Field{edit.Set(nil, "another", "metadata", "uid")}}), action.Yes)
	r.waitsFor(add, "being deleted")
	r.send(http.MethodPatch, at.Path(), `{"metadata":{"finalizers":null}}`)
	r.is(park, action.Yes)
	r.once(add)
}

// pvc creates a PVC and removes its finalizer, because no controller would do that here.
func (r realAPI) pvc(name string) edit.Ref {
	at := r.create(edit.Ref{Resource: "persistentvolumeclaims", Namespace: r.name, Name: name}, `"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}`)
	r.send(http.MethodPatch, at.Path(), `{"metadata":{"finalizers":null}}`)
	return at
}

func (r realAPI) testPVCInUseNotParked() {
	used, free, namesake := r.pvc("data"), r.pvc("free"), r.create(configMap(r.name, "data"), `"data":{}`)
	r.pod("db", r.name, `"volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}],`, "")
	r.refuses(editing(edit.Edit{Op: edit.Park, Object: used}, edit.Edit{Op: edit.Park, Object: free}), "pod db uses the PVC data; scale its workload to 0")
	r.same("claims after the refusal", r.names(used.Collection()), []string{"data", "free"})
	r.once(editing(edit.Edit{Op: edit.Park, Object: free}, edit.Edit{Op: edit.Park, Object: namesake}, change(used, edit.Set(nil, "yes", "metadata", "labels", "seen"))))
	r.same("claims", r.names(used.Collection()), []string{"data"})
}

// testRefusedRebindUndo checks that the undo works while the pod is running, because it leaves the
// PVC alone.
func (r realAPI) testRefusedRebindUndo() {
	claim, first := r.pvc("data"), configMap(r.name, "made-first")
	r.send(http.MethodPatch, claim.Path(), `{"spec":{"volumeName":"old"}}`)
	r.pod("db", r.name, `"volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}],`, "")
	on := func(volume string) []edit.Field { return []edit.Field{edit.Force(volume, "spec", "volumeName")} }
	body, uid := r.get(claim).(edit.Object), r.uid(claim)
	a := editing(adding(first), edit.Edit{Op: edit.Park, Object: claim, Body: body, If: on("old")}, edit.Edit{Op: edit.Add, Object: claim, Body: body, If: on("new")})
	r.refuses(a, "pod db uses the PVC data")
	r.is(action.Undo(a)[0], action.No)
	r.do(action.Undo(a)[0])
	r.gone(first)
	r.same("the claim", r.uid(claim), uid)
}

func (r realAPI) testAwaitField() {
	at := r.create(configMap(r.name, "state"), `"data":{"phase":"Pending"}`)
	a := action.AwaitField{Object: at, Path: []string{"data", "phase"}, Value: "Bound", Final: []string{"Lost"}}
	r.is(a, action.No)
	r.waitsFor(a, `configmaps/field/state has data.phase "Pending"`)
	r.send(http.MethodPatch, at.Path(), `{"data":{"phase":"Lost"}}`)
	r.is(a, action.No)
	r.refuses(a, `"Lost", which is final`)
	r.send(http.MethodPatch, at.Path(), `{"data":{"phase":"Bound"}}`)
	r.passes(a)
	r.is(a, action.Yes)
	r.localNode().API = "https://" + r.closedPort()
	r.is(a, action.No)
	r.waitsFor(a, "connection refused")
}

func (r realAPI) testMakeObjectsAndUndo() {
	dir, at := r.TempDir(), configMap(r.name, "deleted")
	content, err := recreate.Encode(edit.Object{"apiVersion": "v1", "kind": "ConfigMap", "metadata": edit.Object{"name": at.Name, "namespace": at.Namespace}, "data": edit.Object{"a": "back"}})
	r.must(err)
	item := worklist.Item{Ref: worklist.Ref{Version: "v1", Resource: at.Resource, Kind: "ConfigMap", Namespace: at.Namespace, Name: at.Name}, Change: worklist.Created, SHA256: worklist.Digest(content)}
	a := action.MakeObjects{Work: worklist.Work{Objects: []worklist.Item{item}, From: filepath.Join(dir, "from"), Aside: filepath.Join(dir, "aside"), Manager: "salvor-case"}}
	bring := func() { nodetest.Write(r.T, filepath.Join(a.From, "pack"), string(content)+"\n") }
	back := action.Undo(a)[0]
	r.is(a, action.No)
	r.is(back, action.Yes)
	for range 2 {
		bring()
		r.is(a, action.No) // not done while the staged contents, which may be secrets, still exist
		r.same("result", r.counts(a, "1/1 objects"), apiwrite.CreateResult{Created: 1})
		r.same("result of Done", r.is(a, action.Yes), apiwrite.CreateResult{Created: 1})
	}
	r.same("value", r.get(at, "data", "a"), "back")
	r.is(back, action.No)
	r.counts(back, "1/1 objects")
	r.is(back, action.Yes)
	r.do(back)
	r.gone(at)
	r.is(a, action.No)
}
