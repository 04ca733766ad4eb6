package selection

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// prove returns the facts which show that the members' data x has every acknowledged write, or else the doubt.
// That takes three pieces of evidence: the members agree, x contains every other copy, and the
// copies that were read include one from every possible quorum.
func (e *evidence) prove(x *source) (facts verdict.Evidence, doubt i18n.Text) {
	if why := e.missingAgreement(x); !why.IsZero() {
		return nil, why
	}
	if why := e.missingContainment(x); !why.IsZero() {
		return nil, why
	}
	if facts = e.everyQuorum(x); len(facts) == 0 {
		return nil, e.missingQuorum(x)
	}
	return facts, facts.Missing()
}

// everyQuorum returns the facts which show that no quorum has acknowledged a write without a trace: the
// quorum still serves, enough WALs are complete, or a witness has the last write.
func (s *sources) everyQuorum(x *source) (facts verdict.Evidence) {
	v := s.v
	add := func(members []view.Member, path string) {
		for _, m := range members {
			facts = append(facts, verdict.Lookup(m.Config.Name, &m.Facts, path)...)
		}
	}
	switch complete := history.CompleteWALs(v); {
	case x.isStillWritten():
	case v.QuorumServing:
		add(slices.DeleteFunc(slices.Clone(v.Members), func(m view.Member) bool { return chain.MemberResponse(m.Facts.Live, false) != chain.Serving }), "live.linearizable")
	case len(complete)+v.Quorum > v.Voters:
		add(complete, "disk.log")
	case confirmedByWitness(v, x.Candidate):
		last, _ := finalWitness(v)
		facts = verdict.Observed("witness: "+last.Path, cluster.Is(last.Revision))
		add([]view.Member{x.wal}, "disk.log")
	}
	return facts
}

func (s *sources) coversEveryQuorum(x *source) bool { return s.everyQuorum(x).Missing().IsZero() }

func (x *source) isStillWritten() bool { return x.wal.RunsOnDeletedFiles() && x.Kind == FromSurvivor }

// missingAgreement describes a conflict among the members that their logs do not show.
func (e *evidence) missingAgreement(x *source) i18n.Text {
	switch v := e.v; {
	case x.Kind == FromQuorum && len(e.forcedOut) > 0:
		return i18n.New("candidate.forced",
			"%[1]s serves alone because it was started with --force-new-cluster or --cluster-reset. %[2]s may still have data, including writes acknowledged without %[1]s. To keep their data, stop %[1]s and move its data dir away. To keep the data of %[1]s, move their data dirs away. Then diagnose again.",
			e.forced.Config.Name, view.Names(e.forcedOut))
	case x.FromWALOnly() && x.wal.HasMismatchedWAL():
		return i18n.New("candidate.log-alone",
			"The db and the WAL of %s belong to different histories. Only the WAL is used, so writes that exist only in the db are lost.", x.Member)
	case len(e.replaced) > 0:
		return discardsReplacement(e.replaced)
	case e.membersForked, e.conflicts.membersDiffer(), history.DbsDisagree(v):
		return splitDoubt()
	case e.conflicts.hasRivalHistory(), !v.SameLineage(x.wal):
		return otherHistoryDoubt()
	}
	return i18n.Text{}
}

// missingContainment names a copy of the data that x is not proven to contain.
func (e *evidence) missingContainment(x *source) i18n.Text {
	for _, other := range e.toContain {
		if other != x && !e.isProvenIn(other, x) {
			return e.notContained(other, x)
		}
	}
	v := e.v
	if hosts := history.HostsWithUnreadCopies(v); len(hosts) > 0 && x.Kind != FromQuorum {
		return i18n.New("candidate.aside-unread",
			"the cluster was bootstrapped empty, and another data dir on %s could not be read; run `salvor diagnose --budget 5m`", strings.Join(hosts, ", "))
	}
	isCurrent := x.Kind != FromQuorum || v.Facts.AskedLast // a quorum may have passed a file that was read after it
	if newer, found := history.NewerDataThan(v, x.data.Revision, x.LastIndex); found && isCurrent {
		switch listed := e.find(func(o *source) bool { return o.ID == newer.ID }); {
		case listed != nil && listed.Integrity == Unusable && x.Kind != FromQuorum:
			return unusableAhead(newer.ID, newer.Revision, newer.DamagedCopyIndex)
		case listed == nil:
			return notContainedText(newer.ID)
		}
	}
	if v.HasDBWithoutWAL(v.Member(x.DB)) {
		return i18n.New("candidate.db-without-log",
			"The WAL of %[1]s is missing, so Salvor cannot confirm that its db has the same history as the WAL of %[2]s. It does, unless the cluster was restored after %[1]s last ran.", x.DB, x.Member)
	}
	if x.Kind == FromSurvivor && x.DB != "" && x.DB != x.Member && !shareRequests(x.wal, v.Member(x.DB)) {
		return otherHistoryDoubt()
	}
	return i18n.Text{}
}

