package workflow

import (
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// OpenCase opens a case given as a folder, as a file in it, or as a name
// below --cases.
func (w *Workflow) OpenCase(arg string) (casefile.Folder, error) {
	info, err := os.Stat(arg)
	switch {
	case err == nil && info.IsDir():
		return casefile.Open(absolute(arg))
	case err == nil:
		return casefile.Open(filepath.Dir(absolute(arg)))
	}
	if info, err := os.Stat(filepath.Join(w.Cases, arg)); err == nil && info.IsDir() {
		return casefile.Open(filepath.Join(w.Cases, arg))
	}
	return casefile.Folder{}, i18n.WithHint(i18n.Errorf("case %s: %w, neither as a path nor below %s", arg, fs.ErrNotExist, w.Cases), "`salvor cases` lists them, also those that hosts keep a mirror of")
}

func absolute(path string) string {
	if p, err := filepath.Abs(path); err == nil {
		return p
	}
	return path
}

// OpenPlan opens a case that has a plan, and makes sure that the plan is the
// one that was reviewed.
func (w *Workflow) OpenPlan(arg string) (casefile.Folder, plan.Plan, error) {
	var p plan.Plan
	folder, err := w.OpenCase(arg)
	if err != nil {
		return folder, p, err
	}
	if err := folder.Read(casefile.PlanFile, &p); err != nil {
		return folder, p, i18n.WithHint(err, "this case has no plan: it holds only what was seen")
	}
	if err := p.Intact(); err != nil {
		return folder, p, err
	}
	return folder, p, p.Check()
}

// CaseFolder gives that of a new case, which its planner may have made already.
func (w *Workflow) CaseFolder(name string) (casefile.Folder, error) {
	if folder, err := w.OpenCase(filepath.Join(w.Cases, name)); err == nil {
		return folder, nil
	}
	return casefile.Create(w.Cases, name)
}
