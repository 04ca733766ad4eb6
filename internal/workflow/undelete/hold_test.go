package undelete

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/repair/rewrite"
)

func TestPickForAnotherCluster(t *testing.T) {
	const pods = `{"spec":{"template":{"metadata":{"labels":{"app":"lb"}},"spec":{"containers":[{"image":"aws-load-balancer-controller"}]}}}}`
	p := pool(t, "apps Deployment ops/server "+pods, "apps Deployment app/web", `- Service ops/hook {"spec":{"selector":{"app":"lb"}}}`,
		`- ConfigMap app/owned {"metadata":{"ownerReferences":[{"apiVersion":"apps/v1","kind":"Deployment","name":"web"}]}}`,
		`admissionregistration.k8s.io MutatingWebhookConfiguration /inject {"webhooks":[{"clientConfig":{"service":{"namespace":"ops","name":"hook"}},
			"rules":[{"apiGroups":["*"],"resources":["pods"],"operations":["CREATE"]}]}]}`,
		`- PersistentVolume /disk {"spec":{"claimRef":{"namespace":"app","name":"data"}}}`, `- PersistentVolumeClaim app/data {"spec":{"volumeName":"disk"}}`,
		"karpenter.sh NodeClaim /node", "- ConfigMap kube-system/aws-auth", "rbac.authorization.k8s.io ClusterRole /eks:addon",
		`cilium.io CiliumEndpoint app/pod {"metadata":{"ownerReferences":[{"apiVersion":"v1","kind":"Pod","name":"pod"}]}}`)
	for release, want := range map[string]string{
		"":                 "disk:volume data:volume hook: server:cloud inject:backend web: owned:",
		"pvc/app/data":     "disk: data: hook: server:cloud inject:backend web: owned:",
		"pv deploy/server": "disk: data: hook: server: inject: web: owned:",
	} {
		patterns, err := rewrite.ParsePatterns("--release", strings.Fields(release))
		picked, pickErr := p.Pick(t.Context(), Wanted{All: true, Target: Target{worklist.Copy, OtherCluster}, Release: patterns})
		if err = errors.Join(err, pickErr); err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, r := range picked.Objects {
			got = append(got, r.Name+":"+string(picked.choice.held[r.ID()]))
		}
		if d := cmp.Diff(want, strings.Join(got, " ")); d != "" {
			t.Errorf("--release %q: %s", release, d)
		}
	}
}

func TestCopyBesideOriginalChangesOnlyItsOwnNamespace(t *testing.T) {
	rules, err := rewrite.New(rewrite.Options{Namespaces: []string{"shop=twin"}})
	if err != nil {
		t.Fatal(err)
	}
	c := choice{wanted: Wanted{Rules: rules, Target: Target{worklist.Copy, SameCluster}}}
	for namespace, want := range map[string]bool{"twin": false, "billing": true, "": true} {
		o := recreate.Object{Ref: worklist.Ref{Kind: "Widget", Namespace: namespace, Name: "main"}}
		if got := c.keepsExisting(o); got != want {
			t.Errorf("namespace %q: got %t, want %t", namespace, got, want)
		}
	}
}
