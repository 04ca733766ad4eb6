package diagnose_test

import (
	"reflect"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestManualRepairIsAllowed(t *testing.T) {
	w, step := stories.HealthyControlPlane().WithPrograms().BadManifest("m1", "m2", "m3"), i18n.Verbatim("free the port")
	for _, m := range []string{"m1", "m2", "m3"} {
		r := &w.Node(m).Setup.Value.Remedy
		*r = cluster.Remedy{Trouble: r.Trouble, Manual: []i18n.Text{step}}
	}
	d := diagnose.Diagnose(w.Facts)
	if want := []diagnose.Advice{{Action: diagnose.ActRepair, Text: step}}; !reflect.DeepEqual(d.Allowed, want) || len(d.FurtherAdvice()) > 0 {
		t.Errorf("got %v, and further advice %v; want only %v", d.Allowed, d.FurtherAdvice(), want)
	}
}
