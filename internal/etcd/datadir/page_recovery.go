package datadir

import (
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// RecoveredPages reports what was recovered from the pages of a db with a broken B+tree, and how
// reliable it is.
type RecoveredPages struct {
	// Image is the path of the resulting snapshot file, and SHA256 the checksum of the whole file.
	Image  string `json:"image"`
	SHA256 string `json:"sha256"`
	Bytes  int64  `json:"bytes"`
	// Revision is the snapshot's latest revision, and Content its fingerprint at that revision.
	Revision int64           `json:"revision"`
	Keys     int64           `json:"keys"`
	Content  cluster.Content `json:"content"`
	// Index and Term identify the last entry that the db had applied. IndexProven is true if they are
	// certain: they come from the newest root and the end of its key bucket was readable, or from an
	// older root with an intact tree and no later record was found.
	Index       uint64 `json:"index"`
	Term        uint64 `json:"term"`
	IndexProven bool   `json:"indexProven"`
	// Applied is the number of WAL entries that were applied on top, up to LastIndex. LogProblem
	// explains, in English, why the given WAL could not be applied.
	Applied    int    `json:"applied"`
	LastIndex  uint64 `json:"lastIndex"`
	LogProblem string `json:"logProblem,omitempty"`
	// LogProblemText is LogProblem as a translatable message.
	LogProblemText i18n.Text `json:"logProblemText,omitzero"`
	// CompactRevision is that of the damaged db. The snapshot itself is compacted at its latest
	// revision, because its history may have gaps.
	CompactRevision int64 `json:"compactRevision"`
	PageSize        int   `json:"pageSize"`
	// Tree is the root that was used: "newest", "stale" (left by an earlier transaction) or "none".
	Tree string `json:"tree"`
	// Leaves is the number of leaf pages with keys in the tree, and Strays the number outside it.
	// Broken is the number of pages that the tree refers to but that cannot be read.
	Leaves int `json:"leaves"`
	Strays int `json:"strays"`
	Broken int `json:"broken"`
	// Damage lists the broken pages, at most MaxPageList.
	Damage []cluster.Damage `json:"damage,omitempty"`
	// Records is the number of records found. StrayRecords counts those found only outside the tree,
	// and Conflicts those with copies that differ.
	Records      int64 `json:"records"`
	StrayRecords int64 `json:"strayRecords"`
	Conflicts    int64 `json:"conflicts"`
	// Missing is the number of revisions after CompactRevision for which no record was found, and
	// MissingRanges lists them, in at most MaxPageList ranges. Earlier losses cannot be counted;
	// LostRanges lists the revision ranges that the broken pages covered.
	Missing       int64           `json:"missing"`
	MissingRanges []RevisionRange `json:"missingRanges,omitempty"`
	LostRanges    []RevisionRange `json:"lostRanges,omitempty"`
	// Proven counts the objects of the db, before the WAL is applied, whose newest record is in the
	// tree or above CompactRevision, has no differing copy and overlaps no all-zero sector
	// (even of an intact binary value). No later record may be missing, be under a broken
	// page or have a damaged key. Pages have no checksum, so other damage inside a record
	// may go undetected. Probable counts the other objects, which may be outdated, deleted
	// or damaged; ProbableKeys names at most MaxPageList of them.
	Proven       int64    `json:"proven"`
	Probable     int64    `json:"probable"`
	ProbableKeys []string `json:"probableKeys,omitempty"`
	// Unbound is the number of objects whose lease was lost. They were detached from it and will
	// not expire.
	Unbound int64 `json:"unbound"`
	// LostBuckets lists the other buckets that could not be read, such as "lease", "members" or
	// "auth". Their contents are missing from the snapshot.
	LostBuckets []string `json:"lostBuckets,omitempty"`
	// Unproven is set if the db had failed a checksum, so that no object is proven. It says why, in English.
	Unproven string `json:"unproven,omitempty"`
	// Source identifies the files that were read, by size and time.
	Source string `json:"source"`
}

// RevisionRange is an inclusive range of revisions. Last is 0 if the end is unknown.
type RevisionRange struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
}

// MaxPageList limits the length of each list in RecoveredPages.
const MaxPageList = 1000

