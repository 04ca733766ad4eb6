package command

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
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
	last := readRevision(lastRevisionFile(sess))
	clock := time.Since(time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)).Microseconds()
	return max(clock, last+plan.DefaultBump)
}

// earlierRevision returns the revision of the last restore of these members, or 0 if this run raises the revision
// by itself. Any other run cannot, because the other members' runs would not know of that.
func (o *snapshotRestoreOptions) earlierRevision(sess *session.Session, members []datadir.RestoreMember) (revision int64) {
	if o.choosesRevision() {
		return 0
	}
	for _, m := range members {
		revision = max(revision, readRevision(o.memberRevisionFile(sess, m.Name)))
	}
	return revision
}

// readRevision returns 0 if there has been no restore, or its record is damaged.
func readRevision(path string) int64 {
	text, _ := os.ReadFile(path)
	revision, _ := strconv.ParseInt(string(text), 10, 64)
	return plan.HighestPlausible(revision)
}

func (o *snapshotRestoreOptions) memberRevisionFile(sess *session.Session, member string) string {
	peers := slices.Sorted(strings.SplitSeq(o.initialCluster, ","))
	return fmt.Sprintf("%s-%.8x", lastRevisionFile(sess), sha256.Sum256(fmt.Append(nil, member, peers)))
}

func lastRevisionFile(sess *session.Session) string {
	return filepath.Join(filepath.Dir(sess.Cases), "state", "restored-revision")
}

// finish records the revision for the next restore, and prints the result.
func (o *snapshotRestoreOptions) finish(sess *session.Session, r RestoreDocument) error {
	var paths []string
	if o.choosesRevision() {
		paths = append(paths, lastRevisionFile(sess))
	}
	members, _ := o.members() // they were restored
	for _, m := range members {
		paths = append(paths, o.memberRevisionFile(sess, m.Name))
	}
	var err error
	for _, path := range paths {
		if r.Revision > plan.DefaultBump {
			err = cmp.Or(err, os.MkdirAll(filepath.Dir(path), 0o700), durable.WriteFile(path, strconv.AppendInt(nil, r.Revision, 10), 0o600))
		}
	}
	if err != nil {
		sess.UI.Noticef("warning: a later restore may get the same revision, because it was not recorded: %s", err)
	}
	return showRestored(sess.UI, r)
}
