package report

import (
	"io"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

func TestVeleroPlanNamesTheRestoreAndOffersNoRollback(t *testing.T) {
	cfg := majorityPassed().Plan.Config
	restore := edit.Edit{Op: edit.Add, Object: edit.Ref{Group: "velero.io", Resource: "restores", Namespace: "velero", Name: "r"},
		Why: i18n.Stored("edit.restore", "monday"), Body: edit.Object{"kind": "Restore"}}
	for _, note := range []string{"velero.brings", "velero.overwrites"} {
		p, err := plan.VeleroRestore(cfg, cfg.Hosts[0].Name, []edit.Edit{restore}, "case", []i18n.Text{i18n.Stored(note, "shop/data", "monday")})
		if err != nil {
			t.Fatal(err)
		}
		if p.Loss.None() != (note == "velero.brings") {
			t.Errorf("%s: got the loss %+v, want none unless files are overwritten", note, p.Loss)
		}
		got := string(render(t, func(w io.Writer) error { return Plan(w, p, Options{}) }))
		if !strings.Contains(got, "1. Restore with Velero") || strings.Contains(got, "salvor case rollback") {
			t.Errorf("%s: want the phase Restore with Velero and no rollback command, got:\n%s", note, got)
		}
	}
}
