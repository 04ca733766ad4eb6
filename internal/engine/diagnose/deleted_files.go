package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// RunsOnDeletedFiles reports whether a member responds although its db or WAL is gone.
func RunsOnDeletedFiles(m cluster.MemberFacts) bool {
	return view.Member{Facts: m}.RunsOnDeletedFiles()
}

// CanRewriteDB reports whether only the db was deleted under a running member.
func CanRewriteDB(m cluster.MemberFacts) bool { return view.Member{Facts: m}.CanRewriteDB() }

// ServesFromDeletedDB reports whether a serving cluster has members that must write their db again.
func (d Diagnosis) ServesFromDeletedDB() bool {
	_, deleted := d.deletedFiles()
	return deleted && d.Scenario == Degraded && d.Level.Data == D0
}

// deletedFiles returns the first finding about a member that runs on deleted files.
func (d Diagnosis) deletedFiles() (rules.Finding, bool) {
	for _, f := range d.Findings {
		if f.Code == rules.FilesDeleted {
			return f, true
		}
	}
	return rules.Finding{}, false
}

// rebuildsFromProcess reports whether the source is the deleted files that a member still has open.
func (d Diagnosis) rebuildsFromProcess(v view.Cluster) bool {
	c, _ := d.Chosen()
	return c.Kind == selection.FromSurvivor && v.Member(c.Member).RunsOnDeletedFiles() && !copiesMayDiffer(v, d)
}

// needsRebuild reports whether the members cannot be replaced one at a time. That takes a quorum
// without the replaced member, and a disk that keeps the data if the members on deleted files exit.
func needsRebuild(v view.Cluster, s Scenario) bool {
	if s != MemberLost {
		return s == ""
	}
	aboutToExit := slices.DeleteFunc(v.OnDeletedFiles(), view.Member.CanRewriteDB)
	onlyInProcesses := len(aboutToExit) >= v.Quorum && len(v.IntactVoters()) == 0
	irreplaceable := v.Voters == v.Quorum || onlyInProcesses
	return irreplaceable && len(v.IntactVoters())+v.UnobservedVoters() < v.Quorum
}