// isProvenIn reports whether outer is proven to contain inner, directly or by way of a third source.
func (e *evidence) isProvenIn(inner, outer *source) bool {
	if r := e.relate(inner, outer); r.Proven() || r < choice.Unknown {
		return r.Proven()
	}
	return slices.ContainsFunc(e.toContain, func(between *source) bool {
		return between != inner && between != outer && e.relate(inner, between).Proven() && e.relate(between, outer).Proven()
	})
}

// notContained explains that other may have writes that x lacks.
func (e *evidence) notContained(other, x *source) i18n.Text {
	switch {
	case other.Kind == FromSurvivor && other.Integrity == Unusable && other.LastIndex > x.end().Index && x.Kind == FromSurvivor:
		return i18n.New("candidate.behind-log",
			"The WAL of %s ends at entry %d, but that of %s ends at %d. No db is recent enough to replay the longer WAL on, so its extra writes are lost. A snapshot from that period would save them: copy it to that host, add it to salvor.yaml and diagnose again.",
			other.Member, other.LastIndex, x.Member, x.LastIndex)
	case e.relate(x, other).Covered() && !e.relate(other, x).Covered():
		return i18n.Textf("%s has later entries.", other.ID)
	case e.relate(other, x) == choice.Forked:
		return i18n.New("candidate.other-writes", "%s is from another history, and has writes that this source lacks. No files are deleted.", other.ID)
	}
	return notContainedText(other.ID)
}

func notContainedText(other string) i18n.Text {
	return i18n.New("candidate.not-contained", "Nothing shows that this source has all the writes of %s. No files are deleted.", other)
}

// missingQuorum explains how a quorum could have acknowledged a write that none of the complete WALs has.
func (s *sources) missingQuorum(x *source) i18n.Text {
	v := s.v
	complete, reverted := len(history.CompleteWALs(v)), v.InState(cluster.StateReverted)
	lacksCommittedEntry := func(m view.Member) bool {
		return v.SameLineage(m) && v.IsVoter(m) && m.WALIntact() && !history.WALHasEntry(m, history.LastCommitted(v, m).Position)
	}
	switch {
	case x.isStillWritten():
		return i18n.Textf("Writes that %s does not have when its open files are copied are lost.", x.Member)
	case len(reverted) > 0:
		return i18n.New("candidate.reverted",
			"The disks of %s were reverted to an earlier state. An unknown number of later writes that only they had acknowledged are lost.",
			view.Names(reverted))
	case x.wal.WALIntact() && !v.IsVoter(x.wal):
		return i18n.New("candidate.not-voter", "%s is a learner or was removed from the cluster, so the voters may have acknowledged later writes.", x.wal.Config.Name)
	case v.Voters == 1 && !x.wal.WALIntact():
		return i18n.New("candidate.unproven-single",
			"The only WAL could not be read completely, so writes acknowledged after the damaged part may be missing.")
	case complete == 0:
		return i18n.New("candidate.unproven-none",
			"No WAL is both intact and has every committed entry, so later acknowledged writes cannot be ruled out.")
	case slices.ContainsFunc(v.Members, lacksCommittedEntry):
		return i18n.New("candidate.unproven-short",
			"{2:|Only }%d of %d {WAL|WALs} {1:2:has|have} every committed entry. Another WAL ends earlier, because its member was down or its disk was reverted. Writes acknowledged only by that member and a lost one cannot be ruled out.",
			complete, v.Voters)
	}
	return i18n.New("candidate.unproven",
		"{2:|Only }%d of %d {WAL|WALs} could be read completely, so other members may have acknowledged later writes.",
		complete, v.Voters)
}

// maxWitnessAge is how much older than a survivor's last write a final record may be. An older one is left over.
const maxWitnessAge = time.Minute

// confirmedByWitness reports whether a survivor has the last acknowledged revision that a witness states.
func confirmedByWitness(v view.Cluster, c Candidate) bool {
	last, found := finalWitness(v)
	showsItsRevision := c.Integrity == Intact && c.Kind == FromSurvivor // a damaged WAL or a borrowed db may not reach it
	return found && showsItsRevision && last.Revision <= c.Reached() && last.At.Add(maxWitnessAge).After(c.At)
}

// finalWitness returns the highest record that states that no later write was acknowledged. A witness that only
// records from time to time proves nothing, because the cluster may have gone on without it.
func finalWitness(v view.Cluster) (last view.Witness, found bool) {
	for _, w := range v.Witnesses() {
		if w.Final && w.Revision > last.Revision {
			last, found = w, true
		}
	}
	return last, found
}
