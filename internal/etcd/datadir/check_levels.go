package datadir

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
)

// Level is the depth of a check. Each level includes those below it.
type Level int

// The check levels.
const (
	// L0 checks size and format: the file has a db header and is as long as that says. A data dir
	// must also have a WAL.
	L0 Level = iota
	// L1 checks the checksums: the SHA-256 trailer, and the checksum from a manifest if given.
	L1
	// L2 checks the structure: every reachable page, the freelist and both meta pages. In a data
	// dir, it also checks every WAL record.
	L2
	// L3 checks the content: the order of revisions, every record, every value (with
	// CheckOptions.Decode), leases, users and roles, and the values that etcd parses at startup.
	L3
	// L4 starts an embedded etcd on a copy, and compares its HashKV, key count and revision with
	// those computed from the file.
	L4
)

func (l Level) String() string { return fmt.Sprintf("L%d", int(l)) }

// ParseLevel parses "L0" to "L4", ignoring case.
func ParseLevel(s string) (Level, error) {
	for l := L0; l <= L4; l++ {
		if strings.EqualFold(s, l.String()) {
			return l, nil
		}
	}
	return 0, i18n.Errorf("invalid level %q: use one of L0, L1, L2, L3, L4", s)
}

// CheckOptions configures [Check].
type CheckOptions struct {
	Level Level
	// SHA256 is the expected checksum of the whole file in hex, usually from a manifest. It is optional.
	SHA256 string
	// SkipHashCheck accepts a file without a SHA-256 trailer, such as a db copied from a data dir. A
	// wrong trailer still fails the check.
	SkipHashCheck bool
	// ForRestore checks only whether Salvor can restore the file. It ignores the versions and other
	// metadata that a restore rewrites.
	ForRestore bool
	// WALDir is the WAL directory of a data dir, by default member/wal.
	WALDir string
	// Decode, if not nil, validates a stored value at level L3. It returns an error if the value is
	// invalid, and encrypted if it could not be examined. It is called from a single goroutine, for
	// every record except tombstones.
	Decode func(key, value []byte) (encrypted bool, err error)
	// Scratch is the directory for L4's copy and for spilling large key sets. The default is the
	// system's temporary directory. The files are removed afterwards.
	Scratch string
	// Disposable lets L4 use up the snapshot file instead of copying it. It must be in Scratch.
	Disposable bool
	// Boot starts etcd on L4's copy and returns its HashKV at revision, or a *BootError. L4 requires
	// it: pass boot.HashKV.
	Boot func(ctx context.Context, member RestoreMember, peer string, revision int64) (KVHash, error)
}

// LevelState is the outcome of one level of a check.
type LevelState string

// The outcomes of a level.
const (
	LevelPassed  LevelState = "passed"
	LevelFailed  LevelState = "failed"
	LevelSkipped LevelState = "skipped"
)

// Text returns the display name of the state.
func (l LevelState) Text() i18n.Text {
	switch l {
	case LevelPassed:
		return i18n.Textf("passed")
	case LevelFailed:
		return i18n.Textf("failed")
	case LevelSkipped:
		return i18n.New("rung.skipped", "skipped")
	}
	return i18n.Verbatim(string(l))
}

// LevelResult is the result of one level of a check.
type LevelResult struct {
	Level Level `json:"-"`
	// Name is the level, "L0" to "L4".
	Name string `json:"level"`
	// What describes what the level checks, in English.
	What string `json:"what"`
	// WhatText is What as a translatable message.
	WhatText i18n.Text  `json:"whatText,omitzero"`
	State    LevelState `json:"state"`
	// Note gives statistics, or the reason why the level failed or was skipped, in English.
	Note string `json:"note,omitempty"`
	// NoteText is Note as a translatable message.
	NoteText i18n.Text        `json:"noteText,omitzero"`
	Damage   []cluster.Damage `json:"damage,omitempty"`
}

