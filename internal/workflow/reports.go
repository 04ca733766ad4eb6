package workflow

import (
	"bytes"
	"io"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/report"
)

// WriteReports renders the case folder in every form.
func (w *Workflow) WriteReports(folder casefile.Folder) error {
	c, err := folder.Load()
	if err != nil {
		return err
	}
	doc := report.Report(c, w.Reports)
	for name, render := range map[string]func(io.Writer) error{"report.md": doc.Markdown, "report.html": doc.HTML} {
		var b bytes.Buffer
		if err := render(&b); err != nil {
			return err
		}
		if err := folder.WriteBytes(name, b.Bytes()); err != nil {
			return err
		}
	}
	return folder.Write("report.json", doc)
}
