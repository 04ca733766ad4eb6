package selection

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/choice"
	"github.com/salvor-project/salvor/internal/base/cluster"
)

// outlivedAfter is how much newer than a copy a backup must be to show that the operator has given that copy up.
const outlivedAfter = 14 * 24 * time.Hour

// dropOutlived takes the outlived copies out of the choice, if one of them is among the rivals. It reports whether
// it has done so.
func (s *sources) dropOutlived(rivals []*source) bool {
	if len(rivals) < 2 || !slices.ContainsFunc(rivals, s.isOutlived) {
		return false
	}
	for _, x := range s.contenders {
		x.outlived = s.isOutlived(x)
		x.competes = !x.outlived
	}
	s.contenders = slices.DeleteFunc(s.contenders, func(x *source) bool { return x.outlived })
	return true
}

// isOutlived reports whether the cluster has gone on without a file, and was backed up much later.
func (s *sources) isOutlived(x *source) bool {
	return x.Stored() && x.Kind != FromVault && !x.data.Written.IsZero() && slices.ContainsFunc(s.contenders, func(later *source) bool {
		isSound := later.isBackup() && !later.data.Unverified && !slices.ContainsFunc(later.vault, func(b *cluster.BackupFacts) bool { return b.Untrusted })
		isMuchLater := later.data.Written.Sub(x.data.Written) >= outlivedAfter && !choice.ClearlyAfter(later.data.Written, s.v.Facts.At)
		return isSound && isMuchLater && s.hasSucceeded(later, x)
	})
}

// hasSucceeded confirms the times of two copies, because a clock can be wrong. A later cluster must be the one on
// these hosts, and must have been in use for long: it may have been set up by mistake, in place of a recovery.
func (s *sources) hasSucceeded(later, old *source) bool {
	if !old.data.IsOtherCluster(later.data) {
		return later.data.Revision >= old.data.Revision && !s.isHiddenByBump(old, later)
	}
	isOnTheseHosts := s.isExpected(later) || slices.ContainsFunc(later.db.Members, func(e cluster.MemberEntry) bool {
		return cluster.SharesURL(e.PeerURLs, s.v.Facts.Config.KnownPeerURLs())
	})
	return isOnTheseHosts && s.hasBeenInUse(later, old) && !s.isExpected(old)
}

// hasBeenInUse reports whether a later cluster is known to be old, and to have a third of the objects of the one before.
// Any copy of it can show that, because the objects of a backup in the vault are not read.
func (s *sources) hasBeenInUse(later, old *source) bool {
	before, read := s.objectsOf(old)
	return read && slices.ContainsFunc(s.all, func(x *source) bool {
		now, read := s.objectsOf(x)
		if !read || now.System != later.data.Cluster || now.Founded.IsZero() {
			return false
		}
		return later.data.Written.Sub(now.Founded) >= outlivedAfter && 3*now.Objects >= before.Objects
	})
}

func (s *sources) objectsOf(x *source) (cluster.Hazards, bool) {
	_, objects := ContentsOf(s.v, x.Candidate)
	return objects.Get()
}
