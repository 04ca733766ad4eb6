package workflow

import (
	"bytes"
	"io"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/report"
)

// WriteReports writes a case's report as Markdown, HTML and JSON. It also rewrites the reports that
// the case has made outdated, such as those of the incident's earlier attempts.
func (w *Workflow) WriteReports(caseDir casefile.Directory) error {
	doc, err := report.Load(caseDir, w.Progress.Style)
	if err != nil {
		return err
	}
	w.updateReports(caseDir, doc.Affected...)
	return writeReport(caseDir, doc)
}

// updateReports rewrites the reports of the named cases next to a case directory, if they have any.
// A failure is only printed, because `salvor case report` does not depend on these files.
func (w *Workflow) updateReports(nextTo casefile.Directory, names ...string) {
	for _, name := range names {
		dir := casefile.Directory{Dir: filepath.Join(filepath.Dir(nextTo.Dir), name)}
		if _, err := os.Stat(dir.Path("report.md")); err != nil {
			continue
		}
		doc, err := report.Load(dir, w.Progress.Style)
		if err == nil {
			err = writeReport(dir, doc)
		}
		if err != nil {
			w.Progress.Print("the report of case %s was not updated: %s", name, err)
		}
	}
}

func writeReport(caseDir casefile.Directory, doc report.Document) error {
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

// KeepOutage stores the observation that a task was planned on, if the cluster is down and the case has
// none yet. The task then gets an incident report.
func (w *Workflow) KeepOutage(caseName string, s Observation) error {
	_, err := os.Stat(filepath.Join(w.Cases, caseName, casefile.DiagnosisFile))
	if err == nil || !report.ShowsOutage(s.Diagnosis) {
		return nil
	}
	_, err = w.SaveObservation(caseName, s)
	return err
}
