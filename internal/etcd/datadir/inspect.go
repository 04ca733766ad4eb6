package datadir

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
	"github.com/salvor-project/salvor/internal/host/proc"
)

// Inspect reads a member's files without modifying them. An empty walDir means dataDir/member/wal.
// Problems in the files are reported as Damage. An error means that they could not be examined, for
// example because of directory permissions.
//
// Inspect never waits for a lock and also works while etcd is running. In that case the facts come
// from one consistent commit of the db, its pages are not verified (InUse is 0), and an incomplete
// last WAL record does not count as damage.
func Inspect(ctx context.Context, dataDir, walDir string) (cluster.DataDir, error) {
	d, _, err := inspectDir(ctx, dataDir, walDir, checkOptions{})
	return d, err
}

// QuickInspect is like [Inspect], but reads only the WAL and a few dozen pages of the db, regardless
// of its size. It does not set InUse, and finds db damage only in the pages that it reads.
func QuickInspect(ctx context.Context, dataDir, walDir string) (cluster.DataDir, error) {
	d, _, err := inspectDir(ctx, dataDir, walDir, checkOptions{quick: true})
	return d, err
}

// InspectCopy is like [Inspect], or [QuickInspect] if quick is set, for a directory that an operator
// copied or moved aside. dir is either a data dir or a renamed "member" directory.
func InspectCopy(ctx context.Context, dir, walDir string, quick bool) (cluster.DataDir, error) {
	d, _, err := inspectDir(ctx, dir, walDir, checkOptions{quick: quick, noMemberDir: MemberDir(dir) == dir})
	return d, err
}

// PeekClusterID returns the cluster ID that [Inspect] would report, but reads only the start of the WAL.
// If ok is false, an inspection may still find the ID.
func PeekClusterID(dataDir, walDir string) (id cluster.ID, ok bool) {
	return wal.PeekClusterID(cmp.Or(walDir, filepath.Join(dataDir, "member", "wal")))
}

// MemberDir returns the directory that contains snap and wal: dir/member, or dir itself if it is a
// renamed "member" directory.
func MemberDir(dir string) string {
	member := filepath.Join(dir, "member")
	if _, err := os.Stat(member); err != nil {
		if info, err := os.Stat(filepath.Join(dir, "snap")); err == nil && info.IsDir() {
			return dir
		}
	}
	return member
}

// inspectDir implements Inspect. If opts.keepObjects is set, the caller must close the returned Objects.
func inspectDir(ctx context.Context, dataDir, walDir string, opts checkOptions) (cluster.DataDir, *Objects, error) {
	member := filepath.Join(dataDir, "member")
	if opts.noMemberDir {
		member = dataDir
	}
	walDir = cmp.Or(walDir, filepath.Join(member, "wal"))
	d := cluster.DataDir{Path: dataDir, WALDir: walDir}
	state, err := dirState(ctx, dataDir, walDir)
	if err != nil {
		return d, unavailableObjects(err), i18n.Errorf("inspect %s: %w", dataDir, err)
	}
	d.State = state
	if opts.noMemberDir && state == cluster.DirForeign { // dirState expects a "member" directory
		d.State = cluster.DirData
	}
	d.MountPoint = IsMountPoint(dataDir)
	if d.Bytes, err = totalSize(ctx, dataDir, walDir); err != nil {
		return d, unavailableObjects(err), i18n.Errorf("inspect %s: %w", dataDir, err)
	}
	if d.State != cluster.DirData {
		why := noDataReason(d.State)
		d.ClusterID, d.MemberID = cluster.Unknown[cluster.ID]("%s", why), cluster.Unknown[cluster.ID]("%s", why)
		d.Log, d.DB = cluster.Unknown[cluster.Log]("%s", why), cluster.Unknown[cluster.DB]("%s", why)
		return d, unavailableObjects(why.Err()), nil
	}
	ownDB := filepath.Join(member, "snap", "db")
	db := effectiveDB(ctx, ownDB, walDir)
	if db != ownDB {
		d.Received = db
	}
	objects, log, predicted := inspectDB(ctx, &d, db, opts)
	inspectWAL(ctx, &d, db, objects.inUse, log, predicted)
	return d, objects, ctx.Err()
}

// noDataReason explains why a data dir in the given state has no db and no WAL.
func noDataReason(state cluster.DirState) i18n.Text {
	switch state {
	case cluster.DirAbsent:
		return i18n.Textf("the data dir is absent")
	case cluster.DirEmpty:
		return i18n.Textf("the data dir is empty")
	default:
		return i18n.Textf("the data dir contains no etcd data")
	}
}

