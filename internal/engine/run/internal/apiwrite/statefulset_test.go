package apiwrite

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/wait"
)

const (
	podSpec   = `{"containers": [{"name": "main", "image": "good"}]}`
	claimSpec = `{"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}`
	setSpec   = `"spec": {"replicas": 3, "serviceName": "db", "selector": {"matchLabels": {"app": "db"}},
		"persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete", "whenDeleted": "Delete"},
		"template": {"metadata": {"labels": {"app": "db"}}, "spec": ` + podSpec + `},
		"volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": ` + claimSpec + `}]}`
)

func database() worklist.Ref {
	return ref("apps", "v1", "statefulsets", "StatefulSet", "default", "db")
}

func withoutControllers(t *testing.T) *cluster {
	t.Helper()
	dir := t.TempDir()
	return &cluster{t, apiserver.Start(t).Client(t), worklist.Work{From: filepath.Join(dir, "from"), Aside: filepath.Join(dir, "aside"), Manager: "salvor-test"}}
}

func (c *cluster) parse(members string) fields {
	c.Helper()
	body, err := recreate.Decode([]byte("{" + members + "}"))
	c.must(err)
	return body
}

func (c *cluster) createOwned(r worklist.Ref, members string, owners ...any) fields {
	c.Helper()
	body := c.parse(members)
	body["apiVersion"], body["kind"], body["metadata"] = r.APIVersion(), r.Kind, fields{"name": r.Name, "ownerReferences": owners}
	created, _, err := c.Create(c.Context(), r.Collection(), body, client.WriteOptions{Manager: "people"})
	c.must(err)
	return created
}

func (c *cluster) reference(r worklist.Ref) fields {
	o, _ := c.there(r)
	uid, _ := recreate.Identity(o)
	return fields{"apiVersion": r.APIVersion(), "kind": r.Kind, "name": r.Name, "uid": uid}
}

// define creates a CRD, and returns a name for an object of its kind.
func (c *cluster) define(kind, version string) worklist.Ref {
	c.Helper()
	r := ref("example.com", version, strings.ToLower(kind)+"s", kind, "default", "main")
	crd, _ := widgetCRD()
	crd.Name = r.Resource + "." + r.Group
	c.createOwned(crd, fmt.Sprintf(`"spec": {"group": %q, "scope": "Namespaced", "names": {"plural": %q, "kind": %q},
		"versions": [{"name": %q, "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}}]}`, r.Group, r.Resource, kind, version))
	wait.For(c.T, "the CRD", func() bool {
		served, _ := c.Served(c.Context(), r.Root())
		return len(served) > 0
	})
	return r
}

func TestIntegrationRecreationNeedsNoGarbageCollector(t *testing.T) {
	t.Parallel()
	c := withoutControllers(t)
	former := c.createOwned(database(), setSpec)
	uid, _ := recreate.Identity(former)
	account := ref("", "v1", "serviceaccounts", "ServiceAccount", "default", "default")
	if _, exists := c.there(account); !exists {
		c.createOwned(account, "")
	}
	dependents := map[worklist.Ref]string{
		ref("", "v1", "pods", "Pod", "default", "db-0"):                                          `"spec": ` + podSpec,
		ref("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim", "default", "data-db-0"): `"spec": ` + claimSpec,
		ref("apps", "v1", "controllerrevisions", "ControllerRevision", "default", "db-1"):        `"revision": 1, "data": {}`,
		ref("", "v1", "services", "Service", "default", "db"):                                    `"spec": {"clusterIP": "None"}`,
		ref("", "v1", "configmaps", "ConfigMap", "default", "db"):                                "",
		ref("policy", "v1", "poddisruptionbudgets", "PodDisruptionBudget", "default", "db"):      "",
		c.define("Widget", "v1"):       "",
		c.define("Gadget", "v1alpha1"): "", // not the group's preferred version
	}
	for r, members := range dependents {
		c.createOwned(r, members, fields{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "uid": uid},
			fields{"apiVersion": "v1", "kind": "ConfigMap", "name": "other", "uid": "other"})
	}
	wanted, _ := c.there(database())
	edit.Map(wanted, "spec")["podManagementPolicy"] = "Parallel"
	c.add(worklist.Recreated, database(), recreate.Edit{From: former, To: wanted}.Content())
	_, err := Create(t.Context(), c.Client, c.Work, func(int) {})
	c.must(err)
	if set, exists := c.there(database()); !exists || edit.Text(set, "spec", "podManagementPolicy") != "Parallel" {
		t.Errorf("got %v, want the new StatefulSet", set)
	}
	for r := range dependents {
		o, _ := c.there(r)
		if owners := edit.List(o, "metadata", "ownerReferences"); len(owners) != 1 || edit.Text(owners[0], "uid") != "other" {
			t.Errorf("%s has the owners %v, want only the other one", r, owners)
		}
	}
}

// That is the order if the autoscaler was rejected at first.
func TestIntegrationAutoscalerMayFollowItsStatefulSet(t *testing.T) {
	t.Parallel()
	c := withoutControllers(t)
	c.add(worklist.Created, database(), c.parse(setSpec))
	c.add(worklist.Created, ref("autoscaling", "v1", "horizontalpodautoscalers", "HorizontalPodAutoscaler", "default", "db"),
		c.parse(`"spec": {"minReplicas": 1, "maxReplicas": 5, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db"}}`))
	_, err := Create(t.Context(), c.Client, c.Work, func(int) {})
	c.must(err)
}

