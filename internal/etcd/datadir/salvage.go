package datadir

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"sync"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wire"
)

// Report is the result of a salvage.
type Report struct {
	// Image is the path of the snapshot file, SHA256 the checksum of the whole file, and Bytes its size.
	Image  string `json:"image"`
	SHA256 string `json:"sha256"`
	Bytes  int64  `json:"bytes"`
	// CRC is the CRC-32C of the whole file.
	CRC uint32 `json:"crc32c,omitempty"`
	// Revision is the snapshot's latest revision, and Content its fingerprint at that revision.
	Revision int64           `json:"revision"`
	Keys     int64           `json:"keys"`
	Content  cluster.Content `json:"content"`
	// DBIndex is the last entry that the db had applied. LastIndex and LastTerm identify the last entry
	// in the snapshot.
	DBIndex   uint64 `json:"dbIndex"`
	LastIndex uint64 `json:"lastIndex"`
	LastTerm  uint64 `json:"lastTerm"`
	// Commit is the commit index in the WAL's HardState. etcd writes it lazily, so later entries may
	// have been acknowledged to clients, and are applied too.
	Commit uint64 `json:"commit"`
	// Applied is the number of entries taken from the WAL. Of those, AboveCommit counts the ones after
	// Commit, V2 the requests of etcd's v2 API, and Membership the changes of members or versions.
	// Member changes are counted but not applied, because a restore replaces the members.
	Applied     int `json:"applied"`
	AboveCommit int `json:"aboveCommit"`
	Membership  int `json:"membership"`
	V2          int `json:"v2"`
	// Damage lists the damage in the WAL. Entries after damage are in the snapshot only if the db had
	// applied everything before them.
	Damage []cluster.Damage `json:"damage,omitempty"`
	// LogAlone is set if the snapshot was built from the WAL alone, starting at its first entry. It
	// explains, in English, why the db was not used.
	LogAlone string `json:"logAlone,omitempty"`
	// LogAloneText is LogAlone as a translatable message.
	LogAloneText i18n.Text `json:"logAloneText,omitzero"`
	// Unproven is set if the files had failed a checksum, so that any value may be wrong. It says why, in English.
	Unproven string `json:"unproven,omitempty"`
	// Source identifies the files that were read, by size and time.
	Source string `json:"source"`
}

// Salvage writes a clean snapshot file to out from a stopped member's files, which it does not modify.
// The snapshot has everything in the db, followed by every readable WAL entry after it. That includes
// the entries beyond HardState.Commit, because their writes may have been acknowledged. The file has
// exactly the format of etcd's Maintenance.Snapshot.
//
// If the db is damaged or missing but the WAL starts at the first entry, the WAL alone is replayed, as
// etcd would. Otherwise a damaged db is an error. Salvage also fails if etcd has the db open, entries
// are missing between the db and the WAL, the WAL belongs to another history, there is not enough free
// space, or out already contains something else.
//
// Repeating a finished salvage returns its Report, which is stored in out.json.
func Salvage(ctx context.Context, src cluster.MemberFiles, out string, progress func(done, total int64)) (Report, error) {
	return runOperation(i18n.Textf("salvage %s", src.DB), progress, func(progress func(done, total int64)) (Report, error) {
		return salvage(ctx, src, out, progress)
	})
}

// runOperation calls do with a progress function that is never nil, and prefixes its error with what.
func runOperation[R any](what i18n.Text, progress func(done, total int64), do func(func(done, total int64)) (R, error)) (R, error) {
	if progress == nil {
		progress = func(int64, int64) {}
	}
	r, err := do(progress)
	if err != nil {
		var none R
		return none, i18n.Errorf("%s: %w", what, err)
	}
	return r, nil
}

