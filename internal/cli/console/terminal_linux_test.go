package console

import (
	"testing"

	"github.com/salvor-project/salvor/test/pty"
)

// TestColorsNeedANSITerminal checks that TERM and NO_COLOR control colors and cursor movement.
func TestColorsNeedANSITerminal(t *testing.T) {
	program, _ := pty.Open(t)
	for _, c := range []struct {
		kind, noColour string
		colour, draws  bool
	}{{"xterm", "", true, true}, {"xterm", "1", false, true}, {"dumb", "", false, false}, {"", "", false, false}} {
		t.Setenv("TERM", c.kind)
		t.Setenv("NO_COLOR", c.noColour)
		ui := &UI{In: program, Out: program, Err: program, Lang: "en"}
		if got := ui.Style().Colour; got != c.colour || SupportsANSI(program) != c.draws {
			t.Errorf("TERM=%s NO_COLOR=%s: got color %v and ANSI %v, want %v and %v", c.kind, c.noColour, got, SupportsANSI(program), c.colour, c.draws)
		}
	}
}
