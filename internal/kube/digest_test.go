package kube_test

import (
	"encoding/json"
	"errors"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

func TestDigestChangesOnlyWithWhatUsersWrite(t *testing.T) {
	codec, err := typed.NewCodec()
	if err != nil {
		t.Fatal(err)
	}
	encodings := func(edit func(*appsv1.Deployment)) [][]byte {
		d := &appsv1.Deployment{TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: "Deployment"}}
		d.Name, d.Generation = "web", 1
		edit(d)
		asJSON, jsonErr := json.Marshal(d)
		asProtobuf, err := codec.Encode(d)
		if err := errors.Join(err, jsonErr); err != nil {
			t.Fatal(err)
		}
		return [][]byte{asJSON, asProtobuf}
	}
	const key = "/registry/deployments/shop/web"
	before := encodings(func(*appsv1.Deployment) {})
	for name, c := range map[string]struct {
		edit   func(*appsv1.Deployment)
		counts bool
	}{
		"status":     {func(d *appsv1.Deployment) { d.Status.Replicas = 2 }, false},
		"controlled": {func(d *appsv1.Deployment) { d.OwnerReferences = []metav1.OwnerReference{{Controller: new(true)}} }, false},
		"spec":       {func(d *appsv1.Deployment) { d.Spec.Paused = true }, true},
		"label":      {func(d *appsv1.Deployment) { d.Labels = map[string]string{"a": "b"} }, true},
		"recreated":  {func(d *appsv1.Deployment) { d.UID = "other" }, true},
	} {
		for i, value := range encodings(c.edit) {
			d := kube.Digest(key, value, 1, 2)
			if got := !d.Automatic && d.Sum != kube.Digest(key, before[i], 1, 1).Sum; got != c.counts {
				t.Errorf("%s, encoding %d: counts as a change: got %t, want %t", name, i, got, c.counts)
			}
		}
	}
}