// The garbage collector would delete the StatefulSet with its owner, and its PVCs with it.
func TestIntegrationRollbackLeavesTheOwnerOfWhatItLeaves(t *testing.T) {
	t.Parallel()
	c, owner := withoutControllers(t), ref("", "v1", "configmaps", "ConfigMap", "default", "release")
	c.add(worklist.Created, owner, c.parse(`"data": {}`))
	c.add(worklist.Created, database(), c.parse(setSpec))
	_, err := Create(t.Context(), c.Client, c.Work, func(int) {})
	c.must(err)
	created, _ := c.there(owner)
	set, _ := c.there(database())
	uid, _ := recreate.Identity(created)
	edit.Map(set, "metadata")["ownerReferences"] = []any{fields{"apiVersion": "v1", "kind": "ConfigMap", "name": owner.Name, "uid": uid}}
	_, _, err = c.Replace(t.Context(), database().Path(), set, client.WriteOptions{Manager: "people"})
	c.must(err)
	result, err := Undo(t.Context(), c.Client, c.Work, func(int) {})
	if _, exists := c.there(owner); err != nil || !exists || len(result.Left) != 2 {
		t.Errorf("got %+v and %v, want both objects to stay", result, err)
	}
}

func TestIntegrationRollbackLeavesWhatHasComeToOwnAClaim(t *testing.T) {
	t.Parallel()
	c, role := withoutControllers(t), ref(worklist.RBACGroup, "v1", "clusterroles", "ClusterRole", "", "release")
	c.add(worklist.Created, role, c.parse(`"rules": []`))
	_, err := Create(t.Context(), c.Client, c.Work, func(int) {})
	c.must(err)
	between := ref("", "v1", "configmaps", "ConfigMap", "default", "between")
	c.createOwned(between, "", c.reference(role))
	c.createOwned(ref("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim", "default", "data"), `"spec": `+claimSpec, c.reference(between))
	result, err := Undo(t.Context(), c.Client, c.Work, func(int) {})
	if _, exists := c.there(role); err != nil || !exists || len(result.Left) != 1 || !strings.Contains(result.Left[0], "default/data") {
		t.Errorf("got %+v and %v, want the role to stay because of the PVC", result, err)
	}
}

func claimNamed(name string) worklist.Ref {
	return ref("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim", "default", name)
}

func TestIntegrationRollbackLeavesACustomResourceWithClaims(t *testing.T) {
	t.Parallel()
	c := withoutControllers(t)
	widget := c.define("Widget", "v1")
	direct, indirect := widget, widget
	direct.Name, indirect.Name = "direct", "indirect"
	for _, r := range []worklist.Ref{widget, direct, indirect} {
		c.add(worklist.Created, r, fields{})
	}
	_, err := Create(t.Context(), c.Client, c.Work, func(int) {})
	c.must(err)
	c.createOwned(claimNamed("files"), `"spec": `+claimSpec, c.reference(direct))
	c.createOwned(database(), setSpec, c.reference(indirect))
	c.createOwned(claimNamed("data-db-0"), `"spec": `+claimSpec, c.reference(database()))
	result, err := Undo(t.Context(), c.Client, c.Work, func(int) {})
	c.must(err)
	if len(result.Left) != 2 || !strings.Contains(result.Left[0], "PVCs data-db-0 of") || !strings.Contains(result.Left[1], "PVCs files of") {
		t.Errorf("got %+v, want two objects to be listed with their PVCs", result)
	}
	for r, want := range map[worklist.Ref]bool{widget: false, direct: true, indirect: true} {
		if _, exists := c.there(r); exists != want {
			t.Errorf("%s exists: %v, want %v", r, exists, want)
		}
	}
}

func TestIntegrationRollbackRemovesAStatefulSetWithItsRestoredClaims(t *testing.T) {
	t.Parallel()
	c, claim, volume := withoutControllers(t), claimNamed("data-db-0"), ref("", "v1", "persistentvolumes", "PersistentVolume", "", "disk")
	c.createOwned(volume, `"spec": {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "persistentVolumeReclaimPolicy": "Delete", "hostPath": {"path": "/data"}}`)
	c.createOwned(claimNamed("data-db-7"), `"spec": `+claimSpec) // it gets no pod, and so no owner
	c.add(worklist.Created, claim, c.parse(`"spec": `+strings.Replace(claimSpec, "{", `{"volumeName": "disk", `, 1)))
	c.add(worklist.Created, database(), c.parse(setSpec))
	_, err := Create(t.Context(), c.Client, c.Work, func(int) {})
	c.must(err)
	patch := func(r worklist.Ref, metadata fields) {
		_, err := c.Do(t.Context(), http.MethodPatch, r.Path(), fields{"metadata": metadata}, nil)
		c.must(err)
	}
	wantRollback := func(situation string, removed, left int) {
		t.Helper()
		result, err := Undo(t.Context(), c.Client, c.Work, func(int) {})
		if _, exists := c.there(database()); err != nil || result.Removed != removed || len(result.Left) != left || exists != (left > 0) {
			t.Fatalf("%s: got %+v and %v, want %d removed and %d left", situation, result, err, removed, left)
		}
	}
	patch(claim, fields{"ownerReferences": []any{c.reference(database())}, "labels": fields{"keep": "yes"}})
	wantRollback("a modified PVC", 0, 2)

	patch(claim, fields{"labels": nil})
	other := claimNamed("data-db-1")
	uid, version := recreate.Identity(c.createOwned(other, `"spec": `+claimSpec))
	wantRollback("another PVC that is about to be adopted", 0, 2)

	c.must(c.Delete(t.Context(), other.Path(), uid, version))
	wantRollback("only the restored PVC", 2, 0)
	if v, _ := c.there(volume); edit.Text(v, "spec", "persistentVolumeReclaimPolicy") != "Retain" {
		t.Errorf("got the volume %v, want it to be retained", v)
	}
}
