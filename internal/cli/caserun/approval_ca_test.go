package caserun

import (
	"errors"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

func TestEarlierCANeedsItsOwnConfirmation(t *testing.T) {
	w := stories.HealthyControlPlane().WithPrograms().BadManifest("m1").ReplacedCA("m1")
	p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), plan.Choices{Case: "c", Token: "t", Repair: true})
	if err != nil {
		t.Fatal(err)
	}
	for flags, declined := range map[Approval]bool{
		{Yes: true}: true, {AcceptLoss: "unknown"}: true, {restoreCA: true}: true, {InSeries: true}: true, {Yes: true, restoreCA: true}: false,
	} {
		if _, err := approve(t.Context(), new(console.UI), p, flags); errors.Is(err, console.ErrDeclined) != declined {
			t.Errorf("%+v: got %v, want it declined: %t", flags, err, declined)
		}
	}
	if all := confirmations(p); len(all) != 2 || all[1].want != "restore-ca" {
		t.Errorf("got the questions %v, want a second one for the CA", all)
	}
}
