package history

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/repair/changes"
)

// recovered tells which writes of the earlier timelines a recovery has taken away.
type recovered struct {
	// base is the first backup of the newest timeline, and revisions has the mod revisions that were read from it.
	base      *base
	revisions map[string]int64
	// err is why base could not be read. Another attempt would download it again.
	err error
}

// lastRecovery returns the state in which the newest timeline of some stretches began. The caller closes its base.
func lastRecovery(log *shippedLog, all []pitr.Stretch, scratch string) *recovered {
	first := slices.IndexFunc(all, func(s pitr.Stretch) bool { return s.Timeline == all[len(all)-1].Timeline })
	return &recovered{base: &base{vault: log.vault, backup: all[first].Base, scratch: scratch}, revisions: map[string]int64{}}
}

// lacks reports whether the recovered data still has the version that a write replaced, or an older one. It is false
// if r is nil, and if that cannot be read.
func (r *recovered) lacks(ctx context.Context, w changes.Write) bool {
	if r == nil || w.Replaces <= 0 {
		return false
	}
	revision, isKnown := r.revisions[w.Key]
	if !isKnown && r.err == nil {
		_, revision, r.err = r.base.read(ctx, []byte(w.Key))
		r.revisions[w.Key] = revision
	}
	return revision > 0 && revision <= w.Replaces
}