// salvage returns the report of an identical earlier salvage, or else builds and publishes the image.
func salvage(ctx context.Context, src cluster.MemberFiles, out string, progress func(done, total int64)) (Report, error) {
	src.DB = effectiveDB(ctx, src.DB, src.WALDir)
	source, err := sourceFingerprint(src)
	if err != nil {
		return Report{}, err
	}
	var earlier Report
	done, err := loadExistingImage(ctx, out, &earlier, func() bool { return earlier.Source == source && earlier.Unproven == src.Unproven }, &earlier.SHA256)
	if earlier.Image = out; done || err != nil {
		return earlier, err
	}
	draft, remove, err := draftOf(out)
	if err != nil {
		return Report{}, err
	}
	defer remove()
	r, err := buildImage(ctx, src, draft, progress)
	var brokenDB *brokenDBError
	if errors.As(err, &brokenDB) {
		r, err = replayFromBootstrap(ctx, src, brokenDB, draft, progress)
	}
	if err != nil {
		return Report{}, err
	}
	r.Image, r.Source, r.Unproven = out, source, src.Unproven
	if again, err := sourceFingerprint(src); err != nil || again != source {
		return Report{}, errors.Join(i18n.Errorf("the source changed while it was being read"), err)
	}
	return r, publish(draft, out, r)
}

// buildImage writes the finished image of a db and its WAL to draft.part.
func buildImage(ctx context.Context, src cluster.MemberFiles, draft string, progress func(done, total int64)) (Report, error) {
	if src.DB == "" {
		return Report{}, &brokenDBError{i18n.Errorf("the db belongs to another history"), 0}
	}
	dbFile, err := openStopped(src.DB)
	if err != nil {
		if _, damaged := asDamage(src.DB, err); damaged {
			err = &brokenDBError{err, 0}
		}
		return Report{}, err
	}
	defer dbFile.Close()
	tail, err := tailOf(ctx, src, dbFile)
	if err != nil {
		return Report{}, err
	}
	debug.FreeOSMemory() // release the buffer of a whole WAL segment
	body := dbFile.Meta.Bytes()
	if err := durable.CheckFreeSpace(filepath.Dir(filepath.Dir(draft)), 2*body+3*tail.bytes+64<<20); err != nil {
		return Report{}, err
	}
	meter := &progressMeter{total: dbFile.Size + body + 2*tail.bytes, report: progress}
	var r Report
	work := draft + ".work"
	if err := rebuildDB(ctx, src.DB, dbFile, work, tail, &r, meter); err != nil {
		return Report{}, err
	}
	dbFile.Close()
	if err := os.Rename(work, draft+".part"); err != nil {
		return Report{}, err
	}
	if err := finalizeImage(ctx, draft+".part", &r, meter); err != nil {
		return Report{}, err
	}
	return r, nil
}

