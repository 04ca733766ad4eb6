package undelete

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// pool returns a pool of objects, each given as "group kind namespace/name JSON".
func pool(t *testing.T, texts ...string) Pool {
	t.Helper()
	p := Pool{What: i18n.Verbatim("the test"), get: func(_ context.Context, e entry) (Decoded, error) { return *e.decoded, nil }}
	for _, text := range texts {
		part := strings.SplitN(text, " ", 4)
		group, kind := part[0], part[1]
		namespace, name, _ := strings.Cut(part[2], "/")
		body := map[string]any{}
		if len(part) > 3 {
			if err := json.Unmarshal([]byte(part[3]), &body); err != nil {
				t.Fatalf("%v: %s", err, text)
			}
		}
		o := Decoded{Object: recreate.Object{Body: body, Ref: worklist.Ref{Group: strings.TrimPrefix(group, "-"), Version: "v1", Resource: strings.ToLower(kind) + "s", Kind: kind, Namespace: namespace, Name: name}}}
		p.entries = append(p.entries, entry{Ref: o.Ref, decoded: &o})
	}
	return p
}

// Pick returns the selected objects and their dependencies, and nothing else.
func TestPick(t *testing.T) {
	p := pool(t, "- Namespace /shop", "- Namespace /other", "- Secret shop/password", "- Secret shop/unused", "- Secret other/password",
		`apps Deployment shop/web {"metadata":{"labels":{"app":"web"}},"spec":{"template":{"spec":{"imagePullSecrets":[{"name":"password"}]}}}}`,
		`apps ReplicaSet shop/web-1 {"metadata":{"labels":{"app":"web"},"ownerReferences":[{"apiVersion":"apps/v1","kind":"Deployment","name":"web","controller":true}]}}`,
		`- PersistentVolumeClaim shop/data {"spec":{"volumeName":"lasting"}}`, `- PersistentVolumeClaim shop/cache {"spec":{"volumeName":"passing"}}`,
		`- PersistentVolume /lasting {"spec":{"persistentVolumeReclaimPolicy":"Retain"}}`, `- PersistentVolume /passing {"spec":{"persistentVolumeReclaimPolicy":"Delete"}}`,
		`rbac.authorization.k8s.io ClusterRoleBinding /own {"roleRef":{"kind":"ClusterRole","name":"reader"},"subjects":[{"kind":"ServiceAccount","namespace":"other"}]}`,
		`rbac.authorization.k8s.io ClusterRoleBinding /shared {"subjects":[{"kind":"ServiceAccount","namespace":"other"},{"kind":"User","name":"former"}]}`,
		"rbac.authorization.k8s.io ClusterRole /reader", "rbac.authorization.k8s.io ClusterRole /unused",
		"example.com Widget shop/main", "apiextensions.k8s.io CustomResourceDefinition /widgets.example.com")
	for _, x := range []struct {
		wanted     Wanted
		want, left string
	}{
		{Wanted{Names: []string{"deploy/web"}}, "Namespace shop, Secret shop/password, Deployment shop/web", ""},
		{Wanted{Names: []string{"deployments.apps/web"}}, "Namespace shop, Secret shop/password, Deployment shop/web", ""},
		{Wanted{Names: []string{"rs/web-1"}}, "Namespace shop, ReplicaSet shop/web-1", ""},
		{Wanted{Labels: "app=web"}, "Namespace shop, Secret shop/password, Deployment shop/web", "ReplicaSet shop/web-1"},
		{Wanted{Labels: "app=web", WithChildren: true}, "Namespace shop, Secret shop/password, Deployment shop/web, ReplicaSet shop/web-1", ""},
		{Wanted{Names: []string{"secret"}, Namespace: "shop"}, "Namespace shop, Secret shop/password, Secret shop/unused", ""},
		{Wanted{Names: []string{"pvc"}}, "Namespace shop, PersistentVolume lasting, PersistentVolumeClaim shop/cache, PersistentVolumeClaim shop/data", ""},
		{Wanted{Names: []string{"widget/main"}}, "CustomResourceDefinition widgets.example.com, Namespace shop, Widget.example.com shop/main", ""},
		{Wanted{Names: []string{"secret,deploy"}, Namespace: "shop"}, "Namespace shop, Secret shop/password, Secret shop/unused, Deployment shop/web", ""},
		{Wanted{Names: []string{"secrets,statefulsets,ingress"}, Namespace: "shop,other"}, "Namespace other, Namespace shop, Secret other/password, Secret shop/password, Secret shop/unused", ""},
		{Wanted{Names: []string{"crd/widgets.example.com"}}, "CustomResourceDefinition widgets.example.com, Namespace shop, Widget.example.com shop/main", ""},
		{Wanted{AllIn: "other"}, "Namespace other, Secret other/password, ClusterRole reader, ClusterRoleBinding own", ""},
	} {
		got, err := p.Pick(t.Context(), x.wanted)
		if err != nil {
			t.Errorf("%+v: %v", x.wanted, err)
			continue
		}
		var names, left []string
		for _, o := range got.Objects {
			names = append(names, o.String())
		}
		for _, l := range got.Skipped {
			left = append(left, l.String())
		}
		if d := cmp.Diff([]string{x.want, x.left}, []string{strings.Join(names, ", "), strings.Join(left, ", ")}); d != "" {
			t.Errorf("%+v: %s", x.wanted, d)
		}
	}
	for _, x := range []struct {
		wanted     Wanted
		want, hint string
	}{
		{Wanted{Names: []string{"secret/password"}}, "in several namespaces: other, shop", "-n"},
		{Wanted{Names: []string{"secret/pasword"}, Namespace: "shop"}, "no Secret pasword in the test", "did you mean password"},
		{Wanted{Names: []string{"secrte/password"}}, "no objects of kind secrte", "did you mean secret"},
		{Wanted{Names: []string{"pvc/"}}, "the name is missing in pvc/", "KIND/NAME"},
		{Wanted{Names: []string{"deploy", "web"}}, "no objects of kind web", "did you mean deployment/web"},
		{Wanted{Names: []string{"deploy/web"}, Namespace: "other"}, "no Deployment web", "did you mean -n shop"},
		{Wanted{Names: []string{"deploy,secrte"}}, "no objects of kind secrte", "did you mean secret"},
		{Wanted{Names: []string{"secret"}, Namespace: "other,shoop"}, "no objects of namespace shoop", "did you mean shop"},
		{Wanted{AllIn: "shoop"}, "no objects of namespace shoop", "did you mean shop"},
	} {
		var missing *SelectionError
		if _, err := p.Pick(t.Context(), x.wanted); !errors.As(err, &missing) || !strings.Contains(missing.Error(), x.want) || !strings.Contains(missing.Hint().String(), x.hint) {
			t.Errorf("%+v: %v, want %q with the hint %q", x.wanted, err, x.want, x.hint)
		}
	}
	if _, err := p.Pick(t.Context(), Wanted{Labels: "a=b=c"}); err == nil {
		t.Error("an invalid selector was accepted")
	}
}

