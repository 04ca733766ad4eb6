package ingest

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

const encrypted = "k8s:enc:aescbc:v1:key1:x"

// object returns a stored object. metadata and more are further JSON fields, each with a leading comma.
func object(apiVersion, kind, uid, metadata, more string) string {
	return fmt.Sprintf(`{"apiVersion": %q, "kind": %q, "metadata": {"uid": %q %s} %s}`, apiVersion, kind, uid, metadata, more)
}

func ownedBy(apiVersion, kind, name, uid string) string {
	return fmt.Sprintf(`, "ownerReferences": [{"apiVersion": %q, "kind": %q, "name": %q, "uid": %q, "controller": true}]`, apiVersion, kind, name, uid)
}

// inventoryOf returns the inventory of values, whose keys are relative to /registry/.
func inventoryOf(values map[string]string) *inventory.Inventory {
	in := inventory.New()
	for _, key := range slices.Sorted(maps.Keys(values)) {
		Add(in, kube.Root+key, []byte(values[key]))
	}
	return in
}

func check(t *testing.T, what string, got, want any) {
	t.Helper()
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("%s (-want +got):\n%s", what, d)
	}
}

func TestPendingDeletionCascades(t *testing.T) {
	const deleting = `, "deletionTimestamp": "2026-01-02T03:04:05Z"`
	in := inventoryOf(map[string]string{
		"namespaces/old":         object("v1", "Namespace", "old", deleting, ""),
		"configmaps/old/inside":  object("v1", "ConfigMap", "inside", "", ""),
		"deployments/shop/web":   object("apps/v1", "Deployment", "web", deleting, ""),
		"replicasets/shop/web-1": object("apps/v1", "ReplicaSet", "web-1", ownedBy("apps/v1", "Deployment", "web", "web"), ""),
		"pods/shop/web-1-a":      object("v1", "Pod", "web-1-a", ownedBy("apps/v1", "ReplicaSet", "web-1", "web-1"), ""),
		"deployments/shop/db":    object("apps/v1", "Deployment", "db", "", ""),
		"replicasets/shop/db-1":  object("apps/v1", "ReplicaSet", "db-1", ownedBy("apps/v1", "Deployment", "db", "db"), ""),
		"replicasets/shop/db-0":  object("apps/v1", "ReplicaSet", "db-0", ownedBy("apps/v1", "Deployment", "db", "former"), ""),
	})
	check(t, "pending", slices.Sorted(maps.Keys(in.PendingDeletion())), []string{"db-0", "inside", "old", "web", "web-1", "web-1-a"})
}

func TestUnreadableOwnersAreNotMissing(t *testing.T) {
	dependent := func(uid, apiVersion, kind, name string) string {
		return object("v1", "ConfigMap", uid, ownedBy(apiVersion, kind, name, "owner of "+uid), "")
	}
	in := inventoryOf(map[string]string{
		"secrets/shop/key":           encrypted,
		"example.com/widgets/global": encrypted,
		"configmaps/shop/a":          dependent("of a secret", "v1", "Secret", "key"),
		"configmaps/shop/b":          dependent("of a widget", "example.com/v1", "Widget", "global"),
		"configmaps/shop/c":          dependent("other kind", "v1", "Service", "key"),
		"configmaps/shop/d":          dependent("other name", "v1", "Secret", "gone"),
		"configmaps/blog/e":          dependent("other namespace", "v1", "Secret", "key"),
	})
	check(t, "pending", slices.Sorted(maps.Keys(in.PendingDeletion())), []string{"other kind", "other name", "other namespace"})
	check(t, "unread", in.Unread, map[string]int{"secrets": 1, "widgets": 1})
}

func TestAbandonedVolumes(t *testing.T) {
	values := map[string]string{
		"secrets/shop/key":                      encrypted,
		"persistentvolumeclaims/shop/bound":     object("v1", "PersistentVolumeClaim", "bound", "", ""),
		"persistentvolumeclaims/shop/recreated": object("v1", "PersistentVolumeClaim", "new", "", ""),
		"persistentvolumeclaims/shop/uncertain": object("v1", "PersistentVolumeClaim", "uncertain", ownedBy("v1", "Secret", "key", "key"), ""),
	}
	for _, name := range []string{"bound", "missing", "recreated", "uncertain"} {
		values["persistentvolumes/"+name] = object("v1", "PersistentVolume", "pv-"+name, "",
			fmt.Sprintf(`, "spec": {"csi": {"driver": "disks", "volumeHandle": "disk-%s"}, "claimRef": {"namespace": "shop", "name": %[1]q, "uid": %[1]q}}`, name))
	}
	in := inventoryOf(values)
	check(t, "abandoned", slices.Sorted(maps.Keys(in.Abandoned())), []string{"missing", "recreated", "uncertain"})
	v := in.Volumes[0]
	check(t, "disk", []any{v.Claim, v.Driver, v.Handle, v.HandlePath}, []any{"shop/bound", "disks", "disk-bound", []string{"spec", "csi", "volumeHandle"}})
}

