// Package cases works with cases that already exist, locally or as mirrors on the hosts: it lists,
// opens, resumes, rolls back and cleans up. workflow.RunCase makes new ones.
package cases

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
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
	return casefile.Directory{}, i18n.WithHint(i18n.Errorf("case %s: %w, either as a path or below %s", arg, fs.ErrNotExist, w.Cases), "`salvor case list` lists all cases, including those mirrored on the hosts")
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

// OpenLatest is like OpenPlan, but fetches a case that only the hosts have, and brings its journal up to date.
// It returns the case's hosts, which the caller must close.
func OpenLatest(ctx context.Context, w *workflow.Workflow, arg string) (casefile.Directory, plan.Plan, *rpc.Fleet, error) {
	if err := Fetch(ctx, w, arg); err != nil {
		return casefile.Directory{}, plan.Plan{}, nil, err
	}
	caseDir, p, err := OpenPlan(w, arg)
	if err != nil {
		return caseDir, p, nil, err
	}
	if w.UseRoles != nil {
		w.UseRoles(&p.Config)
	}
	fleet, err := w.Fleet(p.Config)
	if err != nil {
		return caseDir, p, nil, err
	}
	if err := SyncJournal(ctx, fleet, caseDir, p); err != nil {
		return caseDir, p, nil, errors.Join(err, fleet.Close())
	}
	return caseDir, p, fleet, nil
}

const maxFactsBytes = 256 << 20

// LoadObservation reads stored facts from a case, a facts file or an evidence archive, and diagnoses
// them again. The same facts always produce the same diagnosis.
func LoadObservation(w *workflow.Workflow, from string) (workflow.Observation, error) {
	if info, err := os.Stat(from); err != nil {
		if known := filepath.Join(w.Cases, from); from == filepath.Base(from) {
			if _, err := os.Stat(known); err == nil {
				return LoadObservation(w, known) // the name of a case
			}
		}
		return workflow.Observation{}, i18n.Errorf("read stored facts: %w", err)
	} else if info.IsDir() {
		if _, err := casefile.Open(from); errors.Is(err, casefile.ErrFormat) {
			return workflow.Observation{}, err
		}
		from = filepath.Join(from, casefile.FactsFile)
	}
	f, err := os.Open(from)
	if err != nil {
		return workflow.Observation{}, i18n.Errorf("read stored facts: %w", err)
	}
	defer f.Close()
	var facts cluster.Facts
	if strings.HasSuffix(from, ".tgz") || strings.HasSuffix(from, ".tar.gz") {
		err = factsFromArchive(f, &facts)
	} else {
		err = json.NewDecoder(io.LimitReader(f, maxFactsBytes)).Decode(&facts)
	}
	if err != nil {
		return workflow.Observation{}, i18n.Errorf("read facts from %s: %w", from, err)
	}
	if len(facts.Config.Hosts) == 0 {
		return workflow.Observation{}, i18n.Errorf("read facts from %s: not a Salvor facts file", from)
	}
	return workflow.Observation{Facts: facts, Diagnosis: diagnose.Diagnose(facts)}, nil
}

func factsFromArchive(f io.Reader, into *cluster.Facts) error {
	z, err := gzip.NewReader(f)
	if err != nil {
		return err
	}
	defer z.Close()
	t := tar.NewReader(z)
	for {
		h, err := t.Next()
		if errors.Is(err, io.EOF) {
			return i18n.Errorf("the archive has no %s", casefile.FactsFile)
		}
		if err != nil {
			return err
		}
		if path.Base(h.Name) == casefile.FactsFile {
			return json.NewDecoder(io.LimitReader(t, maxFactsBytes)).Decode(into)
		}
	}
}