// RecoverPages is the last resort for a db whose B+tree is broken. It scans every page of the file,
// reachable or not, for records of the key bucket, and writes the latest record of each key to a
// compacted snapshot file at out. It then applies the WAL, if one is given and continues from there.
// Pages have neither checksums nor transaction IDs, so the report classifies the data as proven,
// probable or missing. For an intact db use [Salvage], which loses nothing and keeps the history.
//
// The source is not modified. Repeating a finished recovery returns its report, which is stored in out.json.
func RecoverPages(ctx context.Context, src cluster.MemberFiles, out string, progress func(done, total int64)) (RecoveredPages, error) {
	return runOperation(i18n.Textf("recover pages of %s", src.DB), progress, func(progress func(done, total int64)) (RecoveredPages, error) {
		return recoverPages(ctx, src, out, progress)
	})
}

func recoverPages(ctx context.Context, src cluster.MemberFiles, out string, progress func(done, total int64)) (RecoveredPages, error) {
	source, err := sourceFingerprint(src)
	if err != nil {
		return RecoveredPages{}, err
	}
	var earlier RecoveredPages
	done, err := loadExistingImage(ctx, out, &earlier, func() bool { return earlier.Source == source && earlier.Unproven == src.Unproven }, &earlier.SHA256)
	if earlier.Image = out; done || err != nil {
		return earlier, err
	}
	reader, err := openPageReader(src.DB)
	if err != nil {
		return RecoveredPages{}, err
	}
	defer reader.file.Close()
	reader.meter = &progressMeter{total: 3 * reader.file.Size, report: progress}
	if err := durable.CheckFreeSpace(filepath.Dir(out), 3*reader.file.Size+64<<20); err != nil {
		return RecoveredPages{}, err
	}
	if err := reader.collect(ctx); err != nil {
		return RecoveredPages{}, err
	}
	work, remove, err := draftOf(out)
	if err != nil {
		return RecoveredPages{}, err
	}
	defer remove()
	if err := reader.write(ctx, work); err != nil {
		return RecoveredPages{}, err
	}
	reader.report.Source = source
	return reader.finish(ctx, src, work, out)
}

// finish applies the WAL to the recovered db if possible, and publishes the image.
func (sc *pageReader) finish(ctx context.Context, src cluster.MemberFiles, work, out string) (RecoveredPages, error) {
	r := &sc.report
	r.LastIndex = r.Index
	if r.Unproven = src.Unproven; r.Unproven != "" {
		r.Proven, r.Probable = 0, r.Proven+r.Probable
	}
	var replayed Report
	quiet := &progressMeter{total: math.MaxInt64, report: func(int64, int64) {}}
	if src.WALDir != "" {
		if err := sc.applyWAL(ctx, src.WALDir, work, &replayed, quiet); err != nil {
			if ctx.Err() != nil {
				return RecoveredPages{}, err
			}
			r.LogProblem, r.LogProblemText = err.Error(), i18n.ErrorText(err)
		}
	}
	if replayed.Applied == 0 {
		if err := os.Rename(work, work+".part"); err != nil {
			return RecoveredPages{}, err
		}
	}
	if err := finalizeImage(ctx, work+".part", &replayed, quiet); err != nil {
		return RecoveredPages{}, err
	}
	r.Image, r.SHA256, r.Bytes, r.Revision, r.Keys, r.Content = out, replayed.SHA256, replayed.Bytes, replayed.Revision, replayed.Keys, replayed.Content
	if replayed.Applied > 0 {
		r.Applied, r.LastIndex = replayed.Applied, replayed.LastIndex
	}
	r.Damage = append(r.Damage, replayed.Damage...)
	if again, err := sourceFingerprint(src); err != nil || again != r.Source {
		return RecoveredPages{}, errors.Join(i18n.Errorf("the source changed while it was being read"), err)
	}
	sc.meter.add(sc.meter.total)
	return *r, publish(work, out, *r)
}

// applyWAL replays the WAL on the recovered db and writes the result to work.part.
func (sc *pageReader) applyWAL(ctx context.Context, walDir, work string, rep *Report, meter *progressMeter) error {
	if !sc.report.IndexProven {
		return i18n.Errorf("the db's last applied entry is unknown, so there is no safe point to replay the WAL from")
	}
	dbFile, err := bolt.Open(work)
	if err != nil {
		return err
	}
	defer dbFile.Close()
	t, err := tailOf(ctx, cluster.MemberFiles{DB: work, WALDir: walDir}, dbFile)
	if err != nil || t.Remaining() == 0 {
		return err
	}
	part := work + ".part"
	if err := rebuildDB(ctx, work, dbFile, part, t, rep, meter); err != nil {
		*rep = Report{}
		return errors.Join(err, os.Remove(part))
	}
	return nil
}
