package apiprobe

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/kube/client"
)

// Comparing by name distinguishes objects that were created or deleted since from those that are
// missing or unexpected.
func TestCompareObjectsWithSource(t *testing.T) {
	begin := time.Now()
	since, before := begin.Add(time.Minute), begin.Add(-time.Hour)
	there := []client.Name{{Name: "default/a", Created: before}, {Name: "default/new", Created: since}, {Name: "default/foreign", Created: before}}
	source := []string{"default/a", "default/b", "kube-system/bootstrap-token-abcdef"}
	for _, c := range []struct {
		kind   string
		living bool
		want   Compared
	}{
		{"secrets", false, Compared{Missing: []string{"secrets: default/b"}, More: []string{"secrets: default/new"},
			Gone: []string{"secrets: kube-system/bootstrap-token-abcdef"}, Unexpected: []string{"secrets: default/foreign"}}},
		{"configmaps", false, Compared{Missing: []string{"configmaps: default/b, kube-system/bootstrap-token-abcdef"}, More: []string{"configmaps: default/new"},
			Unexpected: []string{"configmaps: default/foreign"}}},
		{"secrets", true, Compared{Gone: []string{"secrets: default/b, kube-system/bootstrap-token-abcdef"}, More: []string{"secrets: default/new"},
			Unexpected: []string{"secrets: default/foreign"}}},
	} {
		var got Compared
		got.compareNames(c.kind, source, there, Request{Before: begin, KeptServing: c.living})
		if d := cmp.Diff(c.want, got); d != "" {
			t.Errorf("%s, living %v (-want +got):\n%s", c.kind, c.living, d)
		}
	}
	var many Compared
	many.compareCounts("secrets", 6000, 6001, false)
	many.compareCounts("configmaps", 6001, 6000, false)
	many.compareCounts("services/specs", 6000, 6001, true)
	if d := cmp.Diff(Compared{Missing: []string{"secrets: 6000 of 6001"}, More: []string{"configmaps: 1 more"}, Gone: []string{"services/specs: 6000 of 6001"}}, many); d != "" {
		t.Error(d)
	}
	if got := shortList([]string{"f", "e", "d", "c", "b", "a", "g"}); !strings.HasPrefix(got, "a, b") || !strings.HasSuffix(got, "and 2 more") {
		t.Error(got)
	}
}

func TestNodePasswordsMayBeDeleted(t *testing.T) {
	var got Compared
	got.compareNames("secrets", []string{"kube-system/a.node-password.k3s", "shop/a.node-password.k3s"}, nil, Request{})
	if len(got.Gone) != 1 || len(got.Missing) != 1 || got.Missing[0] != "secrets: shop/a.node-password.k3s" {
		t.Errorf("got %+v, want only the one outside kube-system to be missing", got)
	}
}
