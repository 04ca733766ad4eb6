package diagnose

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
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

// withSourceInProcess recommends a rebuild from the files that a member still has open, if the cluster
// cannot be repaired in place and nothing on disk is as recent.
func withSourceInProcess(v view.Cluster, d Diagnosis) Diagnosis {
	members := v.OnDeletedFiles()
	if len(members) == 0 || copiesMayDiffer(v, d) || !needsRebuild(v, d) {
		return d
	}
	source := processCandidate(v, mostRecentProcess(members))
	if chosen, ok := d.Chosen(); ok && keepsAsMuch(v, chosen, source) {
		return d
	}
	all := []selection.Candidate{source}
	for _, c := range d.Candidates {
		if c.Chosen || c.Awaits.ID != "" {
			c.Chosen, c.Awaits, c.Why = false, selection.UnreadSnapshot{}, selection.LosesMore(source.ID)
		}
		if c.ID != source.ID {
			all = append(all, c)
		}
	}
	d.Candidates, d.Scenario, d.Level.Data = all, DataDamaged, D1
	return d
}

// needsRebuild reports whether the members cannot be replaced one at a time. That takes a quorum
// without the replaced member, and a disk that keeps the data if the members on deleted files exit.
func needsRebuild(v view.Cluster, d Diagnosis) bool {
	if d.Scenario != MemberLost {
		return d.rebuilds()
	}
	aboutToExit := slices.DeleteFunc(v.OnDeletedFiles(), view.Member.CanRewriteDB)
	onlyInProcesses := len(aboutToExit) >= v.Quorum && len(v.IntactVoters()) == 0
	irreplaceable := v.Voters == v.Quorum || onlyInProcesses
	return irreplaceable && len(v.IntactVoters())+v.UnobservedVoters() < v.Quorum
}

// mostRecentProcess prefers a serving leader, because the members' indexes were read at different times.
func mostRecentProcess(members []view.Member) view.Member {
	for _, m := range members {
		if live := m.Facts.Live.Value; m.Linearizable() && live.Leader == live.MemberID {
			return m
		}
	}
	return slices.MaxFunc(members, func(a, b view.Member) int { return cmp.Compare(a.Facts.Live.Value.Index, b.Facts.Live.Value.Index) })
}

// keepsAsMuch reports whether a source on disk is at least as good as the one in a process.
func keepsAsMuch(v view.Cluster, onDisk, inProcess selection.Candidate) bool {
	switch {
	case onDisk.Stored():
		return onDisk.Revision.Value > inProcess.Revision.Value
	case onDisk.Kind == selection.FromSurvivor:
		return !v.Member(onDisk.Member).RunsOnDeletedFiles() && onDisk.LastIndex >= inProcess.LastIndex
	}
	return false
}

// processCandidate returns a member's open files as a source. Its loss is never proven: the process can
// exit at any time, and can accept writes after its files were copied.
func processCandidate(v view.Cluster, m view.Member) selection.Candidate {
	name, live := m.Config.Name, m.Facts.Live.Value
	doubt := i18n.Textf("Writes that %s does not have when its open files are copied are lost.", name)
	lost := cluster.Is(int64(0))
	if !m.Linearizable() {
		lost = cluster.Unknown[int64]("%s has no quorum, so it may lack acknowledged writes", name)
	}
	return selection.Candidate{
		ID: "survivor:" + name, Kind: selection.FromSurvivor, Integrity: selection.Partial,
		Host: m.Config.Host, Member: name, Path: m.Config.DataDir, Log: name, DB: name,
		Revision: cluster.Is(live.Revision), LastTerm: live.Term, LastIndex: live.Index, At: v.Facts.At,
		Loss:   selection.Loss{Revisions: lost, Objects: lost, Doubt: &doubt},
		Chosen: true, Why: i18n.Textf("chosen: its process still has the deleted files open"),
	}
}
