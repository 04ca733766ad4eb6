package plan

import (
	"cmp"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Progress is what a case has done so far.
type Progress struct {
	// Resumed is false on the first run, which directly follows the approval.
	Resumed bool
	// Begun and Done have the steps that were started, and those that took effect.
	Begun, Done map[StepID]bool
	// Built is the ID of the cluster that it has built, and BuiltRevision that cluster's first revision.
	Built         cluster.ID
	BuiltRevision int64
	// Stopped has the time at which each member was last seen down, by its host's clock.
	Stopped map[string]time.Time
}

// ChangedData returns why a plan must no longer run: some data is not what its case saw or wrote, so its approval
// does not cover that data. It returns the zero Text if the plan may run. seen are the facts that the plan was
// made from, now are the current ones, and sources are the candidates of their diagnosis.
//
// It skips unreachable hosts, because no step changes them.
func (p Plan) ChangedData(seen, now cluster.Facts, sources []selection.Candidate, done Progress) i18n.Text {
	if p.Task != "" {
		return i18n.Text{}
	}
	keptQuorum := slices.ContainsFunc(p.Config.Members, func(m cluster.Member) bool {
		_, replaced := p.movesDataOf(m, action.KindSetAside)
		is, _ := now.Member(m.Name)
		return !replaced && serves(is) && is.Live.Value.ClusterID == p.Expect.ClusterID
	})
	for _, m := range p.Config.Members {
		h, _ := now.Host(m.Host)
		if len(h.StillListening) > 0 && seen.IsGone(m.Host) && !p.hasBegun(done, action.KindStartMember) {
			return i18n.Textf("%s was declared gone, but accepts connections", m.Host)
		}
		if !h.Reached.OK {
			continue
		}
		c := memberData{plan: p, member: m, progress: done, keptQuorum: keptQuorum}
		c.seen, _ = seen.Member(m.Name)
		c.now, _ = now.Member(m.Name)
		if why := c.change(); !why.IsZero() {
			return why
		}
	}
	return p.laterBackup(seen, sources, done)
}

// laterBackup names a backup that shows that the cluster has run again, although its disks no longer show that.
func (p Plan) laterBackup(seen cluster.Facts, sources []selection.Candidate, done Progress) i18n.Text {
	mayHaveServed := quorumServes(seen) || p.hasBegun(done, action.KindStartMember)
	if p.Expect.BuiltBy == "" || mayHaveServed {
		return i18n.Text{}
	}
	for _, c := range sources {
		if p.isBehind(c) && c.At.After(seen.At) {
			return i18n.Textf("%s is newer than the plan, and has data that its source lacks", c.ID)
		}
	}
	return i18n.Text{}
}

// isBehind reports whether c is a usable backup that reaches further than the plan's source.
func (p Plan) isBehind(c selection.Candidate) bool {
	isBackup := c.Kind == selection.FromSnapshot || c.Kind == selection.FromVault
	return isBackup && c.Integrity != selection.Unusable && c.Reached() > p.Source.Reached()
}

func (p Plan) hasBegun(done Progress, kind action.Kind) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Action.Kind() == kind && done.Begun[s.ID] })
}

// quorumServes reports whether any member has a quorum.
func quorumServes(f cluster.Facts) bool {
	return slices.ContainsFunc(f.Config.Members, func(m cluster.Member) bool {
		seen, _ := f.Member(m.Name)
		return serves(seen)
	})
}

func serves(m cluster.MemberFacts) bool {
	read := m.Live.Value.Linearizable
	return m.Live.OK && read.OK && read.Value
}

// identityOf returns the IDs that a member reports, or else those on its disk. They are 0 if it has none.
func identityOf(m cluster.MemberFacts) (clusterID, memberID cluster.ID) {
	disk, live := m.Disk.Value, m.Live.Value
	return cmp.Or(live.ClusterID, disk.ClusterID.Value), cmp.Or(live.MemberID, disk.MemberID.Value)
}

// movesDataOf returns the step of the given kind that moves a member's db.
func (p Plan) movesDataOf(m cluster.Member, kind action.Kind) (id StepID, found bool) {
	for _, s := range p.Steps {
		t := s.Action.Traits()
		if dir := cmp.Or(t.Empties, t.Fills); s.Action.Kind() == kind && s.Host == m.Host && (dir == m.DataDir || dir == filepath.Join(m.DataDir, "member")) {
			return s.ID, true
		}
	}
	return "", false
}

// memberData compares one member's data with what a case saw or wrote.
type memberData struct {
	plan      Plan
	member    cluster.Member
	progress  Progress
	seen, now cluster.MemberFacts
	// keptQuorum is true if a member that the plan keeps has a quorum, in the cluster that the plan expects.
	keptQuorum bool
}

func (c memberData) change() i18n.Text {
	aside, replaced := c.plan.movesDataOf(c.member, action.KindSetAside)
	switch {
	case replaced && c.progress.Done[aside]:
		return c.changeSinceMoved()
	case replaced:
		return c.changeOfReplaced()
	case slices.Contains(c.plan.Expect.Members, c.member.Name):
		return c.changeOfKept()
	case c.plan.Expect.BuiltBy != "":
		return c.changeOfLeftOut()
	}
	return i18n.Text{}
}

// changeOfLeftOut checks a member that a rebuild does without. It must not have returned with a quorum or, while
// the source can still be chosen again, with more data.
func (c memberData) changeOfLeftOut() i18n.Text {
	id, _ := identityOf(c.now)
	disk := c.now.Disk.Value
	isAhead := !c.seen.Disk.OK && disk.DB.Value.Revision+disk.Log.Value.RevisionsBeyondDB > c.plan.Source.Reached()
	switch {
	case serves(c.now) && id != c.progress.Built:
		return isServing(c.member)
	case isAhead && !c.plan.hasBegun(c.progress, action.KindStartMember):
		return dataIsUnseen(c.member)
	}
	return i18n.Text{}
}

