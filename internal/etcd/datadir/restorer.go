package datadir

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"

	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/config"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

type restorer struct {
	opts   RestoreOptions
	group  *membership.RaftCluster
	stages []staging
	result Restored
	// trailer is the state of the source's trailer, once it has been read.
	trailer cluster.Trailer
	// stream is the source if it is not a file.
	stream *SnapshotStream
	// useCache verifies the source by its cached checksums, if it has any.
	useCache bool
	// inPlace moves the source instead of copying it.
	inPlace bool
	// ownsStaging makes the staging directories temporary until they are complete. A build leaves them to
	// its case instead. release ends their ownership.
	ownsStaging bool
	release     []func() error
}

func newRestorer(o RestoreOptions) (*restorer, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	urls, err := types.NewURLsMap(o.InitialCluster)
	if err != nil {
		return nil, i18n.Errorf("parse initial cluster %q: %w", o.InitialCluster, err)
	}
	if config.CheckDuplicateURL(urls) {
		return nil, i18n.Errorf("initial cluster %q contains a duplicate URL", o.InitialCluster)
	}
	w := &restorer{opts: o}
	if w.group, err = membership.NewClusterFromURLsMap(panicLogger(), o.Token, urls); err != nil {
		return nil, i18n.Errorf("compute cluster ID: %w", err)
	}
	w.result.ClusterID = cluster.ID(w.group.ID())
	note := filepath.Clean(o.Members[0].Dir) + ".salvor.restore.json"
	for _, m := range o.Members {
		member := w.group.MemberByName(m.Name)
		if member == nil {
			return nil, i18n.Errorf("member %q is not in the initial cluster %q", m.Name, o.InitialCluster)
		}
		if err := checkPeerURLs(m, urls); err != nil {
			return nil, err
		}
		s := stagingOf(m.Dir, m.WALDir)
		s.note = note
		w.stages = append(w.stages, s)
		w.result.Members = append(w.result.Members, RestoredMember{m.Name, m.Dir, cluster.ID(member.ID), cluster.BytesIfInvalidUTF8(m.Dir)})
	}
	return w, nil
}

// checkPeerURLs checks that a member's peer URLs match its URLs in the initial cluster. It resolves
// host names only if the URLs differ as text, whereas etcdutl always does (server/config/config.go,
// VerifyBootstrap).
func checkPeerURLs(m RestoreMember, initialCluster types.URLsMap) error {
	if len(m.PeerURLs) == 0 {
		return nil
	}
	urls, err := types.NewURLs(m.PeerURLs)
	if err != nil {
		return i18n.Errorf("parse peer URLs %q: %w", m.PeerURLs, err)
	}
	a, b := urls.StringSlice(), initialCluster[m.Name].StringSlice()
	slices.Sort(a)
	slices.Sort(b)
	if slices.Equal(a, b) {
		return nil
	}
	c := config.ServerConfig{Logger: panicLogger(), Name: m.Name, PeerURLs: urls, InitialPeerURLsMap: initialCluster}
	return c.VerifyBootstrap()
}

// restore implements Restore and RestoreStream.
func (w *restorer) restore(ctx context.Context, progress func(done, total int64)) (Restored, error) {
	source, err := w.sourceFingerprint()
	if err != nil {
		return Restored{}, err
	}
	if done, ok, err := w.resume(source); ok || err != nil {
		return done, err
	}
	for i, m := range w.opts.Members {
		if err := checkVacant(ctx, m.Dir, m.WALDir); err != nil {
			return Restored{}, i18n.Errorf("%s: %w", m.Dir, err)
		}
		if err := w.stages[i].clearAfterSweep(ctx); err != nil {
			return Restored{}, err
		}
	}
	w.ownsStaging = true
	defer w.releaseStaging()
	if err := w.write(ctx, progress); err != nil {
		return Restored{}, errors.Join(err, w.discard())
	}
	if again, err := w.sourceFingerprint(); err != nil || again != source {
		return Restored{}, errors.Join(i18n.Errorf("the source changed while it was being read"), err, w.discard())
	}
	for _, s := range w.stages {
		if err := durable.KeepTempDir(s.dir); err != nil {
			return Restored{}, err
		}
	}
	note := w.stages[0].note
	if err := writeJSON(note, restoreNote{source, w.opts, w.result}); err != nil {
		return Restored{}, err
	}
	for _, s := range w.stages {
		if err := s.moveIntoPlace(); err != nil {
			return Restored{}, err
		}
	}
	return w.result, errors.Join(os.Remove(note), syncPath(filepath.Dir(note)))
}

