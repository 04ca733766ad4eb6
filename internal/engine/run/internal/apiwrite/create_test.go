package apiwrite

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/test/apiserver"
)

type fields = map[string]any

// cluster is a real API server, and the objects to write through it.
type cluster struct {
	*testing.T
	*client.Client
	worklist.Work
}

func (c *cluster) add(change worklist.Change, r worklist.Ref, body fields) {
	c.Helper()
	body["apiVersion"], body["kind"] = r.APIVersion(), r.Kind
	m, _ := body["metadata"].(fields)
	if m == nil {
		m = fields{}
	}
	m["name"] = r.Name
	if r.Namespace != "" {
		m["namespace"] = r.Namespace
	}
	body["metadata"] = m
	b, err := recreate.Encode(body)
	c.must(err)
	c.must(os.MkdirAll(c.From, 0o700))
	c.must(os.WriteFile(filepath.Join(c.From, worklist.Digest(b)), append(b, '\n'), 0o600))
	c.Objects = append(c.Objects, worklist.Item{Ref: r, Change: change, SHA256: worklist.Digest(b)})
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) there(r worklist.Ref) (fields, bool) {
	c.Helper()
	o, there, err := c.Object(c.Context(), r.Path())
	c.must(err)
	if there && recreate.Terminating(o) { // no controller finalizes a namespace here
		there = false
	}
	return o, there
}

func ref(group, version, resource, kind, namespace, name string) worklist.Ref {
	return worklist.Ref{Group: group, Version: version, Resource: resource, Kind: kind, Namespace: namespace, Name: name}
}

func conf(name string) worklist.Ref { return ref("", "v1", "configmaps", "ConfigMap", "shop", name) }

func shop() worklist.Ref { return ref("", "v1", "namespaces", "Namespace", "", "shop") }

