package command

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// choosesRevision reports whether this run alone decides the revision. Otherwise the user has set it, or
// another run may restore a member of the same cluster, which must get the same one.
func (o *snapshotRestoreOptions) choosesRevision() bool {
	all, _ := datadir.AllMembers("", o.initialCluster) // the restore reports an invalid list
	return o.kubernetesBump > 0 && (len(all) == 1 || o.newToken && !o.othersFollow())
}

// revisionFloor returns a revision above those that earlier restores have served, or 0 if this run cannot
// choose. The clock outruns any cluster, but adds a whole bump only every 1000 seconds. The last revision
// covers the restores in between.
func (o *snapshotRestoreOptions) revisionFloor(sess *session.Session) int64 {
	if !o.choosesRevision() {
		return 0
	}
	text, _ := os.ReadFile(lastRevisionFile(sess))    // there may have been no restore
	last, _ := strconv.ParseInt(string(text), 10, 64) // the clock takes the place of a damaged record
	clock := time.Since(time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)).Microseconds()
	return max(clock, plan.HighestPlausible(last)+plan.DefaultBump)
}

func lastRevisionFile(sess *session.Session) string {
	return filepath.Join(filepath.Dir(sess.Cases), "state", "restored-revision")
}

// finish records the revision for the next restore, and prints the result.
func (o *snapshotRestoreOptions) finish(sess *session.Session, r RestoreDocument) error {
	if path := lastRevisionFile(sess); o.choosesRevision() && r.Revision > plan.DefaultBump {
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), durable.WriteFile(path, strconv.AppendInt(nil, r.Revision, 10), 0o600))
		if err != nil {
			sess.UI.Noticef("warning: a restore in the next 17 minutes may get the same revision, because it was not recorded: %s", err)
		}
	}
	return showRestored(sess.UI, r)
}
