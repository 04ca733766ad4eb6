package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// doubtOtherLog takes the count from what a stored candidate loses where a member's log
// is of another life than its db: the db's revision does not tell how far that log went.
func (v view) doubtOtherLog(cs []Candidate) {
	at := slices.IndexFunc(v.members, func(m memberView) bool { return v.sameLineage(m) && twoLives(m) })
	if at < 0 || v.alive || len(v.sound()) >= v.quorum {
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