func (w *restorer) releaseStaging() {
	for _, release := range w.release {
		_ = release() // the next sweep retries
	}
}

// sourceFingerprint returns a fingerprint that changes if the source does.
func (w *restorer) sourceFingerprint() (string, error) {
	if w.stream != nil {
		return "sha256:" + w.stream.SHA256, nil
	}
	if w.inPlace {
		return "", nil
	}
	return sourceFingerprint(cluster.MemberFiles{DB: w.opts.Source})
}

// restoreNote is stored next to the first member's data dir while the finished data dirs are being
// renamed into place, so that an interrupted restore can be resumed.
type restoreNote struct {
	Source   string         `json:"source"`
	Options  RestoreOptions `json:"options"`
	Restored Restored       `json:"restored"`
}

// resume completes an identical restore that was interrupted during its renames, if there is one.
func (w *restorer) resume(source string) (Restored, bool, error) {
	note := w.stages[0].note
	raw, err := os.ReadFile(note)
	if errors.Is(err, fs.ErrNotExist) {
		return Restored{}, false, nil
	}
	if err != nil {
		return Restored{}, false, err
	}
	var n restoreNote
	if json.Unmarshal(raw, &n) != nil || n.Source != source || !reflect.DeepEqual(n.Options, jsonRoundTrip(w.opts)) {
		return Restored{}, false, nil
	}
	for _, s := range w.stages {
		if !s.isComplete() {
			return Restored{}, false, nil // something has been removed since, so start over
		}
	}
	for _, s := range w.stages {
		if err := s.moveIntoPlace(); err != nil {
			return Restored{}, false, err
		}
	}
	n.Restored.Members = w.result.Members
	return n.Restored, true, errors.Join(os.Remove(note), syncPath(filepath.Dir(note)))
}

// checkVacant fails if the data dir or the WAL directory is already occupied.
func checkVacant(ctx context.Context, dir, walDir string) error {
	if err := checkWALDirVacant(walDir); err != nil {
		return err
	}
	walDir = cmp.Or(walDir, filepath.Join(dir, "member", "wal"))
	state, err := dirState(ctx, dir, walDir)
	if err != nil {
		return err
	}
	_, err = os.Stat(filepath.Join(dir, "member"))
	switch { // an empty tree is vacant only without a "member" directory
	case state == cluster.DirAbsent, state == cluster.DirEmpty && err != nil, state == cluster.DirForeign && hasOnlyLeftovers(dir, walDir):
		return nil
	}
	return occupiedError(dir, state)
}

// discard removes the staging directories, which belong to Salvor.
func (w *restorer) discard() error {
	var errs []error
	for _, s := range w.stages {
		errs = append(errs, s.clear())
	}
	return errors.Join(errs...)
}

// write fills and syncs the staging directories.
func (w *restorer) write(ctx context.Context, progress func(done, total int64)) error {
	meter := &progressMeter{report: progress}
	readSource := w.readFile
	if w.stream != nil {
		readSource = w.readStream
	} else if w.inPlace {
		readSource = w.adoptFile
	}
	index, db, err := readSource(ctx, meter)
	if err != nil {
		return err
	}
	defer index.file.Close()
	defer db.Close()
	if err := w.writeDB(ctx, db, index, meter); err != nil {
		return err
	}
	if err := w.writeMembers(ctx, db, meter); err != nil {
		return err
	}
	return w.verify(ctx, meter)
}