func TestWriters(t *testing.T) {
	const rbac = "rbac.authorization.k8s.io/v1"
	role := func(verb, resource string) string {
		return object(rbac, "ClusterRole", "", "", fmt.Sprintf(`, "rules": [{"verbs": [%q], "resources": [%q]}]`, verb, resource))
	}
	binding := func(role, kind, name string) string {
		return object(rbac, "RoleBinding", "", "", fmt.Sprintf(`, "roleRef": {"kind": "ClusterRole", "name": %q}, "subjects": [{"kind": %q, "name": %q}]`, role, kind, name))
	}
	in := inventoryOf(map[string]string{
		"clusterroles/write":  role("delete", "pods"),
		"clusterroles/read":   role("get", "pods"),
		"clusterroles/elect":  role("*", "leases"),
		"rolebindings/shop/a": binding("write", "ServiceAccount", "operator"),
		"rolebindings/shop/b": binding("read", "ServiceAccount", "reader"),
		"rolebindings/shop/c": binding("elect", "ServiceAccount", "candidate"),
		"rolebindings/shop/d": binding("write", "User", "system:serviceaccount:ci:runner"),
		"rolebindings/shop/e": binding("write", "Group", "system:serviceaccounts:blog"),
		"pods/blog/web":       object("v1", "Pod", "", "", ""),
		"pods/shop/web":       object("v1", "Pod", "", "", ""),
	})
	check(t, "writers", in.Writers(), []string{"blog/default", "ci/runner", "shop/operator"})
}

func TestOnlyActiveWorkloadsAreListed(t *testing.T) {
	in := inventoryOf(map[string]string{
		"minions/a":             object("v1", "Node", "", "", `, "status": {"nodeInfo": {"kubeletVersion": "v1.33.2"}, "addresses": [{"type": "InternalIP", "address": "fd00::1"}]}`),
		"minions/b":             object("v1", "Node", "", "", `, "status": {"nodeInfo": {"kubeletVersion": "v1.9.0"}}`),
		"pods/shop/runs":        object("v1", "Pod", "", ownedBy("batch/v1", "Job", "runs", ""), ""),
		"pods/shop/done":        object("v1", "Pod", "", "", `, "status": {"phase": "Succeeded"}`),
		"pods/shop/static":      object("v1", "Pod", "", `, "annotations": {"kubernetes.io/config.mirror": "x"}`, ""),
		"jobs/shop/runs":        object("batch/v1", "Job", "", "", ""),
		"jobs/shop/done":        object("batch/v1", "Job", "", "", `, "status": {"conditions": [{"type": "Complete", "status": "True"}]}`),
		"cronjobs/shop/stopped": object("batch/v1", "CronJob", "", "", `, "spec": {"suspend": true}`),
	})
	check(t, "pods, jobs and cron jobs", []int{len(in.Pods), len(in.Jobs), len(in.CronJobs)}, []int{1, 1, 0})
	check(t, "controller", in.Pods[0].Controller, "Job/runs")
	check(t, "kubelets", []any{in.Minor(), in.Nodes[0].Kubelet}, []any{33, "[fd00::1]:10250"})
}

func TestKubeletConfigPrefersTheUnversionedName(t *testing.T) {
	for want, names := range map[string][]string{"kubelet-config": {"kubelet-config", "kubelet-config-1.23"}, "kubelet-config-1.23": {"kubelet-config-1.22", "kubelet-config-1.23"}} {
		in := inventory.New()
		for _, name := range names {
			Add(in, "/registry/configmaps/kube-system/"+name, []byte(`{"apiVersion":"v1","kind":"ConfigMap","data":{"kubelet":"`+name+`"}}`))
		}
		if in.KubeletConfig != want {
			t.Errorf("%v: got %q, want %q", names, in.KubeletConfig, want)
		}
	}
}