// CheckReport is the result of a check. Passed is true if no level failed.
type CheckReport struct {
	// Path is the file or data dir that was checked.
	Path string `json:"path"`
	// PathBytes is the raw path. It is set only if the path is not valid UTF-8.
	PathBytes []byte `json:"pathBytes,omitempty"`
	// DB is the path of the db that was read.
	DB     string        `json:"db"`
	Levels []LevelResult `json:"rungs"`
	Passed bool          `json:"passed"`
	// SHA256 is the checksum of the whole file, and Trailer the state of its checksum trailer. Both
	// are empty below L1.
	SHA256  string          `json:"sha256,omitempty"`
	Trailer cluster.Trailer `json:"trailer,omitempty"`
	// Revision, CompactRevision, Keys (live keys), Records (all stored revisions) and Free (bytes in
	// unused pages) are set from L2 on. Encrypted, the number of values that could not be examined,
	// is set from L3 on.
	Revision        int64 `json:"revision"`
	CompactRevision int64 `json:"compactRevision"`
	Keys            int64 `json:"keys"`
	Records         int64 `json:"records"`
	Encrypted       int64 `json:"encrypted,omitempty"`
	Free            int64 `json:"free"`
	// HashKV is the hash at Revision. It is set at L4.
	HashKV *KVHash `json:"hashKV,omitempty"`
	// RestoreTime is how long L4 took to make a data dir.
	RestoreTime time.Duration `json:"-"`
}

// Damaged reports whether any damage was found. A db from a newer etcd fails the check without damage.
func (r CheckReport) Damaged() bool {
	return slices.ContainsFunc(r.Levels, func(x LevelResult) bool { return len(x.Damage) > 0 })
}

// Fail adds damage that was found elsewhere to the result of a level. The lower levels must have results.
func (r *CheckReport) Fail(l Level, damage ...cluster.Damage) {
	if len(damage) == 0 {
		return
	}
	if int(l) == len(r.Levels) {
		r.Levels = append(r.Levels, LevelResult{Level: l, Name: l.String(), What: l.description().String(), WhatText: l.description()})
	}
	level := &r.Levels[l]
	if level.State == LevelSkipped {
		level.Note, level.NoteText = "", i18n.Text{}
	}
	level.State, level.Damage, r.Passed = LevelFailed, append(level.Damage, damage...), false
}

// Check verifies a snapshot file, a db file or a stopped member's data dir up to o.Level, without
// modifying it. Levels L1 to L3 share one sequential read. Damage fails a level and is listed in its
// result, and levels that depend on a failed one are skipped. An error, such as ErrInUse, means that
// the files could not be examined. In a data dir, it checks the db that etcd would start from, which may
// be a snapshot that the leader sent.
func Check(ctx context.Context, path string, o CheckOptions) (CheckReport, error) {
	c := levelChecker{opts: o, report: CheckReport{Path: path, PathBytes: cluster.BytesIfInvalidUTF8(path), DB: path, Passed: true}}
	if err := c.run(ctx); err != nil {
		return c.report, i18n.Errorf("check %s: %w", path, err)
	}
	return c.report, nil
}

type levelChecker struct {
	opts   CheckOptions
	report CheckReport
	// isMemberDB is set for the db of a data dir, which is not expected to have a trailer.
	isDataDir, isMemberDB bool
	log                   *wal.Log
}

func (c *levelChecker) run(ctx context.Context) error {
	info, err := os.Stat(c.report.Path)
	if err != nil {
		return err
	}
	if info.IsDir() {
		c.isDataDir, c.isMemberDB = true, true
		member := MemberDir(c.report.Path)
		c.opts.WALDir = cmp.Or(c.opts.WALDir, filepath.Join(member, "wal"))
		c.report.DB = effectiveDB(ctx, filepath.Join(member, "snap", "db"), c.opts.WALDir)
	}
	abs, err := filepath.Abs(c.report.DB)
	if err != nil {
		return err
	}
	c.isMemberDB = c.isMemberDB || strings.HasSuffix(abs, filepath.Join("member", "snap", "db"))
	dbFile, err := openStopped(c.report.DB)
	if err != nil {
		return c.failOpen(err)
	}
	defer dbFile.Close()
	if err := c.checkFormat(ctx, dbFile); err != nil {
		return err
	}
	return c.checkFile(ctx, dbFile)
}

// addResult records the result of a level. The level fails if there is damage.
func (c *levelChecker) addResult(l Level, note i18n.Text, damage []cluster.Damage) *LevelResult {
	what := l.description()
	r := LevelResult{
		Level: l, Name: l.String(), What: what.String(), WhatText: what,
		State: LevelPassed, Note: note.String(), NoteText: note, Damage: damage,
	}
	if len(damage) > 0 {
		r.State, c.report.Passed = LevelFailed, false
	}
	c.report.Levels = append(c.report.Levels, r)
	return &c.report.Levels[len(c.report.Levels)-1]
}

// skip records every requested level starting at from as skipped.
func (c *levelChecker) skip(from Level, why i18n.Text) {
	for l := from; l <= c.opts.Level; l++ {
		c.addResult(l, why, nil).State = LevelSkipped
	}
}

