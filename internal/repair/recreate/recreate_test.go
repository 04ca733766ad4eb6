package recreate

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// parseObject builds an Object from JSON. Its resource is the plural of its kind.
func parseObject(t *testing.T, group, text string) Object {
	t.Helper()
	var body map[string]any
	if err := json.Unmarshal([]byte(text), &body); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	m := edit.Map(body, "metadata")
	kind, _ := body["kind"].(string)
	namespace, _ := m["namespace"].(string)
	name, _ := m["name"].(string)
	return Object{Ref: worklist.Ref{Group: group, Version: "v1", Resource: strings.ToLower(kind) + "s", Kind: kind, Namespace: namespace, Name: name}, Body: body}
}

func encoded(t *testing.T, body map[string]any) string {
	t.Helper()
	b, err := Encode(body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// Clean removes what the API server sets, and nothing else.
func TestClean(t *testing.T) {
	const set = `"uid":"u","resourceVersion":"7","generation":2,"creationTimestamp":"2026-01-01T00:00:00Z","managedFields":[{}]`
	for name, x := range map[string]struct{ group, before, after string }{
		"deployment": {"apps", `{"kind":"Deployment","metadata":{"name":"a","labels":{"x":"y"},"finalizers":["f"],` + set + `},"spec":{"replicas":3},"status":{"replicas":3}}`,
			`{"kind":"Deployment","metadata":{"finalizers":["f"],"labels":{"x":"y"},"name":"a"},"spec":{"replicas":3}}`},
		"being deleted": {"", `{"kind":"ConfigMap","metadata":{"name":"a","deletionTimestamp":"2026-01-01T00:00:00Z","deletionGracePeriodSeconds":0,"finalizers":["f"]}}`,
			`{"kind":"ConfigMap","metadata":{"name":"a"}}`},
		"namespace": {"", `{"kind":"Namespace","metadata":{"name":"a"},"spec":{"finalizers":["kubernetes"]},"status":{"phase":"Active"}}`, `{"kind":"Namespace","metadata":{"name":"a"}}`},
		"job": {"batch", `{"kind":"Job","metadata":{"name":"a","labels":{"batch.kubernetes.io/controller-uid":"u","mine":"1"}},"spec":{"selector":{"matchLabels":{"batch.kubernetes.io/controller-uid":"u"}},
			"template":{"metadata":{"labels":{"controller-uid":"u"}},"spec":{}}}}`,
			`{"kind":"Job","metadata":{"labels":{"mine":"1"},"name":"a"},"spec":{"template":{"spec":{}}}}`},
		"job with its own selector": {"batch", `{"kind":"Job","metadata":{"name":"a"},"spec":{"manualSelector":true,"selector":{"matchLabels":{"a":"b"}}}}`,
			`{"kind":"Job","metadata":{"name":"a"},"spec":{"manualSelector":true,"selector":{"matchLabels":{"a":"b"}}}}`},
		"claim": {"", `{"kind":"PersistentVolumeClaim","metadata":{"name":"a","annotations":{"pv.kubernetes.io/bind-completed":"yes"}},"spec":{"volumeName":"v"}}`,
			`{"kind":"PersistentVolumeClaim","metadata":{"name":"a"},"spec":{"volumeName":"v"}}`},
		"volume": {"", `{"kind":"PersistentVolume","metadata":{"name":"v"},"spec":{"persistentVolumeReclaimPolicy":"Delete","claimRef":{"name":"a","namespace":"n","uid":"u","resourceVersion":"3"}}}`,
			`{"kind":"PersistentVolume","metadata":{"name":"v"},"spec":{"claimRef":{"name":"a","namespace":"n"},"persistentVolumeReclaimPolicy":"Retain"}}`},
	} {
		o := parseObject(t, x.group, x.before)
		Clean(o)
		if d := cmp.Diff(x.after, encoded(t, o.Body)); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
}

// TestSkipReason checks which objects are left for something else to recreate.
func TestSkipReason(t *testing.T) {
	const owned = `"ownerReferences":[{"apiVersion":"apps/v1","kind":"Deployment","name":"web","uid":"u","controller":true}]`
	const byOperator = `"ownerReferences":[{"apiVersion":"db.example.com/v1","kind":"Database","name":"main","uid":"u","controller":true}]`
	bootstrapToken := func(expiration string) string {
		return `{"kind":"Secret","metadata":{"name":"bootstrap-token-abcdef"},"type":"bootstrap.kubernetes.io/token",` +
			`"data":{"expiration":"` + base64.StdEncoding.EncodeToString([]byte(expiration)) + `"}}`
	}
	for _, x := range []struct {
		group, text string
		children    bool
		want        Why
	}{
		{"apps", `{"kind":"Deployment","metadata":{"name":"web"}}`, false, ""},
		{"apps", `{"kind":"DaemonSet","metadata":{"name":"salvor-1","namespace":"kube-system","labels":{"salvor-canary":"salvor-1"}}}`, false, WhyCanary},
		{"", `{"kind":"ConfigMap","metadata":{"name":"salvor-canary-case","namespace":"kube-system"}}`, false, WhyCanary},
		{"", `{"kind":"ConfigMap","metadata":{"name":"salvor-canary-mine","namespace":"shop"}}`, false, ""},
		{"apps", `{"kind":"ReplicaSet","metadata":{"name":"web-1",` + owned + `}}`, false, WhyChild},
		{"apps", `{"kind":"ReplicaSet","metadata":{"name":"web-1",` + owned + `}}`, true, ""},
		{"", `{"kind":"Secret","metadata":{"name":"password",` + byOperator + `}}`, false, ""},
		{"", `{"kind":"Pod","metadata":{"name":"main-0",` + byOperator + `}}`, false, WhyChild},
		{"", `{"kind":"Pod","metadata":{"name":"etcd-cp-1","annotations":{"kubernetes.io/config.mirror":"x"}}}`, true, WhyNode},
		{"", `{"kind":"Pod","metadata":{"name":"once"},"status":{"phase":"Succeeded"}}`, false, WhyFinished},
		{"batch", `{"kind":"Job","metadata":{"name":"once"},"status":{"conditions":[{"type":"Complete","status":"True"}]}}`, false, WhyFinished},
		{"batch", `{"kind":"Job","metadata":{"name":"runs"},"status":{"active":1}}`, false, ""},
		{"", `{"kind":"Secret","metadata":{"name":"t"},"type":"kubernetes.io/service-account-token"}`, false, WhyToken},
		{"", bootstrapToken("2020-01-01T00:00:00Z"), false, WhyExpired},
		{"", bootstrapToken("2999-01-01T00:00:00Z"), false, ""},
		{"", bootstrapToken(""), false, ""},
		{"", `{"kind":"Secret","metadata":{"name":"kubeadm-certs","namespace":"kube-system"}}`, false, WhyUploadedKeys},
		{"", `{"kind":"Secret","metadata":{"name":"kubeadm-certs","namespace":"shop"}}`, false, ""},
		{"", `{"kind":"ConfigMap","metadata":{"name":"kube-apiserver-legacy-service-account-token-tracking","namespace":"kube-system"}}`, false, WhyAutomatic},
		{"", `{"kind":"Endpoints","metadata":{"name":"web","managedFields":[{"manager":"kube-controller-manager"}]},"subsets":[{}]}`, false, WhyEphemeral},
		{"", `{"kind":"Endpoints","metadata":{"name":"outside","managedFields":[{"manager":"kubectl-create"}]},"subsets":[{}]}`, false, ""},
		{"", `{"kind":"Event","metadata":{"name":"e"}}`, false, WhyEphemeral},
		{"", `{"kind":"ConfigMap","metadata":{"name":"kube-root-ca.crt"}}`, false, WhyAutomatic},
		{"", `{"kind":"ServiceAccount","metadata":{"name":"default","namespace":"a","uid":"u","creationTimestamp":"x"}}`, false, WhyAutomatic},
		{"", `{"kind":"ServiceAccount","metadata":{"name":"default","namespace":"a"},"imagePullSecrets":[{"name":"s"}]}`, false, ""},
	} {
		if got := SkipReason(parseObject(t, x.group, x.text), x.children); got != x.want {
			t.Errorf("%s: %q, want %q", x.text, got, x.want)
		}
	}
}

func TestUploadedKeysAreRestoredByName(t *testing.T) {
	o := parseObject(t, "", `{"kind":"Secret","metadata":{"name":"kubeadm-certs","namespace":"kube-system"}}`)
	o.Named = true
	if why := SkipReason(o, false); why != "" {
		t.Errorf("it is skipped as %q", why)
	}
}

// CRDs and namespaces come first, owners before their dependents, and referenced objects before
// those that refer to them.
func TestOrder(t *testing.T) {
	const owner = `"ownerReferences":[{"apiVersion":"db.example.com/v1","kind":"Database","name":"main","uid":"u"}]`
	var all []Selected
	for _, x := range [][2]string{
		{"admissionregistration.k8s.io", `{"kind":"ValidatingWebhookConfiguration","metadata":{"name":"strict"}}`},
		{"", `{"kind":"ResourceQuota","metadata":{"name":"quota","namespace":"a"}}`},
		{"apps", `{"kind":"Deployment","metadata":{"name":"web","namespace":"a"}}`},
		{"", `{"kind":"Secret","metadata":{"name":"password","namespace":"a",` + owner + `}}`},
		{"", `{"kind":"ConfigMap","metadata":{"name":"conf","namespace":"a"}}`},
		{"db.example.com", `{"kind":"Database","metadata":{"name":"main","namespace":"a"}}`},
		{"", `{"kind":"PersistentVolumeClaim","metadata":{"name":"data","namespace":"a"}}`},
		{"", `{"kind":"Namespace","metadata":{"name":"a"}}`},
		{"apiextensions.k8s.io", `{"kind":"CustomResourceDefinition","metadata":{"name":"databases.db.example.com"}}`},
	} {
		all = append(all, Select(parseObject(t, x[0], x[1])))
	}
	var got []string
	for _, o := range Order(all) {
		got = append(got, o.Name)
	}
	if d := cmp.Diff("databases.db.example.com a conf main password data quota web strict", strings.Join(got, " ")); d != "" {
		t.Error(d)
	}
}

// Link updates the UIDs of existing owners and drops the missing ones.
func TestLink(t *testing.T) {
	o := parseObject(t, "", `{"kind":"Secret","metadata":{"name":"s","namespace":"a","ownerReferences":[
		{"apiVersion":"db.example.com/v1","kind":"Database","name":"main","uid":"old"},{"apiVersion":"v1","kind":"ConfigMap","name":"gone","uid":"old"}]}}`)
	gone, err := Link(o.Body, "a", func(w worklist.Ref) (string, bool, error) {
		return "new", w == worklist.Ref{Group: "db.example.com", Version: "v1", Kind: "Database", Namespace: "a", Name: "main"}, nil
	})
	if err != nil || cmp.Diff([]string{"ConfigMap/gone"}, gone) != "" {
		t.Errorf("got missing owners %v, %v; want ConfigMap/gone", gone, err)
	}
	want := `{"kind":"Secret","metadata":{"name":"s","namespace":"a","ownerReferences":[{"apiVersion":"db.example.com/v1","kind":"Database","name":"main","uid":"new"}]}}`
	if d := cmp.Diff(want, encoded(t, o.Body)); d != "" {
		t.Error(d)
	}
	if _, err := Link(o.Body, "a", func(worklist.Ref) (string, bool, error) { return "", false, nil }); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(`{"kind":"Secret","metadata":{"name":"s","namespace":"a"}}`, encoded(t, o.Body)); d != "" {
		t.Errorf("no owner exists: %s", d)
	}
}

// A workload whose volume is gone is scaled to zero or suspended; others are unchanged.
func TestSuspend(t *testing.T) {
	set := parseObject(t, "apps", `{"kind":"StatefulSet","metadata":{"name":"db","namespace":"a"},"spec":{"replicas":3,"volumeClaimTemplates":[{"metadata":{"name":"data"}}]}}`)
	if _, held := Suspend(set, []string{"data-db-x", "data-other-0", "data"}); held {
		t.Error("suspended because of another workload's PVCs")
	}
	note, held := Suspend(set, []string{"data-db-1"})
	if d := cmp.Diff(i18n.Stored("undelete.note.held", "data-db-1", "statefulsets", "db", "a", 3), note); !held || d != "" {
		t.Errorf("suspended=%v, want true; note: %s", held, d)
	}
	if n, ok := number(edit.Get(set.Body, "spec", "replicas")); !ok || n != 0 {
		t.Errorf("got %v replicas, want 0", edit.Get(set.Body, "spec", "replicas"))
	}
	cron := parseObject(t, "batch", `{"kind":"CronJob","metadata":{"name":"c","namespace":"a"},"spec":{"jobTemplate":{"spec":{"template":{"spec":{"volumes":[{"persistentVolumeClaim":{"claimName":"data"}}]}}}}}}`)
	if _, held := Suspend(cron, []string{"data"}); !held || edit.Get(cron.Body, "spec", "suspend") != true {
		t.Errorf("a CronJob runs without its volume: %v", cron.Body)
	}
}

// Needs finds everything that a pod refers to.
func TestNeeds(t *testing.T) {
	set := parseObject(t, "apps", `{"kind":"StatefulSet","metadata":{"name":"db","namespace":"a"},"spec":{"replicas":2,"volumeClaimTemplates":[{"metadata":{"name":"data"}}],"template":{"spec":{
		"serviceAccountName":"sa","imagePullSecrets":[{"name":"pull"}],
		"volumes":[{"secret":{"secretName":"s1"}},{"configMap":{"name":"c1"}},{"persistentVolumeClaim":{"claimName":"p1"}},{"projected":{"sources":[{"secret":{"name":"s2"}},{"configMap":{"name":"c2"}}]}}],
		"initContainers":[{"envFrom":[{"secretRef":{"name":"s3"}}]}],
		"containers":[{"envFrom":[{"configMapRef":{"name":"c3"}}],"env":[{"valueFrom":{"secretKeyRef":{"name":"s4"}}},{"valueFrom":{"configMapKeyRef":{"name":"c4"}}}]}]}}}}`)
	var got []string
	for _, n := range Needs(set) {
		got = append(got, n.Name)
	}
	if d := cmp.Diff("c1 c2 c3 c4 a data-db-0 data-db-1 p1 pull s1 s2 s3 s4 sa", strings.Join(got, " ")); d != "" {
		t.Error(d)
	}
}

// Differences lists the changed fields, but never a Secret's values.
func TestDifferences(t *testing.T) {
	a := parseObject(t, "apps", `{"kind":"Deployment","metadata":{"name":"web","uid":"1","annotations":{"deployment.kubernetes.io/revision":"7"}},"spec":{"replicas":3,"containers":[{"name":"a","image":"a:1"},{"name":"b","image":"b:1"}],"list":[1,2]},"status":{}}`)
	b := parseObject(t, "apps", `{"kind":"Deployment","metadata":{"name":"web","uid":"2"},"spec":{"replicas":3,"containers":[{"name":"b","image":"b:2"},{"name":"a","image":"a:1"}],"list":[1]}}`)
	want := []Difference{{"spec.containers[b].image", "b:1", "b:2"}, {"spec.list[1]", "2", ""}}
	if d := cmp.Diff(want, Differences(a.Ref, a.Body, b.Body)); d != "" {
		t.Error(d)
	}
	s1 := parseObject(t, "", `{"kind":"Secret","metadata":{"name":"s","annotations":{"kubectl.kubernetes.io/last-applied-configuration":"hunter2"}},"data":{"password":"aHVudGVyMg=="}}`)
	s2 := parseObject(t, "", `{"kind":"Secret","metadata":{"name":"s"},"data":{"password":"c2VjcmV0","user":"YQ=="}}`)
	for _, d := range Differences(s1.Ref, s1.Body, s2.Body) {
		for _, text := range []string{d.Before, d.After} {
			if text != "" && !strings.HasSuffix(text, " bytes)") {
				t.Errorf("a secret is shown: %+v", d)
			}
		}
	}
}

// Changes by controllers keep the fingerprint; any other change alters it.
func TestFingerprint(t *testing.T) {
	mark := func(text string) string {
		t.Helper()
		o := parseObject(t, "", text)
		m, err := Fingerprint(o.Ref, o.Body)
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	made := mark(`{"kind":"PersistentVolumeClaim","metadata":{"name":"a","uid":"1"},"spec":{"size":1}}`)
	bound := mark(`{"kind":"PersistentVolumeClaim","metadata":{"name":"a","uid":"1","finalizers":["kubernetes.io/pvc-protection"],"annotations":{"pv.kubernetes.io/bind-completed":"yes"}},"spec":{"size":1,"volumeName":"v"},"status":{"phase":"Bound"}}`)
	changed := mark(`{"kind":"PersistentVolumeClaim","metadata":{"name":"a","uid":"1"},"spec":{"size":2}}`)
	if made != bound || made == changed {
		t.Errorf("created %s, bound %s, changed %s; want only the last to differ", made, bound, changed)
	}
}
