package undelete

import (
	"errors"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/plan"
	"github.com/salvor-project/salvor/internal/recreate"
)

func TestPlanFailsIfANamedObjectIsRefused(t *testing.T) {
	one := recreate.Ref{Version: "v1", Resource: "configmaps", Kind: "ConfigMap", Namespace: "shop", Name: "one"}
	two := one
	two.Name = "two"
	for _, c := range []struct {
		named bool
		why   recreate.Why
		fails bool
	}{
		{true, recreate.WhyRefused, true},
		{true, recreate.WhySame, false},
		{true, recreate.WhyExists, false},
		{false, recreate.WhyRefused, false},
	} {
		picked := Picked{Objects: []recreate.Object{{Ref: one, Named: true}, {Ref: two, Named: c.named}}}
		p := preview("cp-1", picked, []recreate.Tried{{Ref: one, Change: recreate.Created}, {Ref: two, Why: c.why}})
		_, _, err := Plan(cluster.Config{}, p, "case")
		if fails := errors.Is(err, plan.ErrRefused) && strings.Contains(err.Error(), "ConfigMap shop/two"); fails != c.fails {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