func (l Level) description() i18n.Text {
	return [...]i18n.Text{
		L0: i18n.Textf("size and format"),
		L1: i18n.Textf("checksum"),
		L2: i18n.Textf("page structure"),
		L3: i18n.Textf("records and objects"),
		L4: i18n.Textf("etcd starts on a copy"),
	}[l]
}

func joinNotes(notes ...i18n.Text) i18n.Text { return i18n.Join(notes, "; ") }

// failOpen fails L0 for a file that cannot be opened as a db. It returns err if that is not damage.
func (c *levelChecker) failOpen(err error) error {
	d, ok := asDamage(c.report.DB, err)
	if !ok {
		return err
	}
	c.addResult(L0, i18n.ErrorText(err), []cluster.Damage{d})
	c.skip(L1, i18n.Textf("the file cannot be read as a db"))
	return nil
}

// checkFormat runs level L0.
func (c *levelChecker) checkFormat(ctx context.Context, dbFile *bolt.File) error {
	var damage []cluster.Damage
	if c.isDataDir {
		l, err := wal.Read(ctx, c.opts.WALDir, false)
		switch {
		case errors.Is(err, os.ErrNotExist):
			damage = append(damage, cluster.NewDamage(cluster.DamageWALMissing, c.opts.WALDir, -1, i18n.Textf("the WAL directory does not exist")))
		case err != nil:
			return err
		default:
			c.log = l
			for _, d := range l.Damage {
				if d.Kind == cluster.DamageWALMissing {
					damage = append(damage, d)
				}
			}
		}
	}
	pages := dbFile.Meta.Bytes()
	note := i18n.Textf("%d {byte|bytes}, %d {page|pages} of %d {byte|bytes}", dbFile.Size, dbFile.Meta.End, dbFile.Meta.PageSize)
	if extra := dbFile.Size - pages; extra > 0 && !c.isMemberDB && extra != trailerSize {
		note = joinNotes(note, i18n.Textf("%d extra {byte|bytes} after the last page", extra))
	}
	c.addResult(L0, note, damage)
	return nil
}

// checkFile runs the levels above L0. L1, L2 and L3 share one read of the file.
func (c *levelChecker) checkFile(ctx context.Context, dbFile *bolt.File) error {
	if c.opts.Level < L1 || (c.opts.Level == L1 && c.isMemberDB && c.opts.SHA256 == "") {
		c.skip(L1, i18n.Textf("a db in a data dir has no checksum"))
		return nil
	}
	scan := newHashScan(c.report.DB, dbFile.Size)
	scan.hash = !c.isMemberDB || c.opts.SHA256 != ""
	if c.opts.Level == L1 {
		if err := scan.run(ctx); err != nil {
			return err
		}
		c.checkChecksum(scan)
		return nil
	}
	db, factErr := dbFacts(ctx, dbFile)
	var found checkResult
	scanErr, err := walkDuringScan(ctx, dbFile, &scan, func(ctx context.Context) (err error) {
		found, err = check(ctx, dbFile, db.CompactRevision, checkOptions{validateValue: c.decoder(), spillDir: c.opts.Scratch})
		return err
	})
	if ctx.Err() != nil || scanErr != nil {
		return errors.Join(ctx.Err(), scanErr)
	}
	c.checkChecksum(scan)
	var d *bolt.Defect
	if errors.As(errors.Join(err, factErr), &d) {
		found.pageDefects = append(found.pageDefects, d)
	} else if err != nil || factErr != nil {
		return errors.Join(err, factErr)
	}
	c.report.Revision, c.report.CompactRevision = db.Revision, db.CompactRevision
	c.report.Keys, c.report.Records, c.report.Free = found.liveKeys, found.records, found.freePages*int64(dbFile.Meta.PageSize)
	c.checkStructure(found, db.ConsistentIndex)
	if c.opts.Level < L3 {
		return nil
	}
	if err := c.checkContent(ctx, dbFile, found); err != nil {
		return err
	}
	if c.opts.Disposable {
		dbFile.Close() // etcd would wait for its lock
	}
	return c.checkBoot(ctx)
}

// decoder wraps CheckOptions.Decode to count the encrypted values. It returns nil below L3.
func (c *levelChecker) decoder() func(key, value []byte) error {
	if c.opts.Decode == nil || c.opts.Level < L3 {
		return nil
	}
	return func(key, value []byte) error {
		encrypted, err := c.opts.Decode(key, value)
		if encrypted {
			c.report.Encrypted++
		}
		return err
	}
}

