package selection

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// tooFewWALs applies if a quorum could have acknowledged a write that none of the complete WALs has.
func (e *evidence) tooFewWALs(c Candidate) i18n.Text {
	v := e.v
	if v.QuorumServing {
		return i18n.Text{}
	}
	complete, reverted := history.CountCompleteWALs(v), v.InState(cluster.StateReverted)
	lacksCommittedEntry := func(m view.Member) bool {
		return v.SameLineage(m) && v.IsVoter(m) && m.WALIntact() && !history.WALHasEntry(m, history.LastCommitted(v, m).Position)
	}
	switch {
	case complete+v.Quorum > v.Voters, e.isBestSurvivor(c) && confirmedByWitness(v, c):
		return i18n.Text{}
	case len(reverted) > 0:
		return i18n.New("candidate.reverted",
			"The disks of %s were reverted to an earlier state. An unknown number of later writes that only they had acknowledged are lost.",
			view.Names(reverted))
	case v.Voters == 1:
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

func (s *sources) isBestSurvivor(c Candidate) bool {
	return len(s.survivors) > 0 && s.survivors[0].ID == c.ID
}

// maxWitnessLag is how much older than a survivor's last write a witness's record may be, and still
// show the revision at the time of the failure.
const maxWitnessLag = time.Minute

// confirmedByWitness reports whether a witness on another host was recording until the failure and
// saw no revision that the survivor lacks. Both hosts may have failed together, so the witness
// counts only if the other members could not have formed a quorum without them.
func confirmedByWitness(v view.Cluster, c Candidate) bool {
	if c.Integrity != Intact {
		return false // a damaged WAL or a borrowed db may not reach the revision that it shows
	}
	for _, h := range v.Facts.Hosts {
		if h.Name == c.Host || hasQuorumWithout(v, c.Host, h.Name) {
			continue
		}
		for _, w := range h.Witnesses {
			if w.Revision.OK && w.Revision.Value <= lowestRevision(v, c) && w.At.Add(maxWitnessLag).After(c.At) {
				return true
			}
		}
	}
	return false
}

// hasQuorumWithout reports whether the voters on all other hosts can form a quorum.
func hasQuorumWithout(v view.Cluster, hosts ...string) bool {
	left := v.Voters
	for _, m := range v.Members {
		votes := len(v.MemberList) == 0 || slices.ContainsFunc(v.MemberList, func(e cluster.MemberEntry) bool {
			return !e.Learner && cluster.SharesURL(e.PeerURLs, m.Config.PeerURLs)
		})
		if votes && slices.Contains(hosts, m.Config.Host) {
			left--
		}
	}
	return left >= v.Quorum
}