// rebuildDB copies the db to work and applies the tail of the WAL to it: first with the fast appender,
// and then the entries that remain with etcd's own applier. If work is the db itself, nothing is copied.
func rebuildDB(ctx context.Context, path string, dbFile *bolt.File, work string, tail walTail, report *Report, meter *progressMeter) error {
	mode := os.O_RDWR
	if work != path {
		mode |= os.O_CREATE | os.O_TRUNC
	}
	f, err := os.OpenFile(work, mode, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	db, err := copyVerified(ctx, path, dbFile, f, tail, meter)
	if err != nil {
		return err
	}
	defer db.checked.checker.close()
	if tail.Log != nil {
		report.Damage, report.Commit = tail.Log.Damage, tail.Log.Commit()
	}
	report.DBIndex, report.LastIndex, report.LastTerm = db.ConsistentIndex, db.ConsistentIndex, db.Term
	appended := 0
	if tail.Remaining() > 0 {
		if appended, err = appendTail(ctx, f, dbFile, db, tail, report, meter); err != nil {
			return err
		}
	} else if err := bolt.WriteMetas(ctx, f, dbFile.Meta); err != nil {
		return err
	}
	if appended == tail.Remaining() {
		return nil
	}
	db.checked = checkResult{}
	tail.Next += uint64(appended)
	if work == path {
		dbFile.Close() // etcd needs the lock
	}
	debug.FreeOSMemory() // release our key index before etcd builds its own
	return replay(ctx, work, tail, report, meter)
}

// copyVerified copies the db's pages to f while verifying every page and record.
func copyVerified(ctx context.Context, path string, dbFile *bolt.File, f *os.File, tail walTail, meter *progressMeter) (examinedDB, error) {
	scan := &fileScan{path: path, copyTo: &durable.WritebackWriter{File: f}, copyBytes: dbFile.Meta.Bytes(), onProgress: meter.addInt}
	if f.Name() == path {
		scan.copyTo = nil
	}
	var db examinedDB
	scanErr, err := walkDuringScan(ctx, dbFile, scan, func(ctx context.Context) (err error) {
		db, err = requireIntact(ctx, dbFile, path, checkOptions{keepKeyIndex: tail.Remaining() > 0, trackedLeases: tail.revoked, spillDir: filepath.Dir(f.Name())})
		return err
	})
	if ctx.Err() != nil {
		return db, ctx.Err()
	}
	return db, errors.Join(scanErr, err)
}

// appendTail applies as many entries as an appender can handle, and returns their number. It leaves f
// as a valid db.
func appendTail(ctx context.Context, f *os.File, dbFile *bolt.File, db examinedDB, tail walTail, report *Report, meter *progressMeter) (int, error) {
	a, err := newAppender(ctx, f, dbFile, db)
	if err != nil {
		return 0, err
	}
	if a == nil {
		return 0, bolt.WriteMetas(ctx, f, dbFile.Meta)
	}
	if err := a.applyAll(ctx, tail, report, meter); err != nil {
		return 0, err
	}
	if err := a.finish(ctx); err != nil {
		return 0, err
	}
	if tail.reached(a.rev) {
		a.appliedCount = tail.Remaining() // skip the remaining entries
	}
	if a.compactionPending && a.appliedCount == tail.Remaining() && !tail.deferCompaction {
		a.keys = nil
		db.checked.checker.close()
		return a.appliedCount, compactFile(ctx, f.Name(), a.compacted)
	}
	return a.appliedCount, nil
}

// requireIntact examines a db and fails with a brokenDBError if its data is damaged.
func requireIntact(ctx context.Context, dbFile *bolt.File, path string, opts checkOptions) (examinedDB, error) {
	metaDefects := len(dbFile.MetaDefects) // one invalid meta page is harmless, because the other is used
	db, damage, err := examine(ctx, dbFile, path, opts)
	if err != nil {
		return db, err
	}
	// The copy is written without a freelist, so a broken one is harmless.
	damage = slices.DeleteFunc(damage, func(d cluster.Damage) bool { return d.Kind == cluster.DamageFreeList })
	if len(damage) > metaDefects {
		db.checked.checker.close()
		d := damage[metaDefects]
		return db, &brokenDBError{i18n.Errorf("the db is damaged (%s, the first at byte %d: %s): use another member's db with this WAL",
			defectCount(len(damage)-metaDefects), d.Offset, d.WhatText), db.ConsistentIndex}
	}
	return db, nil
}

// walTail is the part of a WAL that a db has not applied.
type walTail struct {
	wal.Tail
	bytes int64
	// revoked is the set of leases that the entries revoke.
	revoked map[int64]bool
	// until is Source.Until.
	until int64
	// deferCompaction leaves a compaction to etcd's next start, instead of writing the db again.
	deferCompaction bool
}

// reached reports whether the replay must stop at this revision.
func (t walTail) reached(revision int64) bool { return t.until > 0 && revision >= t.until }

// tailOf returns the WAL entries after the db's applied index.
func tailOf(ctx context.Context, src cluster.MemberFiles, dbFile *bolt.File) (walTail, error) {
	if src.WALDir == "" {
		return walTail{}, nil
	}
	db, err := dbFacts(ctx, dbFile)
	if err != nil {
		return walTail{}, &brokenDBError{i18n.Errorf("the db is damaged: %w: use another member's db with this WAL", err), db.ConsistentIndex}
	}
	walLog, err := wal.Read(ctx, src.WALDir, false)
	if err != nil {
		return walTail{}, i18n.Errorf("read the WAL: %w", err)
	}
	rest, ok := walLog.After(db.ConsistentIndex)
	t := walTail{Tail: rest, until: src.Until}
	if !ok {
		return t, walLog.GapError(db.ConsistentIndex)
	}
	_, memberID, idErr := walLog.IDs()
	mismatch := walLog.CheckAgainstDB(&db, cluster.From(memberID, idErr))
	if len(mismatch) == 0 {
		mismatch = checkCopiedSnapshot(ctx, walLog, src.DB, db)
	}
	if len(mismatch) > 0 && mismatch[0].Kind == cluster.DamageDBMissing {
		return t, i18n.Errorf("%s: use another member's db with this WAL", mismatch[0].WhatText)
	}
	if len(mismatch) > 0 && mismatch[0].Kind == cluster.DamageOtherLog && !src.Served {
		return t, i18n.Errorf("the WAL belongs to another history: %s", mismatch[0].WhatText)
	}
	t.bytes, t.revoked, err = t.Survey()
	return t, err
}

// replay applies the tail to the work file with etcd's own applier.
func replay(ctx context.Context, work string, tail walTail, report *Report, meter *progressMeter) (err error) {
	info, err := os.Stat(work)
	if err != nil {
		return err
	}
	e, err := openReplayer(ctx, work, info.Size())
	if err != nil {
		return i18n.Errorf("open the copy of the db: %w", err)
	}
	err = tail.Each(ctx, func(ref wal.Ref, raw wal.Entry) error {
		if tail.until > 0 && tail.reached(e.kv.Rev()) {
			return nil
		}
		k, err := e.apply(ctx, raw.Raft(ref))
		if err != nil {
			// Do not close the replayer: a panic in etcd's packages leaves their locks held.
			return &fatalApplyError{i18n.Errorf("apply entry %d: %w", ref.Index, err)}
		}
		report.count(k, ref)
		meter.add(int64(ref.Size))
		return nil
	})
	var fatal *fatalApplyError
	if errors.As(err, &fatal) {
		return fatal.error
	}
	if err = errors.Join(err, e.close()); err != nil {
		return err
	}
	return rewriteMetas(ctx, work)
}

// fatalApplyError is an error after which a replayer cannot even be closed.
type fatalApplyError struct{ error }

// rewriteMetas makes both meta pages point to the same state, as in a snapshot, and truncates the
// space that bbolt preallocated after the last page.
func rewriteMetas(ctx context.Context, path string) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	meta, _, err := bolt.ReadMeta(f)
	if err != nil {
		return err
	}
	return bolt.WriteMetas(ctx, f, meta)
}

// count adds an applied entry to the report.
func (r *Report) count(k wire.Kind, ref wal.Ref) {
	r.Applied++
	r.LastIndex, r.LastTerm = ref.Index, ref.Term
	if ref.Index > r.Commit {
		r.AboveCommit++
	}
	switch k {
	case wire.KindMembership:
		r.Membership++
	case wire.KindV2:
		r.V2++
	}
}

// deviceOf returns the device number of the file system that contains path or its nearest existing
// ancestor, or 0 if that is unknown.
func deviceOf(path string) uint64 {
	var s syscall.Stat_t
	err := syscall.Stat(path, &s)
	for errors.Is(err, fs.ErrNotExist) && path != filepath.Dir(path) {
		path = filepath.Dir(path)
		err = syscall.Stat(path, &s)
	}
	return uint64(s.Dev)
}

// progressMeter accumulates progress in bytes.
type progressMeter struct {
	mu          sync.Mutex
	done, total int64
	report      func(done, total int64)
}

func (m *progressMeter) add(n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.done = min(m.done+n, m.total)
	m.report(m.done, m.total)
}

func (m *progressMeter) addInt(n int) { m.add(int64(n)) }
