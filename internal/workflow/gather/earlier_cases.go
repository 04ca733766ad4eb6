package gather

import (
	"iter"
	"os"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run/execute"
	"github.com/salvor-project/salvor/internal/workflow"
)

// maxCasesSearched limits how many cases' facts are read, because they are large.
const maxCasesSearched = 5

// earlierCases returns the cases other than the one named current, newest first.
func earlierCases(w *workflow.Workflow, current string) iter.Seq[casefile.Directory] {
	return func(yield func(casefile.Directory) bool) {
		entries, _ := os.ReadDir(w.Cases)            // there may be no cases yet
		for _, e := range slices.Backward(entries) { // names start with a timestamp
			caseDir, err := casefile.Open(filepath.Join(w.Cases, e.Name()))
			if err == nil && e.Name() != current && !yield(caseDir) {
				return
			}
		}
	}
}

// recentFacts returns the names and facts of the newest earlier cases that have a diagnosis. A rollback has
// none: its facts describe the data that it has given up.
func recentFacts(w *workflow.Workflow, current string) iter.Seq2[string, cluster.Facts] {
	return func(yield func(string, cluster.Facts) bool) {
		read := 0
		for caseDir := range earlierCases(w, current) {
			var f cluster.Facts
			if _, err := os.Stat(caseDir.Path(casefile.DiagnosisFile)); err != nil || caseDir.Read(casefile.FactsFile, &f) != nil {
				continue
			}
			if read++; !yield(caseDir.Name(), f) || read == maxCasesSearched {
				return
			}
		}
	}
}

// identityInCases returns the kube-system UID in the newest case of this cluster that shows one, and
// the name of that case.
func identityInCases(w *workflow.Workflow, cfg cluster.Config, current string) (uid, name string) {
	for name, f := range recentFacts(w, current) {
		if f.Config.Cluster != cfg.Cluster || !cluster.SharesURL(f.Config.PeerURLs(), cfg.KnownPeerURLs()) {
			continue
		}
		if uid := diagnose.IdentityOfCase(f); uid != "" {
			return uid, name
		}
	}
	return "", ""
}

// revisionInCases returns the highest revision that the earlier cases of a cluster have seen or built.
// The name or one address is enough to match a case, because too high a revision does no harm.
func revisionInCases(w *workflow.Workflow, cfg cluster.Config, current string) (highest int64) {
	matches := func(other cluster.Config) bool {
		return other.Cluster == cfg.Cluster || cluster.SharesURL(other.PeerURLs(), cfg.KnownPeerURLs())
	}
	for _, f := range recentFacts(w, current) {
		if matches(f.Config) {
			highest = max(highest, plan.RevisionFloor(f))
		}
	}
	for caseDir := range earlierCases(w, current) {
		var p struct {
			Config cluster.Config
			Expect plan.Expect
		}
		if caseDir.Read(casefile.PlanFile, &p) != nil || !matches(p.Config) {
			continue
		}
		var built execute.Built
		entries, _ := casefile.ReadJournal(caseDir.Path(casefile.JournalFile)) // the plan may not have run
		_ = casefile.Result(entries, p.Expect.BuiltBy, &built)
		highest = max(highest, p.Expect.MinRevision, built.Revision)
	}
	return highest
}

// recordedRevision returns the highest revision in the earlier cases and in the vault's listing.
func (g *gathering) recordedRevision(currentCase string) int64 {
	return max(revisionInCases(g.w, g.Facts.Config, currentCase), g.revisionInVault())
}

// revisionInVault returns the highest revision in the vault's listing.
func (g *gathering) revisionInVault() (highest int64) {
	if g.vault == nil {
		return g.vaultRevision
	}
	for _, c := range g.vault.Candidates(HomeOf(g.observation())) {
		if !c.Origin().Excluded() {
			highest = plan.HighestPlausible(highest, c.Revision, c.Highest)
		}
	}
	return highest
}

// originOf returns the origin that an earlier case has recorded for a snapshot on a host. Any other
// file is its own origin.
func originOf(w *workflow.Workflow, snapshot cluster.Source) cluster.SnapshotOrigin {
	var f cluster.Facts
	owner := filepath.Base(filepath.Dir(snapshot.Name)) // a case keeps its copies under its name
	if caseDir, err := casefile.Open(filepath.Join(w.Cases, owner)); err == nil && caseDir.Read(casefile.FactsFile, &f) == nil {
		for _, file := range f.StagedFiles() {
			if file.Source() == snapshot {
				return file.Origin
			}
		}
	}
	return cluster.SnapshotOrigin{Source: snapshot.String()}
}
