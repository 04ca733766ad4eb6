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

	id     string
	listed time.Time
}

// Find returns the entry that a recent backup of a timeline holds, or 0 if there is none.
// The result is less than need only if no backup holds that entry. It is an error if no
// target responds.
func (f *BaseFinder) Find(ctx context.Context, t raftlog.Timeline, need uint64) (uint64, error) {
	if f.id != "" && time.Since(f.listed) < relistAfter {
		if index, err := f.list(ctx, f.id, t); err != nil || index >= need {
			return index, err
		}
	}
	f.listed = time.Now()
	return f.list(ctx, "", t)
}

// list checks the backup with an ID, or all backups if id is empty.
func (f *BaseFinder) list(ctx context.Context, id string, t raftlog.Timeline) (uint64, error) {
	all, _, cat, err := f.Vault.Named(ctx, id, catalog.Cluster{}, time.Now())
	if err == nil {
		_, err = Down(cat)
	}
	bases := Bases(all, t)
	if err != nil || len(bases) == 0 {
		return 0, err
	}
	f.id = bases[0].ID
	return bases[0].Index(), nil
}
