package local

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

func TestDescribeChange(t *testing.T) {
	c, err := typed.NewCodec()
	if err != nil {
		t.Fatal(err)
	}
	born := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	d := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "web", CreationTimestamp: metav1.NewTime(born)}}
	d.Spec.Template.Spec.Containers = []corev1.Container{{Image: "web:2"}}
	told := func() cluster.ChangedObject {
		value, err := c.Encode(d)
		if err != nil {
			t.Fatal(err)
		}
		var o cluster.ChangedObject
		describeChange(&o, value)
		return o
	}
	if diff := cmp.Diff(cluster.ChangedObject{Written: born, Images: []string{"web:2"}}, told()); diff != "" {
		t.Errorf("without managed fields (-want +got):\n%s", diff)
	}
	later := metav1.NewTime(born.Add(time.Hour))
	d.ManagedFields = []metav1.ManagedFieldsEntry{{Time: &later}}
	if got := told().Written; !got.Equal(later.Time) {
		t.Errorf("Written = %s, want %s", got, later)
	}
	var o cluster.ChangedObject
	if describeChange(&o, []byte("k8s:enc:aescbc:v1:key1:x")); !o.Written.IsZero() || o.Images != nil {
		t.Errorf("encrypted value: got %+v, want no details", o)
	}
}