// createStaging creates the staging directories and the first member's empty db file.
func (w *restorer) createStaging() (*os.File, error) {
	for _, s := range w.stages {
		if w.ownsStaging {
			release, err := durable.MakeTempDirAt(s.dir)
			if err != nil {
				return nil, err
			}
			w.release = append(w.release, release)
		}
		if err := os.MkdirAll(filepath.Join(s.dir, "member", "snap"), 0o700); err != nil {
			return nil, err
		}
	}
	return os.OpenFile(w.stages[0].db(), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
}

// readFile reads and verifies the source file, and creates the first member's db. The caller must
// close both the index's file and db.
func (w *restorer) readFile(ctx context.Context, meter *progressMeter) (_ *liveIndex, db *os.File, err error) {
	dbFile, err := bolt.Open(w.opts.Source)
	if err != nil {
		return nil, nil, errors.Join(w.wrongTrailerError(ctx), err)
	}
	defer func() {
		if err != nil {
			dbFile.Close()
		}
	}()
	if dbFile.InUse {
		return nil, nil, ErrInUse
	}
	body, trailer := splitTrailer(dbFile.Size)
	if !trailer && !w.opts.SkipHashCheck {
		return nil, nil, errTrailer(w.opts.Source, cluster.TrailerMissing)
	}
	meter.total = dbFile.Size + int64(len(w.stages))*dbFile.Size
	f := &fileScan{path: w.opts.Source, bodySize: body, hash: !w.opts.SkipHashCheck, useCache: w.useCache, onProgress: meter.addInt}
	if db, err = w.createStaging(); err != nil {
		return nil, nil, err
	}
	defer func() {
		if err != nil {
			_ = db.Close()
		}
	}()
	if !w.opts.Compact {
		f.copyBytes = dbFile.Meta.Bytes()
		f.copyTo = &durable.WritebackWriter{File: db}
		if err := w.checkFreeSpace(f.copyBytes); err != nil {
			return nil, nil, err
		}
	}
	s, err := w.scanSource(ctx, dbFile, f)
	return s, db, err
}

// wrongTrailerError returns a TrailerError if the source, which cannot be opened as a db, has a wrong
// trailer. That shows that it was a snapshot and has been modified.
func (w *restorer) wrongTrailerError(ctx context.Context) error {
	info, err := os.Stat(w.opts.Source)
	if err != nil || !info.Mode().IsRegular() || w.opts.SkipHashCheck {
		return nil
	}
	f := newHashScan(w.opts.Source, info.Size())
	if f.run(ctx) != nil || f.trailer != cluster.TrailerWrong {
		return nil
	}
	return f.trailerError(w.opts.Source)
}

// scanSource makes the single pass over the source, which verifies its checksum and structure and locates
// the live records.
func (w *restorer) scanSource(ctx context.Context, dbFile *bolt.File, scan *fileScan) (*liveIndex, error) {
	var s *liveIndex
	scanErr, err := walkDuringScan(ctx, dbFile, scan, func(ctx context.Context) (err error) {
		s, err = buildLiveIndex(ctx, dbFile, 0, false, filepath.Dir(w.stages[0].db()))
		return err
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if scanErr != nil {
		return nil, scanErr
	}
	if scan.hash && scan.trailer != cluster.TrailerGood {
		return nil, scan.trailerError(w.opts.Source)
	}
	if err != nil {
		return nil, w.damagedError(ctx, err)
	}
	w.result.SourceSHA256, w.trailer = scan.sum, scan.trailer
	return s, nil
}

// damagedError wraps an error from verifying the source's structure.
func (w *restorer) damagedError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return i18n.Errorf("the db is damaged: %w; salvage it first", err)
}

// walBytes is the space that a new WAL needs: one segment, and a second that etcd preallocates.
const walBytes = 130 << 20

// checkFreeSpace checks that every member's disks can take a db of size bytes and a WAL.
func (w *restorer) checkFreeSpace(size int64) error {
	need := map[uint64]int64{}
	for _, s := range w.stages {
		parent := filepath.Dir(s.dir)
		need[deviceOf(parent)] += size + size/50 + walBytes
		if err := durable.CheckFreeSpace(parent, need[deviceOf(parent)]); err != nil {
			return err
		}
		if s.wal == "" || deviceOf(s.wal) == deviceOf(parent) {
			continue
		}
		need[deviceOf(s.wal)] += walBytes
		if err := durable.CheckFreeSpace(nearestExisting(s.wal), need[deviceOf(s.wal)]); err != nil {
			return err
		}
	}
	return nil
}

// writeDB writes the first member's db with the new cluster's members. A compacting restore writes only
// the live records. Otherwise db already has a copy of the source's pages, and only the changes are added.
func (w *restorer) writeDB(ctx context.Context, db *os.File, index *liveIndex, m *progressMeter) error {
	facts, err := dbFacts(ctx, index.file)
	if err != nil {
		return err
	}
	by := w.opts.BumpRevision
	if w.opts.KubernetesBump > 0 && hasKubernetesObjects(ctx, index) {
		step := w.opts.KubernetesBump
		by = step * max(1, w.opts.KubernetesFloor/step-facts.Revision/step)
		if needed := step * (w.opts.KubernetesAbove/step + 1 - facts.Revision/step); needed > by {
			err := i18n.Errorf("an earlier restore of this member started at revision %d, and this one would start at %d, so clients could miss writes", w.opts.KubernetesAbove, facts.Revision+by)
			return i18n.WithHint(err, "restore every member with --bump-revision %d, or with --bump-revision %d if the earlier cluster never ran", needed, by)
		}
	}
	if facts.Revision > math.MaxInt64/2-by {
		return i18n.Errorf("revision %d cannot be bumped by %d", facts.Revision, by)
	}
	latest := facts.Revision + by
	for _, m := range facts.Members {
		if w.group.Member(types.ID(m.ID)) != nil {
			w.result.SameIDs = append(w.result.SameIDs, m.ID)
		}
	}
	rewritten, err := readBuckets(ctx, index.file, index.buckets, rewrittenBuckets())
	if err != nil {
		return err
	}
	reset := clusterReset{group: w.group, target: w.opts.Target}
	w.result.Revision, w.result.CompactRevision = latest, facts.CompactRevision
	w.result.Keys, w.result.Records = index.keys, int64(index.records)
	if w.opts.Compact || by > 0 {
		reset.scheduled, w.result.CompactRevision = latest, latest
	}
	if !w.opts.Compact {
		if err := reset.apply(rewritten); err != nil {
			return err
		}
		var bump *revision
		if by > 0 {
			bump = &revision{main: latest}
			w.result.Records++
		}
		return writeOverlay(ctx, db, index.file, rewritten, bump)
	}
	reset.finished, w.result.Records = latest, index.keys
	if err := reset.apply(rewritten); err != nil {
		return err
	}
	estimatedSize := index.bytes + index.bytes/4 + 1<<20 // an estimate that allows for page overhead
	if err := w.checkFreeSpace(estimatedSize); err != nil {
		return err
	}
	m.total = index.file.Size + int64(len(w.stages))*estimatedSize
	return writeCompact(ctx, db, index, rewritten, m.addInt)
}

// writeMembers copies the db to the other members and writes each member's WAL, all in parallel.
func (w *restorer) writeMembers(ctx context.Context, db *os.File, meter *progressMeter) error {
	errs := make([]error, len(w.stages))
	var group sync.WaitGroup
	for i, s := range w.stages {
		group.Go(func() {
			if i == 0 {
				errs[i] = db.Sync()
			} else {
				errs[i] = cloneFile(ctx, db.Name(), s.db(), meter.addInt)
			}
			if errs[i] == nil {
				errs[i] = writeRaftFiles(w.group, w.opts.Members[i].Name, filepath.Dir(s.db()), s.walDir())
			}
			for _, tree := range []string{s.dir, s.wal} {
				if tree != "" && errs[i] == nil {
					errs[i] = syncTree(ctx, tree)
				}
			}
		})
	}
	group.Wait()
	return errors.Join(errs...)
}

// verify reads back the new db's metadata and compares it with the expected values.
func (w *restorer) verify(ctx context.Context, meter *progressMeter) error {
	db, err := ReadMetadata(ctx, w.stages[0].db())
	if err != nil {
		return err
	}
	w.result.Bytes = db.Size
	if db.Revision != w.result.Revision || db.CompactRevision != w.result.CompactRevision ||
		db.ConsistentIndex != uint64(len(db.Members)) || len(db.Members) != len(w.group.MemberIDs()) {
		return i18n.Errorf("the new db failed verification: revision %d, compacted at %d, %d {member|members}, applied index %d",
			db.Revision, db.CompactRevision, len(db.Members), db.ConsistentIndex)
	}
	meter.add(meter.total)
	return nil
}
