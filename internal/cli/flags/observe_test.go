package flags

import (
	"testing"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

func TestNextCommandRepeatsFlags(t *testing.T) {
	sess := session.Session{UI: &console.UI{}, RepeatFlags: Observe{goneHosts: []string{"cp-2"}, vault: Vault{Targets: []string{"/mnt/my vault"}, identity: "/key"}}.flagsToRepeat()}
	for want, next := range map[string]diagnose.Command{
		"salvor recover --gone cp-2 --target '/mnt/my vault' --identity /key": {Verb: diagnose.VerbRecover},
		"salvor explain disk-full": {Verb: diagnose.VerbExplain, Args: []string{"disk-full"}},
		"":                         {},
	} {
		if got := sess.RepeatFlagsIn(diagnose.Diagnosis{}.WithStep(diagnose.Step{Salvor: next})).Next; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
