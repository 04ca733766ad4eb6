package datadir

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/base/checksum"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// Seed describes the data dir of a new cluster's only member, which the others will join.
type Seed struct {
	// Build must have a BumpRevision. Its Image is the source, unless there are Files.
	Build
	// Files are those of a stopped member.
	Files *cluster.MemberFiles
	// MoveImage turns the image itself into the db, if both are on one file system. The image is deleted either way.
	MoveImage bool
	// Summary, if not nil, sees the source's live keys, and is then kept in the build's record.
	Summary interface{ Add(key, value []byte) }
}

// markerKey is put and deleted after the bump. Before 3.4.27 and 3.5.10, etcd has no hash for the
// compacted revision itself.
const markerKey = "/salvor/rebuilt"

// BuildSeed is like [BuildMember], but writes the db at most once. It keeps the source's pages, and leaves
// the compaction to etcd. The result has the hash that etcd reports if it serves exactly the source's keys.
func BuildSeed(ctx context.Context, s Seed, progress func(done, total int64)) (Built, error) {
	return runOperation(i18n.Textf("build %s", s.Dir), progress, func(progress func(done, total int64)) (Built, error) {
		return s.build(ctx, &progressMeter{report: progress})
	})
}

func (s Seed) build(ctx context.Context, meter *progressMeter) (Built, error) {
	w, built, err := s.restorer()
	if err != nil {
		return built, err
	}
	staged := w.stages[0]
	if s.MoveImage && pathExists(staged.note) && staged.isComplete() {
		if err := removeMovedImage(s.Image); err != nil {
			return built, err
		}
	}
	if done, ok, err := resumeBuild(ctx, staged, built); ok || err != nil {
		return done, err
	}
	if err := errors.Join(staged.clear(), os.MkdirAll(filepath.Dir(staged.db()), 0o700)); err != nil {
		return built, err
	}
	if built.Replayed, err = s.provideDB(ctx, staged.db(), meter); err != nil {
		return built, err
	}
	db, err := os.OpenFile(staged.db(), os.O_RDWR, 0)
	if err != nil {
		return built, err
	}
	defer db.Close()
	if built.Hash, err = s.resetDB(ctx, db, w.group); err != nil {
		return built, err
	}
	if err := w.writeMembers(ctx, db, meter); err != nil {
		return built, err
	}
	if _, err := verifyBuild(ctx, staged, built, nil); err != nil {
		return built, err
	}
	if built.Summary, err = json.Marshal(s.Summary); err != nil {
		return built, err
	}
	built.Revision = built.Hash.CompactRevision
	if err = writeJSON(staged.note, built); err == nil && s.MoveImage {
		err = removeMovedImage(s.Image) // before etcd can write to the same file
	}
	if err != nil {
		return built, err
	}
	return built, staged.moveIntoPlace()
}

// provideDB puts the source's data at path. It returns a report if it has replayed a member's files.
func (s Seed) provideDB(ctx context.Context, path string, meter *progressMeter) (*Report, error) {
	if s.Files != nil {
		src := *s.Files
		src.DB = effectiveDB(ctx, src.DB, src.WALDir)
		return copyUnchanged(ctx, src, path, meter)
	}
	if s.MoveImage {
		if err := prepareMove(s.Image); err != nil {
			return nil, err
		}
	}
	info, err := os.Stat(s.Image)
	if err != nil {
		return nil, err
	}
	scan := newHashScan(s.Image, info.Size())
	scan.useCache = true
	if err := scan.run(ctx); err != nil || scan.trailer != cluster.TrailerGood {
		return nil, cmp.Or(err, scan.trailerError(s.Image))
	}
	if s.MoveImage && os.Link(s.Image, path) == nil {
		return nil, nil
	}
	_, err = copyUnchanged(ctx, cluster.MemberFiles{DB: s.Image}, path, meter)
	return nil, err
}

// copyUnchanged is like replayTo, but fails if something writes to the source meanwhile.
func copyUnchanged(ctx context.Context, src cluster.MemberFiles, path string, meter *progressMeter) (r *Report, err error) {
	r = new(Report)
	if r.Source, err = sourceFingerprint(src); err != nil {
		return nil, err
	}
	if err := replayTo(ctx, src, path, r, meter); err != nil {
		return nil, err
	}
	if again, err := sourceFingerprint(src); err != nil || again != r.Source {
		return nil, errors.Join(i18n.Errorf("the source changed while it was being read"), err)
	}
	return r, nil
}

// resetDB makes f the db of a new cluster, and adds the marker and the edits. It returns the hash of the
// source's live records and the marker.
func (s Seed) resetDB(ctx context.Context, f *os.File, group *membership.RaftCluster) (k KVHash, err error) {
	source, err := bolt.Open(f.Name())
	if err != nil {
		return k, err
	}
	defer source.Close()
	source.ReadAhead = true
	facts, err := dbFacts(ctx, source)
	if err != nil {
		return k, err
	}
	if facts.Revision > math.MaxInt64/2-s.BumpRevision {
		return k, i18n.Errorf("revision %d cannot be bumped by %d", facts.Revision, s.BumpRevision)
	}
	index, err := buildLiveIndex(ctx, source, 0, true, filepath.Dir(f.Name()))
	if err != nil {
		return k, err
	}
	bumped := facts.Revision + s.BumpRevision
	k = KVHash{Revision: bumped + 1, CompactRevision: bumped}
	sum, edited := checksum.NewCRC(), newEditedRecords(s.Edits)
	sum.Write(schema.Key.Name())
	err = index.eachLive(ctx, func(at bolt.Location, key, value []byte) error {
		sum.Write(key)
		sum.Write(value)
		if len(value) > 0 { // etcdutl's bump leaves an empty record
			k.Keys++
		}
		if rec, err := parseRecord(value); err == nil && s.Summary != nil {
			s.Summary.Add(rec.key, rec.value)
		}
		return edited.visit(at, key, value)
	})
	if err != nil {
		return k, err
	}
	var added [][2][]byte
	marker := func(value []byte) Edit {
		return Edit{markerKey, func([]byte) ([]byte, error) { return value, nil }}
	}
	err = edited.apply(bumped, append([]Edit{marker([]byte("1")), marker(nil)}, s.Edits...), func(key, value []byte) error {
		added = append(added, [2][]byte{key, value})
		return nil
	})
	if err != nil {
		return k, err
	}
	sum.Write(slices.Concat(added[0][:]...))
	k.Hash = sum.Sum32()
	return k, appendRecords(ctx, f, index, clusterReset{group: group, target: s.Target, scheduled: bumped}, added)
}

// appendRecords adds keys and their values to the key bucket of f, which is the index's file, and resets its cluster.
func appendRecords(ctx context.Context, f *os.File, index *liveIndex, reset clusterReset, records [][2][]byte) error {
	rewritten, err := readBuckets(ctx, index.file, index.buckets, rewrittenBuckets())
	if err != nil {
		return err
	}
	w, err := bolt.Extend(ctx, f, index.file)
	if err := cmp.Or(err, reset.apply(rewritten)); err != nil {
		return err
	}
	name := string(schema.Key.Name())
	tree, err := w.ResumeTree(name, index.file, index.buckets[name])
	if err != nil {
		return err
	}
	for _, r := range records {
		if err := tree.Add(r[0], r[1]); err != nil {
			return err
		}
	}
	if err := tree.Finish(); err != nil {
		return err
	}
	return finishDB(w, rewritten, index.file.Meta.TxID+1)
}
