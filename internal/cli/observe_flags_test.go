package cli

import (
	"testing"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

func TestNextCommandRepeatsFlags(t *testing.T) {
	a := app{repeatFlags: observeFlags{gone: []string{"cp-2"}, vault: vaultFlags{targets: []string{"/mnt/my vault"}, identity: "/key"}}.repeated()}
	for next, want := range map[string]string{
		"salvor recover":           "salvor recover --gone cp-2 --target '/mnt/my vault' --identity /key",
		"salvor explain disk-full": "salvor explain disk-full",
		"":                         "",
	} {
		if got := a.withFlags(diagnose.Diagnosis{Next: next}).Next; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