func widgetCRD() (worklist.Ref, fields) {
	return ref("apiextensions.k8s.io", "v1", "customresourcedefinitions", "CustomResourceDefinition", "", "widgets.example.com"),
		fields{"spec": fields{"group": "example.com", "scope": "Namespaced", "names": fields{"plural": "widgets", "singular": "widget", "kind": "Widget", "listKind": "WidgetList"},
			"versions": []any{fields{"name": "v1", "served": true, "storage": true, "schema": fields{"openAPIV3Schema": fields{"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}}}}
}

// The test creates a CRD, a namespace, an owner and its dependent, and changes an existing object.
// It is interrupted and resumed. It then undoes everything that no other client has changed.
func TestIntegrationCreateAndUndo(t *testing.T) {
	t.Parallel()
	s := apiserver.Start(t)
	dir := t.TempDir()
	c := &cluster{t, s.Client(t), worklist.Work{From: filepath.Join(dir, "from"), Aside: filepath.Join(dir, "aside"), Manager: "salvor-test"}}
	ctx := t.Context()
	inDefault := ref("", "v1", "configmaps", "ConfigMap", "default", "there")
	before, _, err := c.Create(ctx, inDefault.Collection(), fields{"apiVersion": "v1", "kind": "ConfigMap", "metadata": fields{"name": "there"}, "data": fields{"a": "before", "b": "stays"}}, client.WriteOptions{Manager: "people"})
	c.must(err)

	crd, body := widgetCRD()
	widget := ref("example.com", "v1", "widgets", "Widget", "shop", "main")
	owned := fields{"metadata": fields{"ownerReferences": []any{fields{"apiVersion": "example.com/v1", "kind": "Widget", "name": "main", "uid": "old", "controller": true}}}, "data": fields{"p": "1"}}
	c.add(worklist.Created, crd, body)
	c.add(worklist.Created, shop(), fields{})
	c.add(worklist.Created, widget, fields{"spec": fields{"size": 3}})
	c.add(worklist.Created, conf("owned"), owned)
	c.add(worklist.Created, conf("alone"), fields{"data": fields{"x": "y"}})
	c.add(worklist.Merged, inDefault, fields{"data": fields{"a": "old"}})

	// Interrupt after the fourth object.
	cut, stop := context.WithCancel(ctx)
	if _, err := Create(cut, c.Client, c.Work, func(n int) {
		if n == 4 {
			stop()
		}
	}); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v, want context.Canceled", err)
	}
	if all, err := AllPresent(ctx, c.Client, c.Work); err != nil || all {
		t.Errorf("AllPresent after an interruption = %v, %v; want false", all, err)
	}
	c.must(os.Truncate(writeLogPath(c.Aside), 0)) // as after a power failure
	made, err := Create(ctx, c.Client, c.Work, func(int) {})
	c.must(err)
	if made.Created != 6 || len(made.CreatedByOthers) > 0 {
		t.Errorf("got %+v, want 6 objects written", made)
	}
	if _, err := os.Stat(c.From); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the contents were not deleted: %v", err)
	}
	if all, err := AllPresent(ctx, c.Client, c.Work); err != nil || !all {
		t.Errorf("AllPresent = %v, %v; want true", all, err)
	}
	w, _ := c.there(widget)
	uid, _ := recreate.Identity(w)
	o, _ := c.there(conf("owned"))
	refs, _ := o["metadata"].(fields)["ownerReferences"].([]any)
	if len(refs) != 1 || refs[0].(fields)["uid"] != uid {
		t.Errorf("the owner is %v, want %s", refs, uid)
	}
	if now, _ := c.there(inDefault); cmp.Diff(fields{"a": "old", "b": "stays"}, now["data"]) != "" {
		t.Errorf("got merged data %v, want a: old and b: stays", now["data"])
	}

	// Without the write log, nothing is touched.
	lost := c.Work
	lost.Aside = filepath.Join(dir, "cleaned-up")
	if taken, err := Undo(ctx, c.Client, lost, func(int) {}); err != nil || taken.Removed+taken.Restored > 0 || len(taken.Left) != 1 {
		t.Errorf("Undo without the log = %+v, %v; want no change and one note", taken, err)
	}

	// Another client changes one object, which also keeps its namespace from being deleted.
	alone, _ := c.there(conf("alone"))
	alone["data"] = fields{"x": "changed"}
	_, _, err = c.Replace(ctx, conf("alone").Path(), alone, client.WriteOptions{Manager: "people"})
	c.must(err)
	taken, err := Undo(ctx, c.Client, c.Work, func(int) {})
	c.must(err)
	if taken.Removed != 3 || taken.Restored != 1 || len(taken.Left) != 2 {
		t.Errorf("Undo = %+v, want 3 removed, 1 restored and 2 left", taken)
	}
	for r, want := range map[worklist.Ref]bool{crd: false, shop(): true, widget: false, conf("owned"): false, conf("alone"): true} {
		if _, there := c.there(r); there != want {
			t.Errorf("%s exists: %v, want %v", r, there, want)
		}
	}
	now, _ := c.there(inDefault)
	if d := cmp.Diff(recreate.UserFields(inDefault, before), recreate.UserFields(inDefault, now)); d != "" {
		t.Errorf("the restored object differs: %s", d)
	}
	if some, _, err := NeedsUndo(ctx, c.Client, c.Work); err != nil || some {
		t.Errorf("NeedsUndo = %v, %v; want false", some, err)
	}
	again, err := Undo(ctx, c.Client, c.Work, func(int) {})
	if err != nil || again.Removed+again.Restored > 0 {
		t.Errorf("second Undo = %+v, %v; want no change", again, err)
	}
}

// The error names the rejected object, and all other objects are created.
func TestIntegrationRefused(t *testing.T) {
	t.Parallel()
	s := apiserver.Start(t)
	dir := t.TempDir()
	c := &cluster{t, s.Client(t), worklist.Work{From: filepath.Join(dir, "from"), Aside: filepath.Join(dir, "aside"), Manager: "salvor-test"}}
	c.add(worklist.Created, conf("no-namespace"), fields{})
	good := ref("", "v1", "services", "Service", "default", "good")
	service := func() fields {
		return fields{"spec": fields{"type": "NodePort", "clusterIP": "10.96.5.5", "ports": []any{fields{"port": 80, "nodePort": 30555}}}}
	}
	thief := service()
	thief["metadata"] = fields{"name": "thief"}
	_, _, err := c.Create(t.Context(), good.Collection(), thief, client.WriteOptions{Manager: "people"})
	c.must(err)
	c.add(worklist.Created, good, service()) // its address and port were taken since the plan was made
	_, err = Create(t.Context(), c.Client, c.Work, func(int) {})
	if err == nil || !strings.Contains(err.Error(), "1 of 2 objects could not be created") || !strings.Contains(err.Error(), `"shop" not found`) {
		t.Errorf("got %v, want an error about the missing namespace", err)
	}
	if _, there := c.there(good); !there {
		t.Error("the other object was not created")
	}
	if _, err := os.Stat(c.From); err != nil {
		t.Errorf("the contents were deleted, so a retry is impossible: %v", err)
	}
	_, _, err = c.Create(t.Context(), shop().Collection(), fields{"apiVersion": "v1", "kind": "Namespace", "metadata": fields{"name": "shop"}}, client.WriteOptions{Manager: "people"})
	c.must(err)
	if made, err := Create(t.Context(), c.Client, c.Work, func(int) {}); err != nil || made.Created != 2 {
		t.Errorf("after the fix: got %+v, %v; want 2 objects written", made, err)
	}
}

// An object that was changed after an interruption, before its write was recorded, is not undone.
func TestIntegrationAdopted(t *testing.T) {
	t.Parallel()
	s := apiserver.Start(t)
	dir := t.TempDir()
	c := &cluster{t, s.Client(t), worklist.Work{From: filepath.Join(dir, "from"), Aside: filepath.Join(dir, "aside"), Manager: "salvor-test"}}
	for _, name := range []string{"changed", "untouched"} {
		c.add(worklist.Created, ref("", "v1", "configmaps", "ConfigMap", "default", name), fields{"data": fields{"a": "b"}})
	}
	_, err := Create(t.Context(), c.Client, c.Work, func(int) {})
	c.must(err)
	changed := c.Objects[0].Ref
	o, _ := c.there(changed)
	o["data"] = fields{"a": "changed"}
	time.Sleep(1100 * time.Millisecond) // managed fields have timestamps in whole seconds
	_, _, err = c.Replace(t.Context(), changed.Path(), o, client.WriteOptions{Manager: "people"})
	c.must(err)
	c.must(os.Truncate(writeLogPath(c.Aside), 0))
	taken, err := Undo(t.Context(), c.Client, c.Work, func(int) {})
	if err != nil || taken.Removed != 1 || len(taken.Left) != 1 || !strings.Contains(taken.Left[0], "default/changed") {
		t.Errorf("Undo = %+v, %v; want one removed and the changed one left", taken, err)
	}
}

// Undoing a PVC keeps its volume, which may have new data.
func TestIntegrationUndoRetainsVolume(t *testing.T) {
	t.Parallel()
	s := apiserver.Start(t)
	dir := t.TempDir()
	c := &cluster{t, s.Client(t), worklist.Work{From: filepath.Join(dir, "from"), Aside: filepath.Join(dir, "aside"), Manager: "salvor-test"}}
	volume := ref("", "v1", "persistentvolumes", "PersistentVolume", "", "disk")
	capacity := fields{"storage": "1Gi"}
	_, _, err := c.Create(t.Context(), volume.Collection(), fields{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": fields{"name": "disk"},
		"spec": fields{"capacity": capacity, "accessModes": []any{"ReadWriteOnce"}, "persistentVolumeReclaimPolicy": "Delete", "hostPath": fields{"path": "/data"}}}, client.WriteOptions{Manager: "people"})
	c.must(err)
	claim := ref("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim", "default", "data")
	c.add(worklist.Created, claim, fields{"spec": fields{"volumeName": "disk", "accessModes": []any{"ReadWriteOnce"}, "resources": fields{"requests": capacity}}})
	_, err = Create(t.Context(), c.Client, c.Work, func(int) {})
	c.must(err)
	taken, err := Undo(t.Context(), c.Client, c.Work, func(int) {})
	if err != nil || taken.Removed != 1 {
		t.Errorf("Undo = %+v, %v; want one removed", taken, err)
	}
	if v, there := c.there(volume); !there || v["spec"].(fields)["persistentVolumeReclaimPolicy"] != "Retain" {
		t.Errorf("got volume spec %v, want the Retain policy", v["spec"])
	}
}

// An object that existed before does not count as done until it is changed.
func TestIntegrationUnchangedIsNotDone(t *testing.T) {
	t.Parallel()
	s := apiserver.Start(t)
	dir := t.TempDir()
	c := &cluster{t, s.Client(t), worklist.Work{From: filepath.Join(dir, "from"), Aside: filepath.Join(dir, "aside"), Manager: "salvor-test"}}
	there := ref("", "v1", "configmaps", "ConfigMap", "default", "there")
	_, _, err := c.Create(t.Context(), there.Collection(), fields{"apiVersion": "v1", "kind": "ConfigMap", "metadata": fields{"name": "there"}}, client.WriteOptions{Manager: "people"})
	c.must(err)
	c.add(worklist.Merged, there, fields{"data": fields{"a": "old"}})
	c.must(os.Rename(c.From, c.From+".lost"))
	if _, err := Create(t.Context(), c.Client, c.Work, func(int) {}); err == nil {
		t.Error("Create succeeded without contents, want an error")
	}
	if all, err := AllPresent(t.Context(), c.Client, c.Work); err != nil || all {
		t.Errorf("AllPresent before the change = %v, %v; want false", all, err)
	}
	c.must(os.Rename(c.From+".lost", c.From))
	_, err = Create(t.Context(), c.Client, c.Work, func(int) {})
	c.must(err)
	if all, err := AllPresent(t.Context(), c.Client, c.Work); err != nil || !all {
		t.Errorf("AllPresent after the change = %v, %v; want true", all, err)
	}
}

// Otherwise a StatefulSet would create an empty PVC in place of its own, and a dependent would
// permanently lose its owner.
func TestIntegrationRejectedObjectBlocksDependents(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := &cluster{t, apiserver.Start(t).Client(t), worklist.Work{From: filepath.Join(dir, "from"), Aside: filepath.Join(dir, "aside"), Manager: "salvor-test"}}
	set, labels := ref("apps", "v1", "statefulsets", "StatefulSet", "shop", "db"), fields{"a": "b"}
	claim := recreate.Object{Ref: ref("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim", "shop", "data-db-0"), Body: fields{}} // not valid
	body := fields{"spec": fields{"selector": fields{"matchLabels": labels},
		"template": fields{"metadata": fields{"labels": labels}, "spec": fields{"containers": []any{fields{"name": "c", "image": "i"}}}},
		"volumeClaimTemplates": []any{fields{"metadata": fields{"name": "data"},
			"spec": fields{"accessModes": []any{"ReadWriteOnce"}, "resources": fields{"requests": fields{"storage": "1Gi"}}}}}}}
	c.add(worklist.Created, shop(), fields{})
	c.add(worklist.Created, claim.Ref, claim.Body)
	c.add(worklist.Created, set, body)
	c.add(worklist.Created, conf("owned"), fields{"metadata": fields{"ownerReferences": []any{fields{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "uid": "old"}}}})
	c.add(worklist.Created, conf("alone"), fields{})
	if _, err := Create(t.Context(), c.Client, c.Work, func(int) {}); err == nil || !strings.Contains(err.Error(), "depends on PersistentVolumeClaim data-db-0") {
		t.Errorf("got %v, want an error that names the PVC", err)
	}
	for r, want := range map[worklist.Ref]bool{set: false, conf("owned"): false, conf("alone"): true} {
		if _, there := c.there(r); there != want {
			t.Errorf("%s exists: %v, want %v", r, there, want)
		}
	}
	// Now that the namespace exists, a dry run predicts the same result.
	a, err := recreate.NewAPI(c.Client).Try(t.Context(), recreate.Question{Objects: []recreate.Object{claim, {Ref: set, Body: body}}, Manager: c.Manager})
	if err != nil || len(a.Tried) != 2 || a.Tried[1].Why != recreate.WhyClaim {
		t.Errorf("the dry run does not leave the set alone: %+v, %v", a.Tried, err)
	}
}

// A resume must not take a custom resource as done while its status is missing.
func TestIntegrationRejectedStatusIsNotDone(t *testing.T) {
	t.Parallel()
	c := &cluster{t, apiserver.Start(t).Client(t), worklist.Work{From: t.TempDir(), Aside: t.TempDir(), Manager: "salvor-test"}}
	crd, body := widgetCRD()
	edit.Map(body, "spec")["versions"] = []any{fields{"name": "v1", "served": true, "storage": true, "subresources": fields{"status": fields{}},
		"schema": fields{"openAPIV3Schema": fields{"type": "object", "properties": fields{"status": fields{"type": "object", "minProperties": 2, "x-kubernetes-preserve-unknown-fields": true}}}}}}
	widget := ref("example.com", "v1", "widgets", "Widget", "default", "main")
	c.add(worklist.Created, crd, body)
	c.add(worklist.Created, widget, fields{"metadata": fields{"labels": fields{"app": "shop"}}, "status": fields{"phase": "Ready"}})
	mistyped := ref("example.com", "v1", "widgets", "Widget", "default", "mistyped")
	c.add(worklist.Created, mistyped, fields{"status": "text"})
	for _, run := range []string{"first run", "resume", "resume after a kill"} {
		if run == "resume after a kill" { // right after the create request
			live, _ := c.there(mistyped)
			c.must(os.Remove((&writeLog{dir: c.Aside}).unfinishedPath(live)))
		}
		_, err := Create(t.Context(), c.Client, c.Work, func(int) {})
		if _, there := c.there(widget); err == nil || !strings.Contains(err.Error(), "2 of 3") || !there {
			t.Fatalf("%s: Create = %v, and the object exists: %t; want two failures and the object", run, err, there)
		}
	}
	if all, err := AllPresent(t.Context(), c.Client, c.Work); err != nil || all {
		t.Errorf("AllPresent = %v, %v; want false", all, err)
	}

	// For another case, both objects are another client's.
	c.Aside, c.Manager = t.TempDir(), "salvor-other"
	if made, err := Create(t.Context(), c.Client, c.Work, func(int) {}); err != nil || made.Created != 0 {
		t.Errorf("another case: Create = %+v, %v; want nothing created and no error", made, err)
	}
}
