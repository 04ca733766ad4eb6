package recreate

import (
	"testing"

	"github.com/salvor-project/salvor/internal/kube/fielddiff"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func TestIsSecretField(t *testing.T) {
	for _, c := range []struct {
		kind string
		path fielddiff.Path
		want bool
	}{
		{"Secret", fielddiff.Path{{Name: "type"}}, false},
		{"Secret", fielddiff.Path{{Name: "immutable"}}, false},
		{"Secret", fielddiff.Path{{Name: "data"}, {Name: "type"}}, true},
		{"Secret", fielddiff.Path{{Name: "metadata"}, {Name: "annotations"}}, true},
		{"ConfigMap", fielddiff.Path{{Name: "data"}}, false},
	} {
		if got := IsSecretField(worklist.Ref{Kind: c.kind}, c.path); got != c.want {
			t.Errorf("%s of a %s is secret: %v, want %v", c.path, c.kind, got, c.want)
		}
	}
}
