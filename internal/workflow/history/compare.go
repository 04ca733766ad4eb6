package history

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// compareBackups compares each backup of a managed cluster with the next, and the last one with the cluster.
func compareBackups(ctx context.Context, fleet *rpc.Fleet, q *Query) (r reading) {
	if q.Since.IsZero() {
		q.Since = time.Now().Add(-DefaultPeriod)
	}
	names, err := backupsSince(ctx, fleet.Config, q.Since)
	switch {
	case err != nil:
		r.note("cannot list the backups: %s", err)
		return r
	case len(names) == 0:
		r.note("a managed cluster's changes are found by comparing backups, and it has none: run `salvor protect`")
		return r
	}
	o := objects.Options{Scratch: q.Scratch, Config: func() (cluster.Config, error) { return fleet.Config, nil }}
	var older *objects.Source
	for _, name := range append(names, string(cluster.SourceLive)) {
		newer, err := objects.Open(ctx, name, o)
		if err != nil {
			r.note("cannot read %s: %s", name, err)
			continue
		}
		if older != nil {
			if err := errors.Join(r.compare(ctx, older, newer), older.Close()); err != nil {
				r.note("cannot read %s: %s", name, err)
			} else {
				r.cover(older.Info().At, newer.Info().At)
			}
		}
		older = newer
	}
	if older != nil {
		_ = older.Close() // it was only read
	}
	return r
}

func (r *reading) cover(from, to time.Time) {
	if n := len(r.sources); n > 0 && r.sources[n-1].To.Equal(from) {
		r.sources[n-1].To = to
	} else {
		r.sources = append(r.sources, Source{Kind: Backups, From: from, To: to})
	}
}

// backupsSince returns the last backup before a time and all later ones, oldest first.
func backupsSince(ctx context.Context, cfg cluster.Config, since time.Time) (names []string, _ error) {
	if cfg.Vault == nil {
		return nil, nil
	}
	v, err := backup.OpenVault(cfg, backup.Options{})
	if err != nil {
		return nil, err
	}
	defer v.Close()
	all, err := fetch.BackupsOf(ctx, v, catalog.Cluster{Name: cfg.Cluster})
	slices.SortStableFunc(all, func(a, b backup.Candidate) int { return a.Created.Compare(b.Created) })
	for _, c := range all {
		if c.Created.Before(since) {
			names = nil
		}
		names = append(names, cluster.VaultSource(c.ID).String())
	}
	return names, err
}

// compare adds the changes that lead from one source to a later one, except those by the ignored field managers.
func (r *reading) compare(ctx context.Context, older, newer *objects.Source, ignored ...string) error {
	first, at := len(r.changes), newer.Info().At
	add := func(before, after objects.Object) {
		w := changes.Write{Key: max(before.Key, after.Key), Before: bytes.Clone(before.Stored), After: bytes.Clone(after.Stored), Replaces: before.Modified, At: at}
		r.add(changes.Between(w, ignored...))
	}
	err := newer.Each(ctx, "", func(after objects.Object) error {
		if kube.IsRoutine(after.Key) || older.Lacks(after.Key) {
			return nil
		}
		before, existed, err := older.Get(ctx, after.Key)
		switch {
		case err != nil, existed && before.Checksum == after.Checksum && before.Modified == after.Modified:
		case before.Unreadable != nil || after.Unreadable != nil:
			r.note("some objects of %s cannot be read, and are not compared: %s", after.Resource, errors.Join(before.Unreadable, after.Unreadable))
		case existed && uidOf(before) != uidOf(after):
			add(before, objects.Object{})
			add(objects.Object{}, after)
		default:
			add(before, after)
		}
		return err
	})
	if err != nil {
		return err
	}
	err = older.Each(ctx, "", func(before objects.Object) error {
		exists := false
		newer.Keys(before.Key, func(key []byte) bool { exists = string(key) == before.Key; return false })
		if !exists && !newer.Lacks(before.Key) {
			add(before, objects.Object{})
		}
		return nil
	})
	for _, name := range slices.Concat(older.Info().Unread, newer.Info().Unread) {
		r.note("the API server did not return all of %s, which is not compared", name)
	}
	changes.SortByTime(r.changes[first:])
	r.distrust(first, cmp.Or(older.Info().UntrustedSigner, newer.Info().UntrustedSigner))
	return err
}

func uidOf(o objects.Object) string {
	m, _ := kube.DecodeBrief(o.Key, o.Stored, false) // the source has decoded it before
	return m.UID
}
