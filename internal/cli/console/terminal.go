package console

import (
	"bufio"
	"io"
	"os"

	"golang.org/x/term"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/engine/report"
)

// UI is the standard streams of an invocation, with the flags that control its output.
type UI struct {
	In       io.Reader
	Out, Err io.Writer
	// Lang, Format and NoColor are the values of --lang, --output and --no-color.
	Lang, Format string
	NoColor      bool
	// Verbose is the value of --verbose.
	Verbose bool

	input    *bufio.Reader // reads In, from the first prompt on
	writeErr error
	// ignoreHangup stops the signals from ending the context of UntilHangup. It may be nil.
	ignoreHangup func()
	// LogOptions are the values of --debug, --log-level and --log-format. Log writes to Err with them.
	LogOptions logging.Options
	Log        logging.Logger
}

// SupportsANSI reports whether w is a terminal that understands escape sequences for colors and
// cursor movement. Serial consoles and shells in editors set TERM=dumb.
func SupportsANSI(w io.Writer) bool {
	f, ok := fileOf(w)
	kind := os.Getenv("TERM")
	return ok && kind != "" && kind != "dumb" && term.IsTerminal(int(f.Fd()))
}

// Style returns the rendering options for this terminal and language.
func (ui *UI) Style() report.Options {
	width := 100
	colour := false
	if f, ok := fileOf(ui.Out); ok && term.IsTerminal(int(f.Fd())) {
		colour = SupportsANSI(ui.Out) && !ui.NoColor && os.Getenv("NO_COLOR") == ""
		if w, _, err := term.GetSize(int(f.Fd())); err == nil {
			width = w
		}
	}
	return report.Options{Lang: i18n.Language(ui.Lang), Colour: colour, Width: width, Verbose: ui.Verbose}
}
