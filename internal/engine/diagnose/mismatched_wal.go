package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// doubtMismatchedWAL marks the loss of stored candidates as unknown if a member's WAL and db come
// from different histories. The db's revision does not show how many writes that WAL has.
func (v view) doubtMismatchedWAL(cs []Candidate) {
	at := slices.IndexFunc(v.members, func(m memberView) bool { return v.sameLineage(m) && hasMismatchedWAL(m) })
	if at < 0 || v.quorumServing || len(v.intactVoters()) >= v.quorum {
		return
	}
	doubt := i18n.New("candidate.other-log", v.members[at].cfg.Name)
	for i := range cs {
		if l := &cs[i].Loss; cs[i].stored() && l.Revisions.OK {
			l.Proven, l.Doubt = false, &doubt
			l.Revisions, l.Objects = cluster.Unknown[int64]("not compared"), cluster.Unknown[int64]("not compared")
		}
	}
}
