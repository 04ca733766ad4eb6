package kube_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// storedTestPod returns a stored Pod with every field that DecodeBrief reads, and many others.
func storedTestPod(t testing.TB) []byte {
	t.Helper()
	c, err := typed.NewCodec()
	if err != nil {
		t.Fatal(err)
	}
	at := metav1.NewTime(time.Unix(1_700_000_000, 0))
	b, err := c.Encode(&corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "web", Namespace: "default", UID: "uid-1", Labels: map[string]string{"app": "web", "empty": ""}, Annotations: map[string]string{"a": "b"},
			DeletionTimestamp: &at, CreationTimestamp: at, OwnerReferences: []metav1.OwnerReference{{UID: "o1", Name: "rs"}, {UID: "o2"}},
			ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "kubelet", Operation: "Update", Subresource: "status"}}},
		Spec:   corev1.PodSpec{NodeName: "node-1", Containers: []corev1.Container{{Name: "c", Image: "i"}}},
		Status: corev1.PodStatus{Phase: corev1.PodSucceeded}})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// expectBriefMatchesFull compares DecodeBrief with Decode on the same value.
func expectBriefMatchesFull(t *testing.T, value []byte) {
	t.Helper()
	full, err := kube.Decode("/registry/pods/default/web", value)
	if err != nil {
		return
	}
	o, err := kube.DecodeBrief("/registry/pods/default/web", value, true)
	if err != nil {
		t.Fatalf("Decode succeeded, but DecodeBrief failed: %v", err)
	}
	if o.Kind != full.Kind || o.Group != full.Group || o.Version != full.Version || o.UID != full.UID || o.Deleting != full.Deleting || !slices.Equal(o.Owners, full.Owners) || !maps.Equal(o.Labels, full.Labels) {
		t.Errorf("DecodeBrief = %+v, want the same fields as %+v", o, full)
	}
}

func TestDecodeBrief(t *testing.T) {
	b := storedTestPod(t)
	expectBriefMatchesFull(t, b)
	if o, err := kube.DecodeBrief("/registry/pods/default/web", b, false); err != nil || o.Labels != nil || o.UID != "uid-1" || !o.Deleting || len(o.Owners) != 2 {
		t.Errorf("got %+v, %v; want UID, deletion flag and owners, but no labels", o, err)
	}
	if node, runs, err := typed.PodNode(b); err != nil || node != "node-1" || runs {
		t.Errorf("PodNode = %s, %v, %v; want node-1 and false", node, runs, err)
	}
	for _, broken := range [][]byte{b[:len(b)/2], []byte(kube.PrefixProtobuf), []byte(kube.PrefixProtobuf + "\xff\xff")} {
		if _, err := kube.DecodeBrief("/registry/pods/default/web", broken, true); err == nil {
			t.Errorf("%q: got no error, want one", broken[:min(len(broken), 20)])
		}
	}
}

func FuzzGlimpse(f *testing.F) {
	f.Add(storedTestPod(f))
	f.Fuzz(func(t *testing.T, value []byte) {
		_, _ = kube.DecodeBrief("/registry/pods/default/web", value, true)
		_, _, _ = typed.PodNode(value)
		_, _ = kube.ReadCRD(value)
		_, _ = kube.APIServiceBackend(value)
	})
}
