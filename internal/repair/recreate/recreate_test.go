package recreate

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// of makes an object of its JSON; the resource is the kind's plural.
func of(t *testing.T, group, text string) Object {
	t.Helper()
	var body map[string]any
	if err := json.Unmarshal([]byte(text), &body); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	m := object(body, "metadata")
	kind, _ := body["kind"].(string)
	namespace, _ := m["namespace"].(string)
	name, _ := m["name"].(string)
	return Object{Ref: Ref{Group: group, Version: "v1", Resource: strings.ToLower(kind) + "s", Kind: kind, Namespace: namespace, Name: name}, Body: body}
}

func written(t *testing.T, body map[string]any) string {
	t.Helper()
	b, err := Encode(body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestClean: what an API server sets goes, and nothing else.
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
		o := of(t, x.group, x.before)
		Clean(o)
		if d := cmp.Diff(x.after, written(t, o.Body)); d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
}

// TestLeft tells who makes an object again, and who does not.
func TestLeft(t *testing.T) {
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
		{"", `{"kind":"Endpoints","metadata":{"name":"web","managedFields":[{"manager":"kube-controller-manager"}]},"subsets":[{}]}`, false, WhyPassing},
		{"", `{"kind":"Endpoints","metadata":{"name":"outside","managedFields":[{"manager":"kubectl-create"}]},"subsets":[{}]}`, false, ""},
		{"", `{"kind":"Event","metadata":{"name":"e"}}`, false, WhyPassing},
		{"", `{"kind":"ConfigMap","metadata":{"name":"kube-root-ca.crt"}}`, false, WhyMade},
		{"", `{"kind":"ServiceAccount","metadata":{"name":"default","namespace":"a","uid":"u","creationTimestamp":"x"}}`, false, WhyMade},
		{"", `{"kind":"ServiceAccount","metadata":{"name":"default","namespace":"a"},"imagePullSecrets":[{"name":"s"}]}`, false, ""},
	} {
		if got := Left(of(t, x.group, x.text), x.children); got != x.want {
			t.Errorf("%s: %q, want %q", x.text, got, x.want)
		}
	}
}

// TestOrder: definitions, namespaces, owners before what they own, and what is referred to
// before what refers to it.
func TestOrder(t *testing.T) {
	const owner = `"ownerReferences":[{"apiVersion":"db.example.com/v1","kind":"Database","name":"main","uid":"u"}]`
	var all []Object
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
		all = append(all, of(t, x[0], x[1]))
	}
	var got []string
	for _, o := range Order(all) {
		got = append(got, o.Name)
	}
	if d := cmp.Diff("databases.db.example.com a conf main password data web quota strict", strings.Join(got, " ")); d != "" {
		t.Error(d)
	}
}

// TestLink points to the owners of today, and drops those that are gone.
func TestLink(t *testing.T) {
	o := of(t, "", `{"kind":"Secret","metadata":{"name":"s","namespace":"a","ownerReferences":[
		{"apiVersion":"db.example.com/v1","kind":"Database","name":"main","uid":"old"},{"apiVersion":"v1","kind":"ConfigMap","name":"gone","uid":"old"}]}}`)
	gone, err := Link(o.Body, "a", func(w Owned) (string, bool, error) {
		return "new", w == Owned{Group: "db.example.com", Version: "v1", Kind: "Database", Namespace: "a", Name: "main"}, nil
	})
	if err != nil || cmp.Diff([]string{"ConfigMap/gone"}, gone) != "" {
		t.Errorf("gone: %v, %v", gone, err)
	}
	want := `{"kind":"Secret","metadata":{"name":"s","namespace":"a","ownerReferences":[{"apiVersion":"db.example.com/v1","kind":"Database","name":"main","uid":"new"}]}}`
	if d := cmp.Diff(want, written(t, o.Body)); d != "" {
		t.Error(d)
	}
	if _, err := Link(o.Body, "a", func(Owned) (string, bool, error) { return "", false, nil }); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(`{"kind":"Secret","metadata":{"name":"s","namespace":"a"}}`, written(t, o.Body)); d != "" {
		t.Errorf("all are gone: %s", d)
	}
}