// checkChecksum runs level L1 on the results of a finished scan.
func (c *levelChecker) checkChecksum(scan fileScan) {
	if !scan.hash {
		c.addResult(L1, i18n.Textf("a db in a data dir has no checksum"), nil).State = LevelSkipped
		return
	}
	c.report.SHA256, c.report.Trailer = scan.sum, scan.trailer
	var damage []cluster.Damage
	addDamage := func(off int64, what i18n.Text) {
		damage = append(damage, cluster.NewDamage(cluster.DamageDB, c.report.DB, off, what))
	}
	wantSum := strings.ToLower(c.opts.SHA256)
	if scan.trailer == cluster.TrailerMissing && wantSum == "" && c.opts.SkipHashCheck {
		c.addResult(L1, i18n.Textf("the file has no trailer, and none is required"), nil).State = LevelSkipped
		return
	}
	switch {
	case wantSum != "" && wantSum != scan.sum:
		addDamage(-1, i18n.Textf("the file's sha256 is %s, which is not the expected one: it is damaged or a different file", scan.sum))
	case scan.trailer == cluster.TrailerWrong:
		addDamage(scan.bodySize, i18n.Textf("the sha256 trailer does not match: the file has changed since the snapshot was taken"))
	case scan.trailer == cluster.TrailerMissing && wantSum == "" && !c.isMemberDB:
		addDamage(scan.bodySize, i18n.Textf("the sha256 trailer is missing: the file is truncated, or it is a copied db rather than a snapshot"))
	}
	c.addResult(L1, i18n.Textf("trailer %s", trailerState(scan.trailer)), damage)
}

// checkStructure runs level L2. applied is the db's consistent index.
func (c *levelChecker) checkStructure(found checkResult, applied uint64) {
	damage := append(defectsToDamage(c.report.DB, found.pageDefects), found.freeListDamage(c.report.DB)...)
	note := i18n.Textf("%d {byte|bytes} in use, %d in free pages", found.bytesInUse, c.report.Free)
	if c.log != nil {
		for _, d := range c.log.Damage {
			if d.Kind != cluster.DamageWALMissing {
				damage = append(damage, d)
			}
		}
		note = joinNotes(note, i18n.Plural(len(c.log.Segments), "%d WAL segment", "%d WAL segments"))
		if snap := c.log.Snapshot(); snap > applied && len(found.pageDefects) == 0 {
			damage = append(damage, cluster.NewDamage(cluster.DamageDB, c.report.DB, -1, i18n.Textf(
				"the db has applied entry %d, but the WAL's latest snapshot is at entry %d: etcd refuses to start from an outdated db; `salvor snapshot salvage` can replay the WAL if it goes back far enough", applied, snap)))
		}
	}
	c.addResult(L2, note, damage)
}

// checkContent runs level L3.
func (c *levelChecker) checkContent(ctx context.Context, dbFile *bolt.File, found checkResult) error {
	defects, tooNew := found.recordDefects, i18n.Text{}
	if found.buckets != nil && len(found.pageDefects) == 0 {
		referenceDefects, err := checkReferences(ctx, dbFile, found.buckets, found.checker)
		if err != nil {
			return err
		}
		startupDefects, why, err := c.checkStartValues(ctx, dbFile, found.buckets)
		if err != nil {
			return err
		}
		defects, tooNew = slices.Concat(defects, referenceDefects, startupDefects), why
	}
	note := i18n.Textf("%d {revision|revisions}, %d live {key|keys}", found.records, found.liveKeys)
	if c.opts.Decode == nil {
		note = joinNotes(note, i18n.Textf("values were not decoded"))
	} else if c.report.Encrypted > 0 {
		note = joinNotes(note, i18n.Plural(c.report.Encrypted, "%d value is encrypted", "%d values are encrypted"))
	}
	r := c.addResult(L3, note, defectsToDamage(c.report.DB, defects))
	if !tooNew.IsZero() {
		note = joinNotes(note, tooNew)
		r.State, r.Note, r.NoteText, c.report.Passed = LevelFailed, note.String(), note, false
	}
	return nil
}

// leaseID parses a key of the lease bucket (server/lease, int64ToBytes).
func leaseID(key []byte) (int64, bool) {
	if len(key) != 8 {
		return 0, false
	}
	return int64(binary.BigEndian.Uint64(key)), true
}
