package console

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/report"
)

// TestFormatSelectsOutput checks that text and JSON never mix, and that only text is escaped.
func TestFormatSelectsOutput(t *testing.T) {
	for format, want := range map[string]string{
		"text": "a\\x1b\nb\\nc\nraw\x1b",
		"json": "{\n  \"kind\": \"Empty\"\n}\nraw\x1b",
	} {
		var out strings.Builder
		ui := &UI{Out: &out, Format: format}
		ui.Printf("%s\n", "a\x1b")
		ui.Linef("%s", "b\nc")
		ui.JSON("Empty", struct{}{})
		if ui.IsJSON() {
			ui.Table(report.Table{Head: []string{"head"}})
			ui.Items("head", report.MarkNone, []string{"item"})
		}
		if err := ui.Raw("raw\x1b"); err != nil || out.String() != want {
			t.Errorf("-o %s: got %q (%v), want %q", format, out.String(), err, want)
		}
	}
}

// failsOnce is a writer whose first write fails.
type failsOnce struct{ failed bool }

func (w *failsOnce) Write(b []byte) (int, error) {
	if w.failed {
		return len(b), nil
	}
	w.failed = true
	return 0, syscall.ENOSPC
}

func TestWriteErrorIsRemembered(t *testing.T) {
	ui := &UI{Out: &failsOnce{}}
	ui.Printf("%s", "lost")
	if err := ui.Printf("%s", "written"); !errors.Is(err, syscall.ENOSPC) || !errors.Is(ui.WriteError(), syscall.ENOSPC) {
		t.Errorf("got %v and %v after a failed write, want ENOSPC from both", err, ui.WriteError())
	}
}