// TestHold keeps a database at zero whose volume is gone, and starts all others.
func TestHold(t *testing.T) {
	set := of(t, "apps", `{"kind":"StatefulSet","metadata":{"name":"db","namespace":"a"},"spec":{"replicas":3,"volumeClaimTemplates":[{"metadata":{"name":"data"}}]}}`)
	if _, held := Hold(set, []string{"data-db-x", "data-other-0", "data"}); held {
		t.Error("held for claims that are not its own")
	}
	note, held := Hold(set, []string{"data-db-1"})
	if d := cmp.Diff(i18n.New("undelete.note.held", "data-db-1", "statefulsets", "db", "a", 3), note); !held || d != "" {
		t.Errorf("held: %v %s", held, d)
	}
	if n, ok := number(field(set.Body, "spec", "replicas")); !ok || n != 0 {
		t.Errorf("it starts with %v replicas", field(set.Body, "spec", "replicas"))
	}
	cron := of(t, "batch", `{"kind":"CronJob","metadata":{"name":"c","namespace":"a"},"spec":{"jobTemplate":{"spec":{"template":{"spec":{"volumes":[{"persistentVolumeClaim":{"claimName":"data"}}]}}}}}}`)
	if _, held := Hold(cron, []string{"data"}); !held || field(cron.Body, "spec", "suspend") != true {
		t.Errorf("a CronJob runs without its volume: %v", cron.Body)
	}
}

// TestNeeds finds everything that a pod refers to.
func TestNeeds(t *testing.T) {
	set := of(t, "apps", `{"kind":"StatefulSet","metadata":{"name":"db","namespace":"a"},"spec":{"replicas":2,"volumeClaimTemplates":[{"metadata":{"name":"data"}}],"template":{"spec":{
		"serviceAccountName":"sa","imagePullSecrets":[{"name":"pull"}],
		"volumes":[{"secret":{"secretName":"s1"}},{"configMap":{"name":"c1"}},{"persistentVolumeClaim":{"claimName":"p1"}},{"projected":{"sources":[{"secret":{"name":"s2"}},{"configMap":{"name":"c2"}}]}}],
		"initContainers":[{"envFrom":[{"secretRef":{"name":"s3"}}]}],
		"containers":[{"envFrom":[{"configMapRef":{"name":"c3"}}],"env":[{"valueFrom":{"secretKeyRef":{"name":"s4"}}},{"valueFrom":{"configMapKeyRef":{"name":"c4"}}}]}]}}}}`)
	var got []string
	for _, n := range Needs(set) {
		got = append(got, n.Name)
	}
	if d := cmp.Diff("a statefulsets.apps sa pull s1 c1 p1 s2 c2 s3 c3 s4 c4 data-db-0 data-db-1", strings.Join(got, " ")); d != "" {
		t.Error(d)
	}
}

// TestDifferences names fields, and never what a secret holds.
func TestDifferences(t *testing.T) {
	a := of(t, "apps", `{"kind":"Deployment","metadata":{"name":"web","uid":"1","annotations":{"deployment.kubernetes.io/revision":"7"}},"spec":{"replicas":3,"containers":[{"name":"a","image":"a:1"},{"name":"b","image":"b:1"}],"list":[1,2]},"status":{}}`)
	b := of(t, "apps", `{"kind":"Deployment","metadata":{"name":"web","uid":"2"},"spec":{"replicas":3,"containers":[{"name":"b","image":"b:2"},{"name":"a","image":"a:1"}],"list":[1]}}`)
	want := []Difference{{"spec.containers[b].image", "b:1", "b:2"}, {"spec.list[1]", "2", ""}}
	if d := cmp.Diff(want, Differences(a.Ref, a.Body, b.Body)); d != "" {
		t.Error(d)
	}
	s1 := of(t, "", `{"kind":"Secret","metadata":{"name":"s","annotations":{"kubectl.kubernetes.io/last-applied-configuration":"hunter2"}},"data":{"password":"aHVudGVyMg=="}}`)
	s2 := of(t, "", `{"kind":"Secret","metadata":{"name":"s"},"data":{"password":"c2VjcmV0","user":"YQ=="}}`)
	for _, d := range Differences(s1.Ref, s1.Body, s2.Body) {
		for _, text := range []string{d.Before, d.After} {
			if text != "" && !strings.HasSuffix(text, " bytes)") {
				t.Errorf("a secret is shown: %+v", d)
			}
		}
	}
}

// TestMark: controllers may do their part, and nobody else anything.
func TestMark(t *testing.T) {
	mark := func(text string) string {
		t.Helper()
		o := of(t, "", text)
		m, err := Mark(o.Ref, o.Body)
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	made := mark(`{"kind":"PersistentVolumeClaim","metadata":{"name":"a","uid":"1"},"spec":{"size":1}}`)
	bound := mark(`{"kind":"PersistentVolumeClaim","metadata":{"name":"a","uid":"1","finalizers":["kubernetes.io/pvc-protection"],"annotations":{"pv.kubernetes.io/bind-completed":"yes"}},"spec":{"size":1,"volumeName":"v"},"status":{"phase":"Bound"}}`)
	changed := mark(`{"kind":"PersistentVolumeClaim","metadata":{"name":"a","uid":"1"},"spec":{"size":2}}`)
	if made != bound || made == changed {
		t.Errorf("made %s, bound %s, changed %s", made, bound, changed)
	}
}
