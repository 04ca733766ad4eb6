package objects

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/tempdir"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault/collect"
)

// openFiles opens a snapshot file, a db file or a data dir.
func (s *Source) openFiles(ctx context.Context, path string, o Options) (err error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return i18n.Errorf("%s: %w: a source is a snapshot file, a data dir, vault:newest, vault:ID, live, survivor:MEMBER, snapshot:HOST:PATH, copy:HOST:PATH or velero:FILE", path, fs.ErrNotExist)
	case err != nil:
		return err
	}
	s.moment.What, s.moment.At, s.moment.Estimated = "file "+path, info.ModTime().UTC(), true
	db := path
	if info.IsDir() {
		if member, err := os.Stat(datadir.MemberOf(path)); err != nil || !member.IsDir() {
			return i18n.Errorf("%s is a folder but no etcd data dir: it has no folder member; name what etcd's --data-dir names, for example /var/lib/etcd, or what a recovery has set aside beside it", path)
		}
		image, applied, remove, err := collect.Image(ctx, path, o.WALDir, o.Scratch)
		if err != nil {
			return inUse(path, err)
		}
		defer remove() // the open file stays readable
		if applied > 0 {
			o.remark("%s: %d entries of the log after its db are taken in", path, applied)
		}
		db, s.moment.What = image, "data dir "+path
	} else if o.WALDir != "" {
		return i18n.Errorf("a folder for the log belongs to a data dir, but %s is a file", path)
	}
	return inUse(path, s.openDB(ctx, db, o.Revision))
}

func (s *Source) openDB(ctx context.Context, path string, revision int64) error {
	l, err := datadir.OpenLookup(ctx, path, revision)
	if err != nil {
		return err
	}
	s.records, s.moment.Revision = l, l.Revision()
	return nil
}

// inUse tells what to do where an etcd runs on the files.
func inUse(path string, err error) error {
	if errors.Is(err, datadir.ErrInUse) || errors.Is(err, datadir.ErrCommits) {
		return i18n.Errorf("%w; the source \"live\" asks the etcd that runs on %s", err, path)
	}
	return err
}

func (o Options) remark(format string, args ...any) {
	if o.Remark != nil {
		o.Remark(fmt.Sprintf(format, args...))
	}
}

func (o Options) config(what cluster.Source) (cluster.Config, error) {
	if o.Config == nil {
		return cluster.Config{}, i18n.Errorf("open %s: no salvor.yaml is given", what)
	}
	return o.Config()
}

// openBackup fetches a backup's snapshot. Its file has no name as soon as it is open.
func (s *Source) openBackup(ctx context.Context, id string, o Options) (err error) {
	cfg, err := o.config(cluster.VaultSource(id))
	if err != nil {
		return err
	}
	v, err := backup.Open(cfg.Vault, backup.Options{Home: backup.HomeOf(cfg)})
	if err != nil {
		return err
	}
	defer v.Close()
	folder, done, err := tempdir.Make(o.Scratch, "salvor-objects-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, done()) }()
	img, err := fetch(ctx, v, cfg.Cluster, id, folder, o)
	if err != nil {
		return err
	}
	b, err := v.Bundle(ctx, img.Base)
	if err != nil { // its snapshot is whole
		o.remark("backup %s: its keys and the description of its API are missing: %v", img.Base.ID, err)
	}
	s.keys.has(b.Encryption())
	s.description = b.API
	s.moment.What, s.moment.At = backupName(img.Base), img.At.UTC()
	if img.Applied > 0 {
		s.moment.What += " with the log after it"
	}
	s.moment.Estimated = o.Revision != 0
	return s.openDB(ctx, img.Image, o.Revision)
}

// fetch puts a backup, or a moment of the shipped log, into a folder.
func fetch(ctx context.Context, v *backup.Vault, cluster, name, folder string, o Options) (img pitr.Image, err error) {
	if !pitr.Names(name) {
		if img.Base, err = v.Choose(ctx, name, cluster, time.Now()); err == nil {
			img.Image, img.At = filepath.Join(folder, "snapshot.db"), img.Base.Created
			_, err = v.Fetch(ctx, img.Base, img.Image)
		}
		return img, err
	}
	m, err := pitr.Parse(name, time.Now())
	if err != nil {
		return img, err
	}
	log, err := pitr.Open(ctx, v, cluster)
	if err != nil {
		return img, err
	}
	log.Remark = o.remark
	return log.Image(ctx, m, folder)
}

func backupName(c backup.Candidate) string {
	if c.Cluster.Name == "" {
		return "backup " + c.ID
	}
	return "backup " + c.ID + " of cluster " + c.Cluster.Name
}
