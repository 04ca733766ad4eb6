package quarantine

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

const (
	unset = "<nil>"
	gated = "[map[name:" + inventory.QuarantineLabel + "]]"
)

func TestProposeSuspendsEachHazard(t *testing.T) {
	s := restored(36)
	p := s.quarantine(t, present())
	if want := []Wave{Storage, Jobs, Autoscaling, GitOps, Cleanup}; !p.Holds || p.Incomplete || !slices.Equal(p.Policies, want) {
		t.Errorf("got holds %t, incomplete %t, policies %v; want a complete quarantine with policies %v", p.Holds, p.Incomplete, p.Policies, want)
	}
	s.expect(t, "Retain", orphanVolume, "spec", "persistentVolumeReclaimPolicy")
	s.expect(t, "Ignore", webhook, "webhooks", "name=check", "failurePolicy")
	s.expect(t, "true", deadNode, "spec", "unschedulable")
	s.expect(t, unset, gcBinding, "subjects")
	for _, pod := range []string{oldWriter, jobPod} {
		s.expect(t, gated, pod, "spec", "schedulingGates")
		s.expect(t, unset, pod, "spec", "nodeName")
	}
	// The admission policy is enough to stop an account that cannot impersonate, so it keeps its role.
	for _, key := range []string{usedVolume, webPod, argoBinding} {
		if want := restored(36)[key]; string(s[key]) != string(want) {
			t.Errorf("%s was changed to %s, want %s", key, s[key], want)
		}
	}
}

// An application that lost its binding could no longer read the API.
func TestDefaultRolesDoNotMakeAnAccountAnImpersonator(t *testing.T) {
	const binding = "/registry/rolebindings/shop/app"
	for role, want := range map[string]string{"edit": "app", "admin": "app", "installer": unset} {
		s := restored(36)
		s.put(edit.Ref{Resource: "pods", Namespace: "shop", Name: "app"}, "Pod", `"spec":{"serviceAccountName":"app"}`)
		s.put(edit.Ref{Group: rbac, Resource: "clusterroles", Name: role}, "ClusterRole",
			`"rules":[{"apiGroups":[""],"resources":["serviceaccounts"],"verbs":["create","impersonate"]}]`)
		s.put(edit.Ref{Group: rbac, Resource: "rolebindings", Namespace: "shop", Name: "app"}, "RoleBinding",
			`"roleRef":{"kind":"ClusterRole","name":"`+role+`"},"subjects":[{"kind":"ServiceAccount","name":"app"}]`)
		if p := s.quarantine(t, present()); !slices.Contains(p.Policies, Operators) {
			t.Errorf("%s: got policies %v, want one for operators", role, p.Policies)
		}
		s.expect(t, want, binding, "subjects", "name=app", "name")
		s.lift(t, "all")
		s.expect(t, "app", binding, "subjects", "name=app", "name")
	}
}

func TestProposeLeavesRunningPodsAlone(t *testing.T) {
	s, now := restored(36), present()
	now.Running["w-1"] = []cluster.RunningPod{{UID: "invoice"}, {UID: "db-0", Namespace: "shop", Volumes: []string{"used"}}}
	s.quarantine(t, now)
	s.expect(t, "w-1", jobPod, "spec", "nodeName")
	s.expect(t, "w-1", oldWriter, "spec", "nodeName")
}

func TestWithoutAdmissionPoliciesControllersLoseTheirRoles(t *testing.T) {
	s := restored(29)
	p := s.quarantine(t, present())
	if len(p.Policies) > 0 {
		t.Errorf("got policies %v, want none", p.Policies)
	}
	expectMessage(t, p.Warnings, i18n.Stored("quarantine.no-policies"))
	s.expect(t, unset, argoBinding, "subjects")
}

func TestWithoutSchedulingGatesTheOperatorIsWarned(t *testing.T) {
	s := restored(26)
	expectMessage(t, s.quarantine(t, present()).Warnings, i18n.Stored("quarantine.no-gates", "shop/invoice"))
	s.expect(t, "w-1", jobPod, "spec", "nodeName")
}

func TestDisabledQuarantineOnlyRemovesLeases(t *testing.T) {
	now := present()
	now.NoQuarantine = true
	if p := Propose(restored(36).inventory(), now); p.Holds || len(p.Edits) != 1 || p.Edits[0].Object.Key() != lease {
		t.Errorf("got %+v, want only the removal of %s", p, lease)
	}
}

func TestUnreadableObjectsMakeTheQuarantineIncomplete(t *testing.T) {
	for key, want := range map[string]bool{"/registry/secrets/shop/token": false, orphanVolume: true} {
		s := restored(36)
		s[key] = []byte("k8s:enc:aescbc:v1:key1:ciphertext")
		if got := Propose(s.inventory(), present()).Incomplete; got != want {
			t.Errorf("with %s encrypted: got incomplete %t, want %t", key, got, want)
		}
	}
}
