package objects

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// openFiles opens anything that OpenFile does.
func (s *Source) openFiles(ctx context.Context, path string, o Options) error {
	in, err := OpenFile(ctx, path, o)
	if errors.Is(err, fs.ErrNotExist) && !isUploaded(cluster.ParseSource(path)) {
		return i18n.Errorf("%s: %w: a source is a snapshot file, a data dir, vault:newest, vault:ID, live, survivor:MEMBER, snapshot:HOST:PATH, copy:HOST:PATH or velero:FILE", path, fs.ErrNotExist)
	}
	if err != nil {
		return err
	}
	defer in.Close() // the open file stays readable
	s.info.describe(i18n.Textf("file %s", in.Name))
	if in.IsDataDir() {
		s.info.describe(i18n.Textf("data dir %s", in.Name))
	}
	s.info.At, s.info.Estimated = in.Modified.UTC(), true
	unproven, err := in.Accept(ctx, o.AllowDamage)
	if err != nil {
		return err
	}
	s.info.setUnproven(unproven)
	db, err := in.CompleteDB(ctx)
	if err == nil {
		err = s.openDB(ctx, db, o.Revision)
	}
	return explainInUse(in.Name, in.Explain(err))
}

func (s *Source) openDB(ctx context.Context, path string, revision int64) error {
	l, err := datadir.OpenLookup(ctx, path, revision)
	if err != nil {
		return err
	}
	s.records, s.info.Revision = l, l.Revision()
	return nil
}

func explainInUse(path string, err error) error {
	if errors.Is(err, datadir.ErrInUse) || errors.Is(err, datadir.ErrConcurrentWrite) {
		return i18n.Errorf("%w; use the source \"live\" to query the etcd that is running on %s", err, path)
	}
	return err
}

func (o Options) remark(format string, args ...any) {
	if o.Remark != nil {
		o.Remark(i18n.Textf(format, args...))
	}
}

func (o Options) config(what cluster.Source) (cluster.Config, error) {
	if o.Config == nil {
		return cluster.Config{}, i18n.Errorf("open %s: a salvor.yaml is required", what)
	}
	return o.Config()
}

// openBackup fetches a backup's snapshot. The file is unlinked as soon as it is open.
func (s *Source) openBackup(ctx context.Context, id string, o Options) (err error) {
	cfg, err := o.config(cluster.VaultSource(id))
	if err != nil {
		return err
	}
	v, err := backup.OpenVault(cfg, backup.Options{ListWithin: o.ListWithin})
	if err != nil {
		return err
	}
	defer v.Close()
	dir, done, err := durable.MakeTempDir(o.Scratch, "salvor-objects-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, done()) }()
	img, err := fetch(ctx, v, cfg.Cluster, id, dir, o)
	if err != nil {
		return err
	}
	b, err := v.Bundle(ctx, img.Base)
	if err != nil { // the snapshot is still usable
		o.remark("backup %s: cannot read its encryption keys and API discovery data: %v", img.Base.ID, err)
	}
	s.keys.useBundle(b)
	s.description, s.pinned, s.terminating = b.API, img.Source(), img.Terminating
	s.info.describe(backupName(img.Base))
	s.info.At, s.info.UntrustedSigner = img.At.UTC(), img.Base.UntrustedSigner()
	if img.Applied > 0 {
		s.info.describe(i18n.Textf("%s plus the shipped log", s.info.WhatText))
	}
	if img.Base.ThroughAPI() {
		return s.openObjects(ctx, v, img.Base, o)
	}
	s.info.Estimated = o.Revision != 0
	return s.openDB(ctx, img.Image, o.Revision)
}

// fetch downloads a backup to a directory, or builds a recovery point there from the shipped log.
// A backup that was taken through the API is only chosen, because it is streamed later.
func fetch(ctx context.Context, v *backup.Vault, cluster, name, dir string, o Options) (img pitr.Image, err error) {
	if !pitr.IsRecoveryPoint(name) {
		q := backup.Query{ID: name, Of: catalog.Cluster{Name: cluster}, Remark: o.remark}
		err = pitr.ReadNewest(ctx, v, q, func(c backup.Candidate, log *pitr.Log) (err error) {
			img, err = fetchNewest(ctx, v, c, log, dir, o)
			return err
		})
		return img, err
	}
	m, err := pitr.Parse(name, time.Now())
	if err != nil {
		return img, err
	}
	m.DeletedBy = o.DeletedBy
	log, err := pitr.Open(ctx, v, cluster)
	if err != nil {
		return img, err
	}
	log.Remark, log.AllowObjects = o.remark, true
	return log.Image(ctx, m, dir)
}

// fetchNewest builds the end of a log if there is one and it is wanted, and otherwise downloads the backup.
func fetchNewest(ctx context.Context, v *backup.Vault, c backup.Candidate, log *pitr.Log, dir string, o Options) (img pitr.Image, err error) {
	inBackup := o.Revision > 0 && o.Revision <= c.Revision // a replay may compact that revision
	switch {
	case log == nil || inBackup:
	case o.WithoutLog:
		o.remark("the objects are from backup %s; for later versions from the shipped log, pass --at with a time just before the loss", c.ID)
	default:
		return log.Image(ctx, pitr.RecoveryPoint{}, dir)
	}
	img = pitr.Image{Base: c, At: c.Created}
	if img.Image = filepath.Join(dir, "snapshot.db"); !c.ThroughAPI() {
		_, err = v.Fetch(ctx, c, img.Image)
	}
	return img, err
}

func backupName(c backup.Candidate) i18n.Text {
	if c.Cluster.Name == "" {
		return i18n.Textf("backup %s", c.ID)
	}
	return i18n.Textf("backup %s of cluster %s", c.ID, c.Cluster.Name)
}
