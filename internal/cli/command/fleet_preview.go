package command

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow/fleet"
)

const previewInterval = 500 * time.Millisecond

// readFleet reads all clusters. Meanwhile, a terminal shows the worst rows so far, so that a target
// that hangs does not hide the other clusters. They are erased at the end.
func readFleet(ctx context.Context, ui *console.UI, r *fleet.Reader) (o fleet.Overview, err error) {
	if ui.Format != "text" || !console.SupportsANSI(ui.Out) {
		return r.Read(ctx)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		o, err = r.Read(ctx)
	}()
	const wrapOff, wrapOn = "\x1b[?7l", "\x1b[?7h" // a wrapped line would not be erased
	for erase := ""; ; {
		select {
		case <-done:
			ui.Raw(erase)
			return o, err
		case now := <-time.After(previewInterval):
			text := fleetPreview(ui, r.Overview(now))
			ui.Raw(erase + wrapOff + text + wrapOn)
			erase = fmt.Sprintf("\r\x1b[%dA\x1b[J", strings.Count(text, "\n"))
		}
	}
}

func fleetPreview(ui *console.UI, o fleet.Overview) string {
	var b strings.Builder
	read := slices.DeleteFunc(slices.Clone(o.Clusters), fleet.Row.Pending)
	b.WriteString(ui.Sprintf("Still to be read: %d.", len(o.Clusters)-len(read)) + "\n")
	if len(read) > 0 {
		_ = report.WriteTable(&b, fleetTable(read[:min(len(read), fleetRows)], o.At, ui.OutputLanguage()), ui.Style()) // a Builder cannot fail
	}
	return b.String()
}
