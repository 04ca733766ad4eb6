// Package cases works with cases that already exist, locally or as mirrors on the hosts: it lists,
// opens, resumes, rolls back and cleans up. workflow.RunCase makes new ones.
package cases

import (
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Open opens a case, given its directory, a file in that directory, or its name below --cases.
func Open(w *workflow.Workflow, arg string) (casefile.Directory, error) {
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
	return casefile.Directory{}, i18n.WithHint(i18n.Errorf("case %s: %w, either as a path or below %s", arg, fs.ErrNotExist, w.Cases), "`salvor cases` lists all cases, including those mirrored on the hosts")
}

func absolute(path string) string {
	if p, err := filepath.Abs(path); err == nil {
		return p
	}
	return path
}

// OpenPlan opens a case that has a plan, and checks that the plan is unchanged since it was reviewed.
func OpenPlan(w *workflow.Workflow, arg string) (casefile.Directory, plan.Plan, error) {
	var p plan.Plan
	caseDir, err := Open(w, arg)
	if err != nil {
		return caseDir, p, err
	}
	if err := caseDir.Read(casefile.PlanFile, &p); err != nil {
		return caseDir, p, i18n.WithHint(err, "this case has no plan: it only contains an observation")
	}
	if err := p.VerifyID(); err != nil {
		return caseDir, p, err
	}
	return caseDir, p, p.Check()
}
