package quarantine

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/kube/inventory/ingest"
)

const (
	rbac = "rbac.authorization.k8s.io"

	deadNode     = "/registry/minions/w-2"
	oldWriter    = "/registry/pods/shop/db-0"
	jobPod       = "/registry/pods/shop/invoice"
	webPod       = "/registry/pods/shop/web"
	usedVolume   = "/registry/persistentvolumes/used"
	orphanVolume = "/registry/persistentvolumes/orphan"
	webhook      = "/registry/validatingwebhookconfigurations/policy"
	gcBinding    = "/registry/clusterrolebindings/system:controller:generic-garbage-collector"
	argoBinding  = "/registry/clusterrolebindings/argocd"
	lease        = "/registry/leases/kube-system/kube-scheduler"
)

// store holds a cluster's objects as etcd does, by key.
type store map[string][]byte

// put stores an object whose UID is its name. fields is the JSON of everything but its metadata.
func (s store) put(ref edit.Ref, kind, fields string) {
	version := "v1"
	if ref.Group != "" {
		version = ref.Group + "/v1"
	}
	s[ref.Key()] = fmt.Appendf(nil, `{"apiVersion":%q,"kind":%q,"metadata":{"namespace":%q,"name":%[4]q,"uid":%[4]q},%s}`,
		version, kind, ref.Namespace, ref.Name, fields)
}

func (s store) bind(name, namespace, account string) {
	s.put(edit.Ref{Group: rbac, Resource: "clusterrolebindings", Name: name}, "ClusterRoleBinding", fmt.Sprintf(
		`"roleRef":{"kind":"ClusterRole","name":"admin"},"subjects":[{"kind":"ServiceAccount","namespace":%q,"name":%q}]`, namespace, account))
}

// restored returns data from a backup of Kubernetes 1.minor. It has one example of each hazard.
func restored(minor int) store {
	s := store{}
	for _, name := range []string{"w-1", "w-2"} {
		s.put(edit.Ref{Resource: "nodes", Name: name}, "Node",
			fmt.Sprintf(`"status":{"nodeInfo":{"kubeletVersion":"v1.%d.0"},"conditions":[{"type":"Ready","status":"True"}]}`, minor))
	}
	for name, spec := range map[string]string{
		"db-0":    `"volumes":[{"name":"data","persistentVolumeClaim":{"claimName":"data"}}]`,
		"invoice": `"restartPolicy":"Never"`,
		"web":     `"restartPolicy":"Always"`,
	} {
		s.put(edit.Ref{Resource: "pods", Namespace: "shop", Name: name}, "Pod", `"spec":{"nodeName":"w-1",`+spec+`},"status":{"phase":"Running"}`)
	}
	s.put(edit.Ref{Resource: "persistentvolumeclaims", Namespace: "shop", Name: "data"}, "PersistentVolumeClaim", `"spec":{"volumeName":"used"}`)
	for volume, claim := range map[string]string{"used": "data", "orphan": "deleted"} {
		s.put(edit.Ref{Resource: "persistentvolumes", Name: volume}, "PersistentVolume", fmt.Sprintf(
			`"spec":{"persistentVolumeReclaimPolicy":"Delete","claimRef":{"namespace":"shop","name":%[1]q,"uid":%[1]q}}`, claim))
	}
	s.put(edit.Ref{Group: admission, Resource: "validatingwebhookconfigurations", Name: "policy"}, "ValidatingWebhookConfiguration",
		`"webhooks":[{"name":"check","failurePolicy":"Fail","timeoutSeconds":10,"clientConfig":{"service":{"namespace":"shop","name":"hook"}}}]`)
	s.put(edit.Ref{Group: "coordination.k8s.io", Resource: "leases", Namespace: "kube-system", Name: "kube-scheduler"}, "Lease", `"spec":{}`)
	s.put(edit.Ref{Group: rbac, Resource: "clusterroles", Name: "admin"}, "ClusterRole", `"rules":[{"verbs":["*"],"resources":["*"]}]`)
	s.bind("argocd", "argocd", "application-controller")
	for _, name := range []string{"generic-garbage-collector", "validatingadmissionpolicy-status-controller"} {
		s.bind(controllerRole+name, "kube-system", name)
	}
	return s
}

// present is the cluster at the time of the restore: w-2 is gone, and a newer pod uses the PVC.
func present() Present {
	return Present{Case: "case", Now: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), Silent: []string{"w-2"},
		Running: map[string][]cluster.RunningPod{"w-1": {{Namespace: "shop", Name: "db-new", UID: "db-new", Volumes: []string{"used"}}}}}
}

func (s store) inventory() *inventory.Inventory {
	in := inventory.New()
	for _, key := range slices.Sorted(maps.Keys(s)) {
		ingest.Add(in, key, s[key])
	}
	return in
}

func (s store) apply(t *testing.T, edits []edit.Edit) {
	t.Helper()
	for _, e := range edits {
		key := e.Object.Key()
		value, err := api.StoredEdit(e).Apply(s[key])
		if err != nil {
			t.Fatal(err)
		}
		if s[key] = value; value == nil {
			delete(s, key)
		}
	}
}

func (s store) quarantine(t *testing.T, now Present) Proposal {
	t.Helper()
	p := Propose(s.inventory(), now)
	s.apply(t, p.Edits)
	return p
}

// lift lifts waves or objects, and returns the notes for the operator.
func (s store) lift(t *testing.T, names ...string) []i18n.Text {
	t.Helper()
	liftings, notes, err := Lift(s.inventory(), names, present().Now)
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range liftings {
		s.apply(t, l.Edits)
	}
	return notes
}

// expect checks a field of an object, formatted with %v.
func (s store) expect(t *testing.T, want, key string, path ...string) {
	t.Helper()
	var o edit.Object
	if err := json.Unmarshal(s[key], &o); err != nil {
		t.Fatalf("%s: %v", key, err)
	}
	if got := fmt.Sprint(edit.Get(o, path...)); got != want {
		t.Errorf("%s %v: got %s, want %s", key, path, got, want)
	}
}

func expectMessage(t *testing.T, all []i18n.Text, want i18n.Text) {
	t.Helper()
	if !slices.ContainsFunc(all, func(got i18n.Text) bool { return got.String() == want.String() }) {
		t.Errorf("got %q, want %q among them", all, want)
	}
}
