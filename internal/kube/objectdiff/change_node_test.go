package objectdiff_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/kube/objectdiff"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

func TestOnlyANodesStatusIsRoutine(t *testing.T) {
	codec, err := typed.NewCodec()
	if err != nil {
		t.Fatal(err)
	}
	stored := func(n corev1.Node, revision int64) objectdiff.Stream {
		n.Name = "worker-1"
		value, err := codec.Encode(&n)
		if err != nil {
			t.Fatal(err)
		}
		return stream(object("/registry/minions/worker-1", string(value), revision))
	}
	for name, edit := range map[string]func(*corev1.Node){
		"status":   func(n *corev1.Node) { n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady}} },
		"cordoned": func(n *corev1.Node) { n.Spec.Unschedulable = true },
		"labeled":  func(n *corev1.Node) { n.Labels = map[string]string{"rack": "7"} },
		"rejoined": func(n *corev1.Node) { n.UID = "new" },
	} {
		var node corev1.Node
		edit(&node)
		got := compare(t, stored(corev1.Node{}, 1), stored(node, 2))
		if want := name == "status"; len(got) != 1 || got[0].Routine != want {
			t.Errorf("%s: got %+v, want one change with Routine = %t", name, got, want)
		}
	}
}
