package datadir

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// InspectSnapshot verifies every page and record of an etcd snapshot file, which is a db usually
// followed by its 32-byte SHA-256. If the file is not a db, DB is unknown and gives the reason. An
// error means that the file could not be opened or read at all.
func InspectSnapshot(ctx context.Context, path string) (cluster.SnapshotFacts, error) {
	s, _, err := inspectSnapshot(ctx, path, checkOptions{})
	return s, err
}

// InspectSnapshotObjects is like [InspectSnapshot], but also returns the snapshot's objects from
// the same read. They are never nil and must be closed.
func InspectSnapshotObjects(ctx context.Context, path string) (cluster.SnapshotFacts, *Objects, error) {
	return inspectSnapshot(ctx, path, checkOptions{keepObjects: true})
}

// InspectContent is like [InspectSnapshot], but also returns the fingerprint of the live keys at the
// latest revision, from the same read. The fingerprint is unknown if there is damage.
func InspectContent(ctx context.Context, path string) (cluster.SnapshotFacts, cluster.Known[cluster.Content], error) {
	found := cluster.Unknown[cluster.Content]("the snapshot is damaged")
	s, o, err := InspectSnapshotObjects(ctx, path)
	defer o.Close()
	switch {
	case err != nil || !s.DB.OK || len(s.Damage) > 0 || o.InUse():
		return s, found, err
	case !o.indexed:
		return s, cluster.Unknown[cluster.Content]("%v", o.indexErr), nil
	}
	found = cluster.From(o.live.content(ctx, s.DB.Value.Revision, nil))
	if ctx.Err() != nil {
		return s, found, i18n.Errorf("inspect snapshot: %w", ctx.Err())
	}
	if !o.file.Unchanged() {
		found = cluster.Unknown[cluster.Content]("%v", ErrConcurrentWrite)
	}
	return s, found, nil
}

// inspectSnapshot implements InspectSnapshot. If opts.keepObjects is set, the caller must close the
// Objects.
func inspectSnapshot(ctx context.Context, path string, opts checkOptions) (cluster.SnapshotFacts, *Objects, error) {
	info, err := os.Stat(path)
	if err != nil {
		return cluster.SnapshotFacts{}, unavailableObjects(err), i18n.Errorf("inspect snapshot: %w", err)
	}
	s := cluster.SnapshotFacts{Path: path, Size: info.Size(), Modified: info.ModTime(), Trailer: cluster.TrailerMissing}
	var scan fileScan
	if info.Mode().IsRegular() {
		scan = newHashScan(path, info.Size())
	}
	dbFile, err := bolt.Open(path)
	if err != nil {
		s.DB, s.Damage = cluster.Unknown[cluster.DB]("%s", err), snapshotDamage(path, err)
		objects := unavailableObjects(err)
		if scan.path != "" { // a regular file, which can still be hashed
			err = scan.run(ctx)
			s.SHA256, s.Trailer = scan.sum, scan.trailer
			if err != nil {
				return s, objects, i18n.Errorf("inspect snapshot: %w", err)
			}
		}
		return s, objects, nil
	}
	var db examinedDB
	var damage []cluster.Damage
	var objects *Objects
	scanErr, err := walkDuringScan(ctx, dbFile, &scan, func(ctx context.Context) (err error) {
		db, damage, objects, err = examineWithObjects(ctx, dbFile, path, opts)
		return err
	})
	if scanErr != nil || ctx.Err() != nil {
		return s, objects, i18n.Errorf("inspect snapshot: %w", errors.Join(scanErr, ctx.Err()))
	}
	s.SHA256, s.Trailer = scan.sum, scan.trailer
	s.Damage, s.Keys = damage, db.keys
	db.Size = s.Size
	s.DB = cluster.Is(db.DB)
	if err != nil {
		s.DB = cluster.Unknown[cluster.DB]("%s", err)
	}
	return s, objects, nil
}

// QuickInspectSnapshot is like [InspectSnapshot], but reads only a few dozen pages of a db,
// regardless of its size. It does not set Keys or SHA256, and Trailer is TrailerUnread if the file
// should have one. A file that cannot be opened as a db is read in full.
func QuickInspectSnapshot(ctx context.Context, path string) (cluster.SnapshotFacts, error) {
	s, openErr := peek(ctx, path)
	if openErr != nil {
		return InspectSnapshot(ctx, path)
	}
	if ctx.Err() != nil {
		return s, i18n.Errorf("inspect snapshot: %w", ctx.Err())
	}
	return s, nil
}

// PeekSnapshot is like [QuickInspectSnapshot], but reads only the beginning of a file that is
// truncated or not a db. For such a file, Trailer is TrailerUnread and DB gives the reason. An
// error means that the file could not be opened.
func PeekSnapshot(ctx context.Context, path string) (cluster.SnapshotFacts, error) {
	s, openErr := peek(ctx, path)
	if ctx.Err() != nil {
		openErr = ctx.Err()
	}
	if openErr != nil {
		if _, isDamage := asDamage(path, openErr); !isDamage {
			return s, i18n.Errorf("inspect snapshot: %w", openErr)
		}
	}
	return s, nil
}

// peek reads a few dozen pages. An error explains why the file cannot be opened as a db.
func peek(ctx context.Context, path string) (cluster.SnapshotFacts, error) {
	s := cluster.SnapshotFacts{Path: path, Trailer: cluster.TrailerMissing}
	if info, err := os.Stat(path); err == nil {
		s.Size, s.Modified = info.Size(), info.ModTime()
	}
	dbFile, err := bolt.Open(path)
	if err != nil {
		s.Trailer, s.DB, s.Damage = cluster.TrailerUnread, cluster.Unknown[cluster.DB]("%s", err), snapshotDamage(path, err)
		return s, err
	}
	defer dbFile.Close()
	if _, expected := splitTrailer(s.Size); expected {
		s.Trailer = cluster.TrailerUnread
	}
	db, damage, err := examine(ctx, dbFile, path, checkOptions{quick: true})
	s.Damage, s.DB = damage, cluster.From(db.DB, err)
	return s, nil
}

// snapshotDamage converts an error from opening a snapshot to damage. A file that never was a db has none.
func snapshotDamage(path string, err error) []cluster.Damage {
	if d, ok := asDamage(path, err); ok && !errors.As(err, new(*bolt.NotDBError)) {
		return []cluster.Damage{d}
	}
	return nil
}

// hashFile returns the SHA-256 of a whole file and the state of its trailer. See splitTrailer for
// when a trailer is expected.
func hashFile(ctx context.Context, path string) (string, cluster.Trailer, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", "", err
	}
	f := newHashScan(path, info.Size())
	err = f.run(ctx)
	return f.sum, f.trailer, err
}

func newHashScan(path string, size int64) fileScan {
	body, _ := splitTrailer(size)
	return fileScan{path: path, bodySize: body, hash: true}
}

// LastCommitID identifies the last commit of the db that starts with b. Two files with the same ID
// are copies of each other. ok is false if b is not the start of a db. It needs the first page
// plus 80 bytes.
func LastCommitID(b []byte) (commit string, ok bool) {
	m, _, err := bolt.ReadMeta(bytes.NewReader(b))
	if err != nil {
		return "", false
	}
	return fmt.Sprintf("%d/%d/%d/%d", m.TxID, m.Root, m.FreeList, m.End), true
}
