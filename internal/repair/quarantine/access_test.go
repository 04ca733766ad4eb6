package quarantine

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

func TestOnlyEncryptionOfNeededObjectsIsAnObstacle(t *testing.T) {
	for key, want := range map[string]bool{"/registry/secrets/shop/token": false, "/registry/example.com/widgets/shop/w": false, gcBinding: true, webPod: true} {
		s, now := restored(36), present()
		s[key] = []byte("k8s:enc:aescbc:v1:key1:ciphertext")
		if got := Propose(s.inventory(), now).Obstacle; got.IsZero() == want {
			t.Errorf("with %s encrypted: got the obstacle %q, want one: %t", key, got, want)
		}
		if now.NoQuarantine = true; !Propose(s.inventory(), now).Obstacle.IsZero() {
			t.Errorf("with %s encrypted: got an obstacle although no quarantine is wanted", key)
		}
	}
}

func TestDataFromBeforeAnUpgradeGetsTheBindingsOfTheCertificates(t *testing.T) {
	const admins, kubelets, existing = cluster.KubeadmAdmins, "kubeadm:apiserver-kubelet-client", "argocd"
	now := present()
	now.NoQuarantine = true
	for _, name := range []string{admins, kubelets, existing} {
		now.Bindings = append(now.Bindings, edit.Edit{Op: edit.Add, Object: edit.Ref{Group: rbac, Resource: "clusterrolebindings", Name: name}})
	}
	for minor, want := range map[int][]string{28: {admins, kubelets}, 29: {kubelets}} {
		var got []string
		for _, e := range Propose(restored(minor).inventory(), now).Edits {
			if e.Op == edit.Add {
				got = append(got, e.Object.Name)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("data of 1.%d: got %v, want %v", minor, got, want)
		}
	}
}
