package backup

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// relistAfter is how long a BaseFinder sticks with one backup before it looks for newer ones.
const relistAfter = 15 * time.Minute

// BaseFinder finds the backup that the log is replayed on. It is cheap to call often,
// because it reads only that backup's manifest for as long as the backup is good enough.
// It is not safe for concurrent use.
type BaseFinder struct {
	Vault *Vault

	backupID string
	listedAt time.Time
}

// Find returns the raft index of a recent backup of a timeline, or 0 if there is none.
// The result is less than need only if no backup includes that entry. It is an error if no
// target responds.
func (f *BaseFinder) Find(ctx context.Context, t raftlog.Timeline, need uint64) (uint64, error) {
	if f.backupID != "" && time.Since(f.listedAt) < relistAfter {
		if index, err := f.newestIndex(ctx, f.backupID, t); err != nil || index >= need {
			return index, err
		}
	}
	f.listedAt = time.Now()
	return f.newestIndex(ctx, "", t)
}

// newestIndex is Find for the backup with an ID, or for all backups if id is empty.
func (f *BaseFinder) newestIndex(ctx context.Context, id string, t raftlog.Timeline) (uint64, error) {
	all, cat, err := f.Vault.CandidatesWithID(ctx, id, catalog.Cluster{}, time.Now())
	if err == nil {
		_, err = DownTargets(cat)
	}
	bases := Bases(all, t)
	if err != nil || len(bases) == 0 {
		return 0, err
	}
	f.backupID = bases[0].ID
	return bases[0].Index(), nil
}
