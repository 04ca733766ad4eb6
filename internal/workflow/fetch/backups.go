// Package fetch lists a cluster's backups, replays the shipped log on one, and tracks
// the download. It does not connect to the hosts.
package fetch

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// BackupsOf returns the backups of a cluster, matched by name if its UID is unknown.
func BackupsOf(ctx context.Context, v *backup.Vault, of catalog.Cluster) ([]backup.Candidate, error) {
	all, _, err := v.Candidates(ctx, of, time.Now())
	if err != nil {
		return nil, err
	}
	return backup.ExcludeOtherClusters(slices.DeleteFunc(all, func(c backup.Candidate) bool { return c.Cluster.Name != of.Name }))
}

// Advise adds a hint to an error from fetching a backup.
func Advise(err error) error {
	if errors.Is(err, fs.ErrExist) {
		return err
	}
	return i18n.WithHint(err, "`salvor vault ls` lists other backups, including older ones; `salvor vault key check` tests the key")
}