// inspectDB sets d's db facts and returns the db's objects. If it reads the whole db, it reads the WAL
// first, and returns it together with a forecast of the revisions that it will add.
func inspectDB(ctx context.Context, d *cluster.DataDir, path string, opts checkOptions) (*Objects, *wal.Log, *forecast) {
	dbFile, err := bolt.Open(path)
	if err != nil {
		d.DB = cluster.Unknown[cluster.DB]("%s", err)
		if damage, ok := asDamage(path, err); ok {
			d.Damage = append(d.Damage, damage)
		}
		return unavailableObjects(err), nil, nil
	}
	var log *wal.Log
	if (!dbFile.InUse || opts.unlocked) && !opts.quick {
		if log, err = wal.Read(ctx, d.WALDir, dbFile.InUse); err != nil {
			log = nil // inspectWAL reports the error
		} else if facts, err := stableDBFacts(ctx, dbFile); err == nil {
			opts.forecast = newForecast(ctx, log, facts)
		}
	}
	if info, err := os.Stat(path); err == nil {
		d.Modified = info.ModTime()
	}
	db, damage, objects, err := examineWithObjects(ctx, dbFile, path, opts)
	d.DB = cluster.Is(db.DB)
	if err != nil {
		d.DB = cluster.Unknown[cluster.DB]("%s", err)
	}
	d.Damage = append(d.Damage, damage...)
	return objects, log, opts.forecast
}

// examinedDB is a db's metadata, its number of live keys, and the result of checking it.
type examinedDB struct {
	cluster.DB
	keys    int64
	checked checkResult
}

// examine reads a db's metadata, and verifies every page if etcd does not have the db open or
// opts.unlocked is set. An error explains why the metadata is unknown; damage may be returned with it.
func examine(ctx context.Context, dbFile *bolt.File, path string, opts checkOptions) (db examinedDB, damage []cluster.Damage, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = i18n.Errorf("reading the db panicked: %v", r)
			damage = append(damage, cluster.NewDamage(cluster.DamageDB, path, -1, i18n.ErrorText(err)))
		}
	}()
	db.DB, err = stableDBFacts(ctx, dbFile)
	if dbFile.InUse && err != nil {
		return db, nil, i18n.Errorf("in use by a running etcd: %w", err)
	}
	if dbFile.InUse && !opts.unlocked {
		return db, nil, nil
	}
	if opts.quick {
		c := checkResult{pageDefects: slices.Clone(dbFile.MetaDefects), freeListDefects: dbFile.ReadFreeList().Defects} // also only a few pages
		return db, c.damage(path, err), err
	}
	switch {
	case dbFile.InUse: // its pages are cached already, and etcd needs the disk more than we do
		dbFile.ReadAhead = true
	case !dbFile.ReadAhead:
		dbFile.Warm(ctx)
	}
	c, checkErr := check(ctx, dbFile, db.CompactRevision, opts)
	if dbFile.InUse && !dbFile.Unchanged() {
		checkErr = ErrConcurrentWrite
	}
	if checkErr != nil {
		return db, nil, checkErr
	}
	db.InUse, db.keys, db.checked = c.bytesInUse, c.liveKeys, c
	return db, c.damage(path, err), err
}

// asDamage converts an error from opening a db to damage. It returns false if err does not indicate
// damage.
func asDamage(path string, err error) (cluster.Damage, bool) {
	d := cluster.NewDamage(cluster.DamageDB, path, -1, i18n.ErrorText(err))
	var truncated *bolt.TruncatedError
	var defect *bolt.Defect
	var notDB *bolt.NotDBError
	switch {
	case errors.Is(err, fs.ErrNotExist):
		d = cluster.NewDamage(cluster.DamageDBMissing, path, -1, i18n.Textf("the data dir has no db"))
	case errors.As(err, &truncated):
		d.Kind, d.Offset = cluster.DamageDBTruncated, truncated.Size
	case errors.As(err, &defect):
		d = cluster.NewDamage(cluster.DamageDB, path, defect.Offset, defect.What)
	case errors.As(err, &notDB):
		d.Offset = 0
	default:
		return d, false // we cannot read it, so its state is unknown
	}
	return d, true
}