// changeOfReplaced checks data that the plan has yet to move aside. It must have no write that the case has not seen.
func (c memberData) changeOfReplaced() i18n.Text {
	was, is, name := c.seen.Disk.Value, c.now.Disk.Value, c.member.Name
	switch {
	case c.isCoveredAnyway():
		return c.changeOfIdentity()
	case !c.now.Disk.OK && (c.seen.Disk.OK || c.now.Live.OK):
		return i18n.Textf("the data of %s cannot be read (%s), so it may have changed", name, c.now.Disk.Explain())
	case c.now.Process.Value.DBDeleted && !c.seen.Process.Value.DBDeleted:
		return i18n.Textf("%s runs on files that were deleted since, and may have their only copy", name)
	case !is.HasWrites():
		return c.changeOfIdentity()
	case serves(c.now) && !serves(c.seen):
		return isServing(c.member)
	case !was.HasWrites():
		return dataIsUnseen(c.member)
	case hasMoreWrites(was, is) && !c.untouchedSinceStop():
		return i18n.Textf("%s has accepted writes that this case has not seen", name)
	}
	return c.changeOfIdentity()
}

// isCoveredAnyway reports whether later writes to a member cannot add to the approved loss. Either the plan was
// just approved for a member that was shown as serving, or the member follows a quorum that keeps its writes.
func (c memberData) isCoveredAnyway() bool {
	id, _ := identityOf(c.now)
	justApproved := !c.progress.Resumed && serves(c.seen)
	followsQuorum := c.keptQuorum && id == c.plan.Expect.ClusterID && c.seen.Disk.Value.HasWrites()
	return justApproved || followsQuorum
}

// untouchedSinceStop reports whether a member that served when it was seen has not run since the case stopped it.
func (c memberData) untouchedSinceStop() bool {
	stopped, modified := c.progress.Stopped[c.member.Name], c.now.Disk.Value.Modified
	return serves(c.seen) && !modified.IsZero() && modified.Before(stopped)
}

// hasMoreWrites reports whether a data dir may have gained writes. An election adds entries, but no writes.
func hasMoreWrites(was, is cluster.DataDir) bool {
	before, after := was.Log.Value, is.Log.Value
	if is.DB.Value.Revision > was.DB.Value.Revision+before.RevisionsBeyondDB && was.DB.OK {
		return true
	}
	sameWrites := after.Writes == before.Writes && after.FirstIndex == before.FirstIndex
	return after.LastIndex != before.LastIndex && !sameWrites
}

// changeOfKept checks data that stays in place. It may have advanced, but must not have gone back.
func (c memberData) changeOfKept() i18n.Text {
	was, is := c.seen.Disk.Value.Log, c.now.Disk.Value.Log
	if why := c.changeOfIdentity(); !why.IsZero() {
		return why
	}
	if was.OK && is.OK && is.Value.LastIndex < min(was.Value.Commit, was.Value.LastIndex) {
		return i18n.Textf("the data of %s has gone back to an earlier state", c.member.Name)
	}
	return i18n.Text{}
}

// changeOfIdentity checks that the data that the case saw is still there.
func (c memberData) changeOfIdentity() i18n.Text {
	wasCluster, wasMember := identityOf(c.seen)
	isCluster, isMember := identityOf(c.now)
	switch {
	case !c.seen.Disk.Value.HasWrites():
	case c.now.Disk.OK && !c.now.Disk.Value.HasWrites() && c.now.Live.Value.Revision <= 1:
		return dataIsGone(c.member)
	case wasCluster != 0 && isCluster != 0 && (isCluster != wasCluster || isMember != wasMember):
		return dataIsForeign(c.member)
	}
	return i18n.Text{}
}

// changeSinceMoved checks a data dir after the plan has moved the old one aside. It must be the one that the plan has
// put there or has had the member create, if it has come that far.
func (c memberData) changeSinceMoved() i18n.Text {
	if c.plan.Undoes != "" || !c.now.Disk.OK {
		return i18n.Text{} // no more of this member's data is replaced
	}
	put, isBuilt := c.plan.movesDataOf(c.member, action.KindPutInPlace)
	joins := c.progress.Begun[stepID(action.KindStartMember, c.member.Name)]
	id, _ := identityOf(c.now)
	isOwn := id == cmp.Or(c.progress.Built, c.plan.Expect.ClusterID) && (isBuilt || joins)
	switch {
	case c.progress.Done[put] && id == 0:
		return dataIsGone(c.member)
	case id != 0 && !isOwn && (c.progress.Done[put] || c.now.Disk.Value.HasWrites()):
		return dataIsForeign(c.member)
	}
	return i18n.Text{}
}

func dataIsGone(m cluster.Member) i18n.Text { return i18n.Textf("%s has lost its data since", m.Name) }

func dataIsForeign(m cluster.Member) i18n.Text {
	return i18n.Textf("the data of %s was replaced, and not by this case", m.Name)
}

func dataIsUnseen(m cluster.Member) i18n.Text {
	return i18n.Textf("%s has data that this case has not seen", m.Name)
}

func isServing(m cluster.Member) i18n.Text {
	return i18n.Textf("%s is serving, and was not recovered by this case", m.Name)
}

// HostsWithReplacedData returns the hosts on which the plan moves a member's data aside.
func (p Plan) HostsWithReplacedData() (hosts []string) {
	for _, m := range p.Config.Members {
		if _, replaced := p.movesDataOf(m, action.KindSetAside); replaced {
			hosts = append(hosts, m.Host)
		}
	}
	return hosts
}
