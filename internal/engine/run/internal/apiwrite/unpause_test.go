package apiwrite

import (
	"context"
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/test/apiserver"
)

func capiCluster(name string) worklist.Ref {
	return ref("cluster.x-k8s.io", "v1", "clusters", "Cluster", "default", name)
}

func composite(name string) worklist.Ref {
	return ref("example.org", "v1", "xnetworks", "XNetwork", "default", name)
}

// newRestore returns an empty restore into the same API server.
func (c *cluster) newRestore(t *testing.T) *cluster {
	dir := t.TempDir()
	return &cluster{t, c.Client, worklist.Work{From: dir + "/from", Aside: dir + "/aside", Manager: "salvor-" + worklist.Digest([]byte(dir))[:8]}}
}

func (c *cluster) create() {
	c.Helper()
	_, err := Create(c.Context(), c.Client, c.Work, func(int) {})
	c.must(err)
}

// addTree adds a Cluster, a composite resource and a last object, and returns the first two.
func (c *cluster) addTree(name string) (owner, network worklist.Ref) {
	finalized := func() fields { return fields{"finalizers": []any{"example.org/cleanup"}} }
	applied := finalized() // its managers are restored too
	applied["managedFields"] = []any{fields{"manager": "gitops", "operation": "Apply", "apiVersion": "example.org/v1", "fieldsType": "FieldsV1",
		"fieldsV1": fields{"f:spec": fields{"f:compositionRef": fields{"f:name": fields{}}}}}}
	c.add(worklist.Created, capiCluster(name), fields{"metadata": finalized(), "spec": fields{}, "status": fields{"phase": "Provisioned"}})
	c.add(worklist.Created, composite(name), fields{"metadata": applied, "spec": fields{"compositionRef": fields{"name": "aws"}}})
	c.add(worklist.Created, ref("", "v1", "configmaps", "ConfigMap", "default", name), fields{})
	return capiCluster(name), composite(name)
}

// interrupt runs the restore until n objects exist.
func (c *cluster) interrupt(n int) {
	c.Helper()
	ctx, stop := context.WithCancel(c.Context())
	defer stop()
	_, err := Create(ctx, c.Client, c.Work, func(written int) {
		if written == n {
			stop()
		}
	})
	if !errors.Is(err, context.Canceled) {
		c.Fatalf("got %v, want context.Canceled", err)
	}
}

// wantPause checks the pause field of objects, which is absent if want is nil, and Salvor's annotation.
func (c *cluster) wantPause(want any, byRestore bool, all ...worklist.Ref) {
	c.Helper()
	for _, r := range all {
		live, _ := c.there(r)
		got := edit.Get(live, "spec", "paused")
		if text := edit.Text(live, "metadata", "annotations", "crossplane.io/paused"); text != "" {
			got = text == "true"
		}
		if live == nil || got != want || recreate.IsPausedUntilRestored(live) != byRestore {
			c.Errorf("%s: got %v, want the pause %v, by the restore: %v", r, live, want, byRestore)
		}
	}
}

func TestIntegrationPausedUntilRestored(t *testing.T) {
	t.Parallel()
	base := (&cluster{Client: apiserver.Start(t).Client(t)}).newRestore(t)
	for _, r := range []worklist.Ref{capiCluster(""), composite("")} {
		crd, body := widgetCRD()
		crd.Name = r.Resource + "." + r.Group
		spec := edit.Map(body, "spec")
		spec["group"], spec["names"] = r.Group, fields{"plural": r.Resource, "kind": r.Kind}
		edit.Map(edit.List(spec, "versions")[0])["subresources"] = fields{"status": fields{}}
		base.add(worklist.Created, crd, body)
	}
	base.create()
	for name, test := range map[string]func(*cluster){
		"resume": (*cluster).testResumeUnpauses, "own pause": (*cluster).testOwnPauseIsKept, "rejected": (*cluster).testRejectionKeepsPause,
		"rollback": (*cluster).testRollbackOfPaused, "another restore": (*cluster).testAnotherRestoreUnpauses, "existing": (*cluster).testExistingIsPaused,
	} {
		t.Run(name, func(t *testing.T) { test(base.newRestore(t)) })
	}
}