// inspectWAL sets d's WAL facts, and adds damage if the WAL does not match the db. live means that etcd
// is running. It reads the WAL unless walLog is already set. predicted may be nil.
func inspectWAL(ctx context.Context, d *cluster.DataDir, dbPath string, live bool, walLog *wal.Log, predicted *forecast) {
	var err error
	if walLog == nil {
		walLog, err = wal.Read(ctx, d.WALDir, live)
	}
	if err == nil && live && !walLog.Intact {
		walLog, err = wal.Read(ctx, d.WALDir, live) // etcd may have rotated or purged a file during the read
	}
	if err != nil {
		why := i18n.ErrorText(err)
		if errors.Is(err, fs.ErrNotExist) {
			why = i18n.Textf("the WAL directory does not exist")
			d.Damage = append(d.Damage, cluster.NewDamage(cluster.DamageWALMissing, d.WALDir, -1, wal.WithMissingHint(why, d.WALDir)))
		}
		d.ClusterID, d.MemberID = cluster.Unknown[cluster.ID]("%s", why), cluster.Unknown[cluster.ID]("%s", why)
		d.Log = cluster.Unknown[cluster.Log]("%s", why)
		return
	}
	d.Damage = append(d.Damage, walLog.Damage...)
	if walLog.Modified.After(d.Modified) {
		d.Modified = walLog.Modified
	}
	clusterID, memberID, err := walLog.IDs()
	d.ClusterID, d.MemberID = cluster.From(clusterID, err), cluster.From(memberID, err)
	if len(walLog.Segments) == 0 {
		d.Log = cluster.Unknown[cluster.Log]("the WAL has no readable file")
		return
	}
	var mismatch []cluster.Damage
	if d.DB.OK && d.Received == "" {
		mismatch = walLog.CheckAgainstDB(&d.DB.Value, d.MemberID)
		if len(mismatch) == 0 && !live {
			mismatch = checkCopiedSnapshot(ctx, walLog, dbPath, d.DB.Value)
		}
		if live && len(mismatch) > 0 && mismatch[0].Kind != cluster.DamageOldMembers {
			mismatch = nil // the files are changing, so a mismatch proves nothing until etcd stops
		}
		d.Damage = append(d.Damage, mismatch...)
	}
	if len(mismatch) > 0 && mismatch[0].Kind == cluster.DamageDBMissing {
		d.DB, predicted = cluster.Unknown[cluster.DB]("%s", mismatch[0].WhatText), nil
	}
	if len(mismatch) == 0 && mayHaveStaleMembers(d.DB.Value) {
		walLog.UpdateMembers(&d.DB.Value, filepath.Dir(dbPath))
	}
	log := walLog.Facts(d.DB)
	log.Exact = log.RevisionsBeyondDB == 0
	if predicted != nil && predicted.exact {
		log.RevisionsBeyondDB, log.Exact = predicted.revisions, true
	}
	if len(mismatch) > 0 && mismatch[0].Kind == cluster.DamageOtherLog {
		log = walLog.Facts(cluster.Unknown[cluster.DB]("the db belongs to another history"))
		log.RevisionsBeyondDB, log.Exact = 0, false // this WAL cannot be replayed on this db
	}
	// After its first snapshot, a leader sends new members its db. etcd 3.6 and later also take
	// snapshots in memory, which the files do not show.
	log.Incomplete = d.DB.OK && log.SnapshotIndex == 0 && walLog.LacksWritesOf(d.DB.Value)
	d.Log = cluster.Is(log)
	endsBeforeDB := d.DB.OK && log.Intact && log.LastIndex < d.DB.Value.ConsistentIndex
	if endsBeforeDB && (!live || walRestartedAfterDB(log, d.DB.Value)) {
		d.Damage = append(d.Damage, cluster.NewDamage(cluster.DamageBehind, d.WALDir, -1,
			i18n.Textf("the WAL ends at entry %d, but the db has applied entry %d", log.LastIndex, d.DB.Value.ConsistentIndex)))
	}
}

// walRestartedAfterDB reports whether a running etcd has started a new WAL next to a db that has
// data. A db can briefly be ahead of its WAL, but then the WAL contains writes or a snapshot.
func walRestartedAfterDB(log cluster.Log, db cluster.DB) bool {
	return log.FirstIndex == 1 && log.SnapshotIndex == 0 && db.Revision > 2*(log.Writes+1)
}

// dirState classifies what is at a data dir's path. A directory tree without any files counts as
// empty.
func dirState(ctx context.Context, dataDir, walDir string) (cluster.DirState, error) {
	info, err := os.Stat(dataDir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return cluster.DirAbsent, nil
	case err != nil:
		return "", err
	case !info.IsDir():
		return cluster.DirForeign, nil
	}
	if names, err := wal.SegmentNames(walDir); err == nil && len(names) > 0 {
		return cluster.DirData, nil
	}
	files := 0
	err = filepath.WalkDir(dataDir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			if e != nil && e.Name() == "lost+found" {
				return fs.SkipDir
			}
			return err
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if !e.IsDir() {
			files++
			return fs.SkipAll
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	if files == 0 {
		return cluster.DirEmpty, nil
	}
	if info, err := os.Stat(filepath.Join(dataDir, "member")); err == nil && info.IsDir() {
		return cluster.DirData, nil
	}
	return cluster.DirForeign, nil
}

// totalSize returns the total size of the files under dirs, ignoring files that vanish meanwhile.
func totalSize(ctx context.Context, dirs ...string) (int64, error) {
	var sum int64
	for i, dir := range dirs {
		if i > 0 && strings.HasPrefix(filepath.Clean(dir), filepath.Clean(dirs[0])+string(filepath.Separator)) {
			continue // already counted as part of the first directory
		}
		err := filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err != nil || e.IsDir() {
				return nil
			}
			if info, err := e.Info(); err == nil {
				sum += info.Size()
			}
			return nil
		})
		if err != nil {
			return sum, err
		}
	}
	return sum, nil
}

// IsMountPoint reports whether dir is a mount point, including a bind mount.
func IsMountPoint(dir string) bool {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return false
	}
	var self, parent syscall.Stat_t
	if syscall.Stat(abs, &self) != nil || syscall.Stat(filepath.Dir(abs), &parent) != nil {
		return false
	}
	if self.Dev != parent.Dev {
		return true
	}
	mounts, _ := proc.Mounts(proc.Root, "self")
	return slices.ContainsFunc(mounts, func(m proc.Mount) bool { return m.Point == abs })
}
