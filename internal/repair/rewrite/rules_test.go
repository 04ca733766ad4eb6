package rewrite

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func object(t *testing.T, kind, text string) recreate.Object {
	t.Helper()
	body, err := recreate.Decode([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return recreate.Object{Ref: worklist.Ref{Kind: kind, Namespace: edit.Text(body, "metadata", "namespace"), Name: edit.Text(body, "metadata", "name")}, Body: body}
}

func mustNew(t *testing.T, o Options) Rules {
	t.Helper()
	r, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// In each case, <OLD|NEW> marks what must change.
func TestMappings(t *testing.T) {
	r := mustNew(t, Options{Namespaces: []string{"a=b", "b=a"}, StorageClasses: []string{"slow=fast"},
		Registries: []string{"docker.io=hub.example", "r.example=s.example:5000", "r.example/team=t.example"}})
	change := regexp.MustCompile(`<(.*?)\|(.*?)>`)
	for kind, text := range map[string]string{
		"Namespace":     `{"metadata":{"name":"<a|b>","labels":{"kubernetes.io/metadata.name":"<a|b>","app":"a"}}}`,
		"RoleBinding":   `{"subjects":[{"namespace":"<b|a>","name":"a"},{"name":"system:serviceaccount:<a|b>:a"},{"name":"system:serviceaccounts:ab"}]}`,
		"NetworkPolicy": `{"matchExpressions":[{"key":"kubernetes.io/metadata.name","values":["<a|b>","c"]},{"key":"app","values":["a"]}]}`,
		"ConfigMap":     `{"data":{"urls":"db.<a|b>.svc.cluster.local, x.<b|a>.svc:80, x.aa.svc, a.example"}}`,
		"Secret":        `{"data":{"url":"<eC5hLnN2Yw|eC5iLnN2Yw>==","key":"AP8="}}`,
		"ResourceQuota": `{"spec":{"hard":{"<slow|fast>.storageclass.storage.k8s.io/requests.storage":"1Gi","pods":"1"}}}`,
		"Widget":        `{"metadata":{"annotations":{"cert-manager.io/inject-ca-from":"<a|b>/a"}},"spec":{"storageClass":"<slow|fast>"}}`,
		"Pod": `{"containers":[{"image":"<|hub.example/library/>web:1"},{"image":"<|hub.example/>team/web"},{"image":"r.example.org/web"},
			{"image":"<r.example|s.example:5000>/teams/web"},{"image":"<r.example/team|t.example>/web@sha256:00"}]}`,
	} {
		before, want := object(t, kind, change.ReplaceAllString(text, "$1")), object(t, kind, change.ReplaceAllString(text, "$2"))
		if got, _, err := r.Apply(before); err != nil || !reflect.DeepEqual(got, want) || reflect.DeepEqual(before, want) {
			t.Errorf("got %v, %v from %v; want %v from an unmodified object", got.Body, err, before.Body, want.Body)
		}
	}
}

func TestHelmReleaseMoves(t *testing.T) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	fmt.Fprint(w, `{"namespace":"a","manifest":"kind: Secret\nmetadata:\n  name: a\n  namespace: \"a\""}`)
	w.Close()
	record := object(t, "ConfigMap", `{"metadata":{"namespace":"a","name":"sh.helm.release.v1.web.v1"},"data":{"release":"`+base64.StdEncoding.EncodeToString(packed.Bytes())+`"}}`)
	moved, _, err := mustNew(t, Options{Namespaces: []string{"a=b"}}).Apply(record)
	if got := recreate.Installed(moved); err != nil || !slices.Contains(got, worklist.Need{Kind: "Secret", Namespace: "b", Name: "a"}) {
		t.Errorf("the release has %v, %v; want the Secret b/a", got, err)
	}
}

func TestExcludes(t *testing.T) {
	r := mustNew(t, Options{Exclude: []string{"widget/a/one"}, ExcludeNamespaces: []string{"test"}, ExcludeSelector: "restore=no"})
	for text, want := range map[string]bool{
		`{"metadata":{"namespace":"a","name":"one"}}`: true,
		`{"metadata":{"namespace":"b","name":"one"}}`: false,
		`{"metadata":{"namespace":"test"}}`:           true,
		`{"spec":{"claimRef":{"namespace":"test"}}}`:  true,
		`{"metadata":{"labels":{"restore":"no"}}}`:    true,
		`{"metadata":{"labels":{"restore":"yes"}}}`:   false,
	} {
		if got := r.Excludes(object(t, "Widget", text)); got != want {
			t.Errorf("%s: got %t, want %t", text, got, want)
		}
	}
}

func TestBadOptions(t *testing.T) {
	for want, o := range map[string]Options{
		"cannot merge":   {Namespaces: []string{"a=c", "b=c"}},
		"maps a twice":   {StorageClasses: []string{"a=b", "a=c"}},
		"use OLD=NEW":    {Registries: []string{"https://a.example=b.example"}},
		"use KIND":       {Exclude: []string{"secret/"}},
		"parse selector": {ExcludeSelector: "a=b=c"},
	} {
		if _, err := New(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
