package cli

import (
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// openTerminal opens a pseudo-terminal, and returns the program's end and the user's end.
func openTerminal(t *testing.T) (program, person *os.File) {
	t.Helper()
	person, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("no pseudo terminals here: %v", err)
	}
	t.Cleanup(func() { _ = person.Close() })
	check(t, unix.IoctlSetPointerInt(int(person.Fd()), unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetInt(int(person.Fd()), unix.TIOCGPTN)
	check(t, err)
	program, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	check(t, err)
	t.Cleanup(func() { _ = program.Close() })
	return program, person
}

// TestColorsNeedANSITerminal checks that TERM and NO_COLOR control colors and cursor movement.
func TestColorsNeedANSITerminal(t *testing.T) {
	program, _ := openTerminal(t)
	for _, c := range []struct {
		kind, noColour string
		colour, draws  bool
	}{{"xterm", "", true, true}, {"xterm", "1", false, true}, {"dumb", "", false, false}, {"", "", false, false}} {
		t.Setenv("TERM", c.kind)
		t.Setenv("NO_COLOR", c.noColour)
		a := &app{in: program, out: program, err: program, lang: "en"}
		if got := a.style().Colour; got != c.colour || supportsANSI(program) != c.draws {
			t.Errorf("TERM=%s NO_COLOR=%s: got color %v and ANSI %v, want %v and %v", c.kind, c.noColour, got, supportsANSI(program), c.colour, c.draws)
		}
	}
}
