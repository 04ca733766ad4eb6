package undelete

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/workflow/contents"
)

func TestPlanListsWhatCannotBeRestored(t *testing.T) {
	one := worklist.Ref{Version: "v1", Resource: "configmaps", Kind: "ConfigMap", Namespace: "shop", Name: "one"}
	two := one
	two.Name = "two"
	cfg := cluster.Config{Hosts: []cluster.Host{{Name: "cp-1"}}}
	for _, c := range []struct {
		why            recreate.Why
		named, omitted bool
	}{
		{recreate.WhyRefused, true, true},
		{recreate.WhyRefused, false, true},
		{recreate.WhyNotServed, false, true},
		{recreate.WhyTerminating, false, true},
		{recreate.WhyUnreadable, false, true},
		{recreate.WhyVolumeGone, false, true},
		{recreate.WhyOtherVolume, false, true},
		{recreate.WhyExcluded, false, false},
		{recreate.WhyToken, true, true},
		{recreate.WhyToken, false, false},
		{recreate.WhySame, true, false},
		{recreate.WhyExists, true, false},
	} {
		picked := Picked{named: map[worklist.Need]bool{two.ID(): c.named}}
		preview := Preview{Host: "cp-1"}
		if err := preview.add(picked, []recreate.Tried{{Ref: one, Change: worklist.Created}, {Ref: two, Why: c.why}}, contents.File{}); err != nil {
			t.Fatal(err)
		}
		p, err := Plan(cfg, preview, contents.File{}, "case")
		if err != nil {
			t.Fatal(err)
		}
		if warning, found := p.Omitted(); found != c.omitted || found && !strings.Contains(warning.String(), "ConfigMap shop/two") {
			t.Errorf("%+v: got %v", c, p.Warnings)
		}
	}
}

func TestLargePlanStaysSmall(t *testing.T) {
	const count = 20001
	staged, err := contents.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer staged.Close()
	preview := Preview{Host: "cp-1", Changes: make([]recreate.Tried, count), digests: make([]string, count)}
	p, err := Plan(cluster.Config{Hosts: []cluster.Host{{Name: "cp-1"}}}, preview, staged, "case")
	if b, _ := json.Marshal(p); err != nil || len(b) > 10000 || !strings.Contains(string(b), `"count":20001`) {
		t.Errorf("got a plan of %d bytes and %v, want a short one that counts 20001 objects", len(b), err)
	}
}
