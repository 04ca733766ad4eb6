// Package fetch selects the backup to use from a vault, replays the shipped log on it, and tracks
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
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow/progress"
)

// ErrNoBackup reports that the vault does not have the requested backup.
var ErrNoBackup = i18n.Errorf("there is no backup")

// Pick returns the backup with the given ID. If name is "newest" or empty, it returns the
// newest recoverable backup.
func Pick(cat vault.Catalogue, name string) (catalog.Entry, error) {
	if name == "" || name == "newest" {
		for _, e := range cat.Entries {
			if e.Recoverable() {
				return e, nil
			}
		}
		return catalog.Entry{}, i18n.WithHint(i18n.Errorf("%w on any reachable target", ErrNoBackup), "`salvor vault ls` lists the backups and any problems")
	}
	if e, ok := cat.Find(name); ok {
		return e, nil
	}
	return catalog.Entry{}, i18n.WithHint(i18n.Errorf("%w %q", ErrNoBackup, name), "`salvor vault ls` lists the backups")
}

// Choice selects a backup in a vault.
type Choice struct {
	// Name is the backup's ID. If it is empty, the newest proven backup is preferred.
	Name string
	// Of is the cluster that the backup must belong to, as far as it is known. Any accepts a backup
	// of any cluster.
	Of  catalog.Cluster
	Any bool
}

// Choose returns the selected backup. It fails if the choice is ambiguous between clusters.
func Choose(ctx context.Context, out progress.Reporter, v *backup.Vault, want Choice) (backup.Candidate, error) {
	all, foreign, cat, err := v.CandidatesWithID(ctx, want.Name, want.Of, time.Now())
	if err != nil {
		return backup.Candidate{}, err
	}
	for _, f := range foreign {
		if f.ID == want.Name && !want.Any {
			return backup.Candidate{}, i18n.WithHint(i18n.Errorf("refusing to use backup %s: %w", want.Name, f.Err), "pass --any-cluster to use it anyway")
		}
	}
	if want.Name == "" {
		if all, err = backup.ExcludeOtherClusters(preferName(all, want.Of.Name)); err != nil {
			return backup.Candidate{}, err
		}
	}
	if want.Name == "" && backup.OfSeveralClusters(all) && !want.Any {
		return backup.Candidate{}, i18n.WithHint(i18n.Errorf("the vault holds backups of several clusters"), "select a cluster with --of, or specify a backup ID; `salvor vault ls -o json` shows the cluster identities")
	}
	for _, c := range all {
		if (want.Name == "" || c.ID == want.Name) && len(c.Here) > 0 {
			if want.Name == "" {
				noteHigherRevision(out, c, all)
			}
			return c, nil
		}
	}
	for _, p := range cat.Problems {
		out.Remark("%s", backup.ProblemText(p))
	}
	for _, c := range all {
		if (want.Name == "" || c.ID == want.Name) && len(c.Away) > 0 {
			return c, i18n.WithHint(i18n.Errorf("backup %s is on removable media that are not inserted: %v", c.ID, c.Away), "insert one of them")
		}
	}
	if down, _ := backup.DownTargets(cat); len(down) > 0 && want.Name != "" {
		return backup.Candidate{}, i18n.WithHint(i18n.Errorf("%w %q on the targets that responded", ErrNoBackup, want.Name), "`salvor vault ls` lists the backups and any problems")
	}
	_, err = Pick(vault.Catalogue{}, want.Name) // for its ErrNoBackup message
	return backup.Candidate{}, err
}

// preferName returns the backups under a cluster name, or all if it has none. A rehearsal
// under another name has the same kube-system UID.
func preferName(all []backup.Candidate, name string) []backup.Candidate {
	named := slices.DeleteFunc(slices.Clone(all), func(c backup.Candidate) bool { return c.Cluster.Name != name })
	if name == "" || len(named) == 0 {
		return all
	}
	return named
}

// noteHigherRevision points out a backup that has more data than the chosen one. It was not chosen
// because it is unproven, or because it was taken after a clock had been set back.
func noteHigherRevision(out progress.Reporter, chosen backup.Candidate, all []backup.Candidate) {
	best := chosen
	for _, c := range all {
		if c.Cluster.ID != "" && c.Cluster.ID == chosen.Cluster.ID && c.Revision > best.Revision && c.Usable() {
			best = c
		}
	}
	switch {
	case best.ID == chosen.ID:
	case best.Proven != nil:
		out.Remark("backup %s has more data (revision %d instead of %d) but an older timestamp, because a clock was set back. To use it, specify its ID.", best.ID, best.Revision, chosen.Revision)
	default:
		out.Remark("backup %s has more data (revision %d instead of %d) but has not passed a test restore. To use it, specify its ID.", best.ID, best.Revision, chosen.Revision)
	}
}

// BackupsOf returns the backups of a cluster, matched by name if its UID is unknown.
func BackupsOf(ctx context.Context, v *backup.Vault, of catalog.Cluster) ([]backup.Candidate, error) {
	all, _, _, err := v.Candidates(ctx, of, time.Now())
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
