package gather

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow"
)

// holdSnapshot prepares a host for a snapshot among a case's files. reused is true if the host had it
// for an earlier plan, and has moved it to path.
func holdSnapshot(ctx context.Context, fleet *rpc.Fleet, host, path, sha256 string) (reused bool, err error) {
	h, err := fleet.Host(host)
	if err != nil {
		return false, err
	}
	return h.Hold(ctx, transport.Hold{Dir: filepath.Base(filepath.Dir(path)), Snapshot: true, Name: filepath.Base(path), SHA256: sha256})
}

// isFetched reports whether path is among the files of a case on a host.
func isFetched(h *rpc.Host, path string) bool {
	return filepath.Dir(filepath.Dir(path)) == h.FetchedPath()
}

// keepNamed keeps an earlier case's snapshot until that case is cleaned up, because the operator has named it.
func keepNamed(ctx context.Context, h *rpc.Host, path string) {
	if !isFetched(h, path) {
		return
	}
	if c, err := h.Client(ctx); err == nil {
		_ = c.Keep(ctx, filepath.Base(filepath.Dir(path)), false) // the observation reports a missing file
	}
}

// wasRemoved reports whether a source names a case's copy of a snapshot that its host no longer has.
func wasRemoved(ctx context.Context, fleet *rpc.Fleet, source cluster.Source) bool {
	h, err := fleet.Host(source.Host)
	if err != nil || source.Kind != cluster.SourceSnapshot || !isFetched(h, source.Name) {
		return false
	}
	c, err := h.Client(ctx)
	if err == nil {
		_, err = c.Stat(ctx, source.Name)
	}
	return errors.Is(err, fs.ErrNotExist)
}

// originIfRemoved returns what a removed copy was made from, so that the commands that an earlier run has
// printed still work. It returns any other source as it is.
func originIfRemoved(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, source cluster.Source) cluster.Source {
	if !wasRemoved(ctx, fleet, source) {
		return source
	}
	return cluster.ParseSource(originOf(w, source).Source)
}

// FetchAgain copies the source of a plan that has not started to its host again, if that has removed it.
// The source may have changed since, so Recheck must follow.
func FetchAgain(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan) error {
	g := &gathering{w: w, fleet: fleet, choices: plan.Choices{Case: p.Case}}
	if errors.Join(caseDir.Read(casefile.FactsFile, &g.Facts), caseDir.Read(casefile.DiagnosisFile, &g.Diagnosis)) != nil {
		return nil //nolint:nilerr // the origins are unknown, and CheckStale reports a missing file
	}
	for _, file := range g.Facts.StagedFiles() {
		isUsed := file.Path == p.Source.Path || p.Source.Base != nil && file.Path == p.Source.Base.Path
		if !isUsed || !wasRemoved(ctx, fleet, file.Source()) {
			continue
		}
		if p.Downgrade != nil { // its other files were removed too
			return lostCopy(w, p, file)
		}
		again, err := g.copyAgain(ctx, file)
		if err != nil {
			return err
		}
		if again.Path != file.Path {
			return lostCopy(w, p, file)
		}
	}
	return nil
}

func lostCopy(w *workflow.Workflow, p plan.Plan, file cluster.StagedFile) error {
	err := i18n.Errorf("%w: %s no longer has its copy of %s", workflow.ErrStale, file.Host, file.Origin.Source)
	return i18n.WithHint(err, "run `%s` to make a new plan", replanCommand(w, p))
}

// copyAgain makes another copy of a file's origin on the same host.
func (g *gathering) copyAgain(ctx context.Context, file cluster.StagedFile) (cluster.StagedFile, error) {
	origin := cluster.ParseSource(file.Origin.Source)
	if origin.Kind == cluster.SourceSnapshot {
		return g.extract(ctx, origin)
	}
	to, _ := g.fleet.Config.Host(file.Host)
	return g.copyTo(ctx, to, origin)
}
