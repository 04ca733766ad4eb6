package backup

import (
	"context"
	"errors"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/dump"
	"github.com/salvor-project/salvor/internal/vault"
)

// ThroughAPI reports whether the backup holds objects that were read through the API, and no etcd snapshot.
func (c Candidate) ThroughAPI() bool { return c.entry.Manifest.Objects != nil }

func (c Candidate) noSnapshotError() error {
	return i18n.Errorf("backup %[1]s was taken through the API and has no etcd snapshot: read it with `salvor backup export vault:%[1]s`, or restore from it with `salvor undelete --source vault:%[1]s`", c.ID)
}

// EachObject streams the objects of a backup that was taken through the API. They are verified only
// once it has returned nil.
func (v *Vault) EachObject(ctx context.Context, c Candidate, visit func(dump.Record) error) error {
	return v.withOpened(c, func(opened *vault.Opened) error {
		r, err := opened.Part(ctx, ObjectsPart)
		if err != nil {
			return err
		}
		return errors.Join(dump.Decode(r, visit), r.Close())
	})
}

// FetchObjects writes those objects to a new file, in the format that dump.Decode reads.
func (v *Vault) FetchObjects(ctx context.Context, c Candidate, path string) error {
	return v.withOpened(c, func(opened *vault.Opened) error { return fetchPart(ctx, opened, ObjectsPart, path) })
}

func (v *Vault) withOpened(c Candidate, read func(*vault.Opened) error) error {
	keys, err := v.Identities()
	if err != nil {
		return i18n.Errorf("fetch backup %s: %w", c.ID, err)
	}
	opened, err := v.Vault.Open(c.entry, keys)
	if err != nil {
		return err
	}
	if err := read(opened); err != nil {
		return i18n.Errorf("fetch backup %s: %w", c.ID, err)
	}
	return nil
}
