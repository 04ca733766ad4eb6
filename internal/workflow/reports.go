package workflow

import (
	"bytes"
	"io"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/report"
)

// WriteReports writes a case's report as Markdown, HTML and JSON.
func (w *Workflow) WriteReports(caseDir casefile.Directory) error {
	c, err := caseDir.Load()
	if err != nil {
		return err
	}
	doc := report.Report(c, w.Progress.Style)
	for name, render := range map[string]func(io.Writer) error{"report.md": doc.Markdown, "report.html": doc.HTML} {
		var b bytes.Buffer
		if err := render(&b); err != nil {
			return err
		}
		if err := caseDir.WriteBytes(name, b.Bytes()); err != nil {
			return err
		}
	}
	return caseDir.Write("report.json", doc)
}