func (c *cluster) testResumeUnpauses() {
	owner, network := c.addTree("resumed")
	c.interrupt(2)
	c.wantPause(true, true, owner, network)
	c.must(os.Truncate(writeLogPath(c.Aside), 0)) // as after a power failure
	c.create()
	c.wantPause(nil, false, owner, network)
	if live, _ := c.there(network); !recreate.Wrote(live, c.Manager) || !recreate.Wrote(live, "gitops") {
		c.Errorf("got %v, want both field managers", live)
	}
	if undone, err := Undo(c.Context(), c.Client, c.Work, func(int) {}); err != nil || undone.Removed != 3 {
		c.Errorf("Undo = %+v, %v; want 3 removed, because lifting a pause is no modification", undone, err)
	}
}

func (c *cluster) testOwnPauseIsKept() {
	c.add(worklist.Created, capiCluster("on"), fields{"spec": fields{"paused": true}})
	c.add(worklist.Created, capiCluster("off"), fields{"spec": fields{"paused": false}})
	c.add(worklist.Created, composite("on"), fields{"metadata": fields{"annotations": fields{"crossplane.io/paused": "true"}},
		"spec": fields{"compositionRef": fields{"name": "aws"}}})
	c.interrupt(2)
	c.wantPause(true, true, capiCluster("on"), capiCluster("off"))
	c.create()
	c.wantPause(true, false, capiCluster("on"), composite("on"))
	c.wantPause(false, false, capiCluster("off"))
}

func (c *cluster) testRejectionKeepsPause() {
	owner, network := c.addTree("rejected")
	c.add(worklist.Created, conf("no-namespace"), fields{})
	if _, err := Create(c.Context(), c.Client, c.Work, func(int) {}); err == nil || !strings.Contains(err.Error(), "2 objects stay paused") {
		c.Errorf("got %v, want an error that mentions the pause", err)
	}
	c.wantPause(true, true, owner, network)
}

// A paused controller would never remove its finalizer.
func (c *cluster) testRollbackOfPaused() {
	owner, network := c.addTree("undone")
	c.interrupt(2)
	_, err := c.Do(c.Context(), http.MethodDelete, network.Path(), nil, nil) // by a rollback that was interrupted
	c.must(err)
	if undone, err := Undo(c.Context(), c.Client, c.Work, func(int) {}); err != nil || undone.Removed != 1 || len(undone.Left) > 0 {
		c.Errorf("Undo = %+v, %v; want the Cluster removed", undone, err)
	}
	c.wantPause(nil, false, owner, network)
	if _, there := c.there(owner); there {
		c.Errorf("%s is not being deleted", owner)
	}
	if some, _, err := NeedsUndo(c.Context(), c.Client, c.Work); err != nil || some {
		c.Errorf("NeedsUndo = %v, %v; want false", some, err)
	}
}

func (c *cluster) testAnotherRestoreUnpauses() {
	owner, _ := c.addTree("abandoned")
	c.interrupt(2)
	next := c.newRestore(c.T)
	body := fields{"apiVersion": owner.APIVersion(), "kind": owner.Kind, "metadata": fields{"name": owner.Name, "namespace": owner.Namespace}, "spec": fields{}}
	answer, err := recreate.NewAPI(c.Client).Try(c.Context(),
		recreate.Question{Objects: []recreate.Object{{Ref: owner, Body: body}}, Conflict: recreate.Skip, Manager: next.Manager})
	if err != nil || answer.Tried[0].Change != worklist.Replaced {
		c.Fatalf("got %+v, %v; want a replacement", answer, err)
	}
	next.add(worklist.Replaced, owner, answer.Tried[0].Body)
	next.create()
	c.wantPause(nil, false, owner)
}

// A merge keeps the live object's own pause, and a rollback brings back the object as it was.
func (c *cluster) testExistingIsPaused() {
	merged, replaced := capiCluster("merged"), capiCluster("replaced")
	for r, paused := range map[worklist.Ref]any{merged: true, replaced: false} {
		_, _, err := c.Create(c.Context(), r.Collection(), fields{"apiVersion": r.APIVersion(), "kind": r.Kind, "metadata": fields{"name": r.Name},
			"spec": fields{"paused": paused}}, client.WriteOptions{Manager: "people"})
		c.must(err)
	}
	c.add(worklist.Replaced, replaced, fields{"spec": fields{"old": "a"}})
	c.add(worklist.Merged, merged, fields{"spec": fields{"old": "b"}})
	c.interrupt(1)
	c.wantPause(true, true, replaced)
	c.create()
	c.wantPause(nil, false, replaced)
	c.wantPause(true, false, merged)
	if undone, err := Undo(c.Context(), c.Client, c.Work, func(int) {}); err != nil || undone.Restored != 2 {
		c.Errorf("Undo = %+v, %v; want 2 restored", undone, err)
	}
	c.wantPause(false, false, replaced)
}
