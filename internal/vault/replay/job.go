package replay

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/salvor-project/salvor/internal/base/checksum"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Job is all that a host needs to fetch one backup, and to replay the log on it. It must not be stored.
type Job struct {
	Backup catalog.Manifest
	Grants []Grant
	// Keys are the locks that Locks and Download have returned, opened.
	Keys crypt.FileKeys

	Goal Goal
	// From is the first entry that may be needed.
	From     uint64
	Timeline raftlog.Timeline
	// Segments are those that hold the needed entries, by the name of their target.
	Segments map[string]raftlog.Segments
	Trusted  []ed25519.PublicKey
}

// open returns the backup and the log, as the grants and keys give access to them. Segments that
// are downloaded are kept in the directory work.
func (j Job) open(work string) (*vault.Opened, Log, error) {
	store := &raftlog.Store{Cluster: j.Backup.Cluster.Name, Trusted: j.Trusted, Prepared: func(context.Context, target.Target) error { return nil }}
	entry := catalog.Entry{Manifest: j.Backup}
	var segments raftlog.Segments
	for _, g := range j.Grants {
		t, err := g.open()
		if err != nil {
			return nil, Log{}, err
		}
		store.Targets, entry.Copies = append(store.Targets, t), append(entry.Copies, catalog.Copy{Target: g.Target, State: catalog.Complete})
		if g.Dir == "" {
			t = spool{t, work}
		}
		for _, s := range j.Segments[g.Target] {
			s.Target = t
			segments = append(segments, s)
		}
	}
	v, err := vault.New(vault.Config{Targets: store.Targets})
	if err != nil {
		return nil, Log{}, err
	}
	opened, openErr := v.Open(entry, j.Keys.Identities())
	decrypter, err := crypt.NewDecrypter(j.Keys.Identities())
	return opened, Log{j.Goal, store.Reader(segments, j.Timeline), decrypter}, errors.Join(openErr, err)
}

// logBytes returns the size of the log in the target that has the most of it.
func (j Job) logBytes() (most int64) {
	for _, segments := range j.Segments {
		var sum int64
		for _, s := range segments {
			sum += s.Size
		}
		most = max(most, sum)
	}
	return most
}

// workDir is where Download leaves its files for Finish.
func workDir(dir string) string { return filepath.Join(dir, "arriving") }

// Locks returns the lock of the snapshot. It fails if that cannot be reached.
func (j Job) Locks(ctx context.Context) (crypt.Locks, error) {
	opened, _, err := j.open("")
	if err != nil {
		return nil, err
	}
	sealed, err := opened.Sealed(ctx, vault.SnapshotPart)
	if err != nil {
		return nil, err
	}
	head, err := io.ReadAll(io.LimitReader(sealed, 1<<20))
	locks := crypt.Locks{}
	locks.Add(bytes.NewReader(head))
	return locks, errors.Join(err, sealed.Close())
}

// Download fetches the snapshot and the log side by side, into a work directory below dir. It needs the
// key of the snapshot, and returns the locks of the log. It fails if the log is damaged.
func (j Job) Download(ctx context.Context, dir string, progress func(done, total int64)) (crypt.Locks, error) {
	work := workDir(dir)
	opened, log, err := j.open(work)
	if err != nil {
		return nil, err
	}
	part, _ := j.Backup.Part(vault.SnapshotPart)
	if err := errors.Join(os.RemoveAll(work), os.MkdirAll(work, 0o700), diskspace.CheckForRecovery(dir, part.Plain.Size+j.logBytes())); err != nil {
		return nil, errors.Join(err, os.RemoveAll(work))
	}
	locks := crypt.Locks{}
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() error {
		return datadir.ReceiveSnapshot(ctx, datadir.SnapshotStream{Name: j.Backup.ID + ".db", Size: part.Plain.Size, SHA256: part.Plain.SHA256,
			Open: func(ctx context.Context) (io.ReadCloser, error) { return opened.Unverified(ctx, vault.SnapshotPart) }}, filepath.Join(work, "db"), progress)
	})
	if j.Goal.Index > 0 {
		both.Go(func() error { return log.Reader.AddLocks(ctx, raftlog.Span{First: j.From, Last: j.Goal.Index}, locks) })
	}
	if err := both.Wait(); err != nil {
		return nil, errors.Join(err, os.RemoveAll(work))
	}
	return locks, nil
}

// Finish replays the log in the file that Download has written, and moves that into dir. It needs the keys of
// the log. Without a goal, the result has only the backup's own figures.
func (j Job) Finish(ctx context.Context, dir string) (Result, error) {
	work := workDir(dir)
	defer os.RemoveAll(work)
	j.Grants = slices.Clone(j.Grants)
	for i := range j.Grants {
		j.Grants[i].URLs = nil // the keys are those of the downloaded copies
	}
	_, log, err := j.open(work)
	if err != nil {
		return Result{}, err
	}
	part, _ := j.Backup.Part(vault.SnapshotPart)
	path, name := filepath.Join(work, "db"), j.Backup.ID+".db"
	r := Result{datadir.Report{SHA256: part.Plain.SHA256, Bytes: part.Plain.Size, Revision: j.Backup.Revision}, j.Backup.Created}
	if j.Goal.Index > 0 {
		if r, err = log.Onto(ctx, j.Backup, path, datadir.ReplayInPlace); err != nil {
			return r, err
		}
		name = cluster.ReplayedName(r.At)
	}
	r.Image = filepath.Join(dir, name)
	_ = os.Rename(checksum.Path(path), checksum.Path(r.Image)) // only a cache
	return r, errors.Join(os.Rename(path, r.Image), durable.SyncDir(dir))
}
