package recreate

import (
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func TestConsequences(t *testing.T) {
	volume, set := worklist.Ref{Kind: "PersistentVolume", Name: "v"}, worklist.Ref{Group: "apps", Kind: "StatefulSet", Name: "db"}
	policy := func(policy, phase string) string {
		return fmt.Sprintf(`{"spec": {"persistentVolumeReclaimPolicy": %q}, "status": {"phase": %q}}`, policy, phase)
	}
	scaled := func(start, replicas int, policy string) string {
		return fmt.Sprintf(`{"spec": {"ordinals": {"start": %d}, "replicas": %d, "persistentVolumeClaimRetentionPolicy": {%s},
			"volumeClaimTemplates": [{"metadata": {"name": "data"}}]}}`, start, replicas, policy)
	}
	const deletes = `"whenScaled": "Delete"`
	for name, c := range map[string]struct {
		ref                worklist.Ref
		from, to, destroys string
	}{
		"a released volume":       {volume, policy("Retain", "Released"), policy("Delete", "Released"), "the disk"},
		"a recycled volume":       {volume, policy("Retain", "Failed"), policy("Recycle", "Failed"), "the disk"},
		"a bound volume":          {volume, policy("Retain", "Bound"), policy("Delete", "Bound"), ""},
		"a retained volume":       {volume, policy("Delete", "Released"), policy("Retain", "Released"), ""},
		"a deleted volume":        {volume, policy("Retain", "Bound"), "", "any data"},
		"fewer replicas":          {set, scaled(0, 3, deletes), scaled(0, 1, deletes), "PVCs data-db-1, data-db-2 of"},
		"another first ordinal":   {set, scaled(0, 2, deletes), scaled(1, 2, deletes), "PVCs data-db-0 of"},
		"the policy comes back":   {set, scaled(0, 2, ""), scaled(0, 1, deletes), "PVCs data-db-1 of"},
		"more replicas":           {set, scaled(0, 1, deletes), scaled(0, 3, deletes), ""},
		"retained PVCs":           {set, scaled(0, 3, deletes), scaled(0, 1, ""), ""},
		"a deletion with PVCs":    {set, scaled(0, 1, `"whenDeleted": "Delete"`), "", "any data"},
		"a deletion without them": {set, scaled(0, 1, deletes), "", ""},
	} {
		from, _ := Decode([]byte(c.from))
		to, _ := Decode([]byte(c.to)) // nil for a deletion
		if got := ConsequencesOf(c.ref, from, to).Destroys.String(); !strings.Contains(got, c.destroys) || c.destroys == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.destroys)
		}
	}
}