func TestPickReportsUnreadResources(t *testing.T) {
	p := pool(t, "- ConfigMap shop/settings", "apiextensions.k8s.io CustomResourceDefinition /widgets.example.com")
	p.unread = []string{"secrets", "events", "storageclasses.storage.k8s.io", "*.example.com"}
	for want, wanted := range map[string]Wanted{
		"":                      {Names: []string{"cm"}},
		"secrets":               {Names: []string{"cm,secret"}},
		"*.example.com":         {Names: []string{"crd/widgets.example.com"}},
		"secrets *.example.com": {AllIn: "shop"},
		"secrets storageclasses.storage.k8s.io *.example.com": {All: true},
	} {
		if got, err := p.Pick(t.Context(), wanted); err != nil || strings.Join(got.Unread, " ") != want {
			t.Errorf("%+v: got %q, %v; want %q", wanted, got.Unread, err, want)
		}
	}
}

func TestPickTakesNothingUnasked(t *testing.T) {
	p := pool(t, `- Namespace /shop {"metadata":{"labels":{"app":"web"}}}`, "rbac.authorization.k8s.io ClusterRoleBinding /revoked",
		`example.com Widget shop/main {"metadata":{"labels":{"app":"web"}},"spec":{"ref":{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRoleBinding","name":"revoked"}}}`)
	got, err := p.Pick(t.Context(), Wanted{Namespace: "shop", Labels: "app=web"})
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]role{dependency, unselected, requested}, got.choice.roles); d != "" { // a dependency is never replaced
		t.Error(d)
	}
}

func TestPickTakesCalicoObjectsOnce(t *testing.T) {
	p := pool(t, "crd.projectcalico.org IPPool /main", "projectcalico.org IPPool /main", "projectcalico.org Tier /only", "projectcalico.org Profile /kns.shop")
	for _, x := range []struct {
		wanted Wanted
		want   []worklist.Ref
	}{
		{Wanted{All: true}, []worklist.Ref{p.entries[0].Ref, p.entries[2].Ref}},
		{Wanted{Names: []string{"ippools.projectcalico.org"}}, []worklist.Ref{p.entries[1].Ref}},
	} {
		if got, err := p.Pick(t.Context(), x.wanted); err != nil || !cmp.Equal(got.Objects, x.want) {
			t.Errorf("%+v: got %v, %v; want %v", x.wanted, got.Objects, err, x.want)
		}
	}
}

func TestPickCreatedAfter(t *testing.T) {
	p := pool(t, "- Namespace /shop", "- Secret shop/old", "- Secret shop/new")
	for i := range p.entries {
		p.entries[i].created = int64(i + 1)
	}
	got, err := p.Pick(t.Context(), Wanted{All: true, CreatedAfter: 2})
	if err != nil || len(got.Objects) != 2 || got.Objects[1].Name != "new" {
		t.Errorf("got %v, %v; want the new Secret and its namespace", got.Objects, err)
	}
	if _, err := p.Pick(t.Context(), Wanted{All: true, CreatedAfter: 3}); err == nil {
		t.Error("got no error although nothing was created after revision 3")
	}
}
