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

// restorer holds the state of one restore.
type restorer struct {
	o      RestoreOptions
	group  *membership.RaftCluster
	stages []staging
	result Restored
	// trailer is the state of the source's trailer, once it has been read.
	trailer cluster.Trailer
	// stream is the source if it is not a file.
	stream *SnapshotStream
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
	w := &restorer{o: o}
	if w.group, err = membership.NewClusterFromURLsMap(panicLogger(), o.Token, urls); err != nil {
		return nil, i18n.Errorf("compute cluster ID: %w", err)
	}
	w.result.ClusterID = cluster.ID(w.group.ID())
	note := filepath.Clean(o.Members[0].Dir) + ".salvor.restore.json"
	for _, m := range o.Members {
		id := w.group.MemberByName(m.Name)
		if id == nil {
			return nil, i18n.Errorf("member %q is not in the initial cluster %q", m.Name, o.InitialCluster)
		}
		if err := checkPeerURLs(m, urls); err != nil {
			return nil, err
		}
		s := stagingOf(m.Dir, m.WALDir)
		s.note = note
		w.stages = append(w.stages, s)
		w.result.Members = append(w.result.Members, RestoredMember{m.Name, m.Dir, cluster.ID(id.ID), cluster.BytesIfInvalidUTF8(m.Dir)})
	}
	return w, nil
}

// checkPeerURLs checks that a member's peer URLs match its URLs in the initial cluster. It resolves
// host names only if the URLs differ as text, whereas etcdutl always does (server/config/config.go,
// VerifyBootstrap).
func checkPeerURLs(m RestoreMember, all types.URLsMap) error {
	if len(m.PeerURLs) == 0 {
		return nil
	}
	urls, err := types.NewURLs(m.PeerURLs)
	if err != nil {
		return i18n.Errorf("parse peer URLs %q: %w", m.PeerURLs, err)
	}
	a, b := urls.StringSlice(), all[m.Name].StringSlice()
	slices.Sort(a)
	slices.Sort(b)
	if slices.Equal(a, b) {
		return nil
	}
	c := config.ServerConfig{Logger: panicLogger(), Name: m.Name, PeerURLs: urls, InitialPeerURLsMap: all}
	return c.VerifyBootstrap()
}

// restore implements Restore and RestoreStream.
func (w *restorer) restore(ctx context.Context, progress func(done, total int64)) (Restored, error) {
	source, err := w.source()
	if err != nil {
		return Restored{}, err
	}
	if done, ok, err := w.resume(source); ok || err != nil {
		return done, err
	}
	for i, m := range w.o.Members {
		if err := checkVacant(ctx, m.Dir, m.WALDir); err != nil {
			return Restored{}, i18n.Errorf("%s: %w", m.Dir, err)
		}
		if err := w.stages[i].clear(); err != nil {
			return Restored{}, err
		}
	}
	if err := w.write(ctx, progress); err != nil {
		return Restored{}, errors.Join(err, w.discard())
	}
	if again, err := w.source(); err != nil || again != source {
		return Restored{}, errors.Join(i18n.Errorf("the source changed while it was being read"), err, w.discard())
	}
	note := w.stages[0].note
	if err := writeJSON(note, restoreNote{source, w.o, w.result}); err != nil {
		return Restored{}, err
	}
	for _, s := range w.stages {
		if err := s.moveIntoPlace(); err != nil {
			return Restored{}, err
		}
	}
	return w.result, errors.Join(os.Remove(note), syncPath(filepath.Dir(note)))
}

// source returns a fingerprint that changes if the source does.
func (w *restorer) source() (string, error) {
	if w.stream != nil {
		return "sha256:" + w.stream.SHA256, nil
	}
	return sourceFingerprint(Source{DB: w.o.Source})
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
	if json.Unmarshal(raw, &n) != nil || n.Source != source || !reflect.DeepEqual(n.Options, jsonRoundTrip(w.o)) {
		return Restored{}, false, nil
	}
	for _, s := range w.stages {
		if !s.complete() {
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
	switch {
	case state == cluster.DirAbsent, state == cluster.DirEmpty && err != nil, state == cluster.DirForeign && onlyLeftover(dir, walDir):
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
	m := &progressMeter{report: progress}
	take := w.readFile
	if w.stream != nil {
		take = w.readStream
	}
	s, db, err := take(ctx, m)
	if err != nil {
		return err
	}
	defer s.p.Close()
	defer db.Close()
	if err := w.writeDB(ctx, db, s, m); err != nil {
		return err
	}
	if err := w.writeMembers(ctx, db, m); err != nil {
		return err
	}
	return w.verify(ctx, m)
}

// stage creates the staging directories and the first member's empty db file.
func (w *restorer) stage() (*os.File, error) {
	for _, s := range w.stages {
		if err := os.MkdirAll(filepath.Join(s.dir, "member", "snap"), 0o700); err != nil {
			return nil, err
		}
	}
	return os.OpenFile(w.stages[0].db(), os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
}

// readFile reads and verifies the source file, and creates the first member's db. The caller must
// close both the index's file and db.
func (w *restorer) readFile(ctx context.Context, m *progressMeter) (_ *liveIndex, db *os.File, err error) {
	p, err := bolt.Open(w.o.Source)
	if err != nil {
		return nil, nil, errors.Join(w.wrongTrailerError(ctx), err)
	}
	defer func() {
		if err != nil {
			p.Close()
		}
	}()
	if p.InUse {
		return nil, nil, ErrInUse
	}
	body, trailer := splitTrailer(p.Size)
	if !trailer && !w.o.SkipHashCheck {
		return nil, nil, errTrailer(w.o.Source, cluster.TrailerMissing)
	}
	m.total = p.Size + int64(len(w.stages))*p.Size
	f := &fileScan{path: w.o.Source, body: body, hash: !w.o.SkipHashCheck, onProgress: m.addInt}
	if db, err = w.stage(); err != nil {
		return nil, nil, err
	}
	defer func() {
		if err != nil {
			_ = db.Close()
		}
	}()
	if !w.o.Compact {
		f.copyBytes = p.Meta.Bytes()
		f.copyTo = &durable.WritebackWriter{File: db}
		if err := w.checkFreeSpace(f.copyBytes); err != nil {
			return nil, nil, err
		}
	}
	s, err := w.read(ctx, p, f)
	return s, db, err
}

// wrongTrailerError returns a TrailerError if the source, which cannot be opened as a db, has a wrong
// trailer. That shows that it was a snapshot and has been modified.
func (w *restorer) wrongTrailerError(ctx context.Context) error {
	info, err := os.Stat(w.o.Source)
	if err != nil || !info.Mode().IsRegular() || w.o.SkipHashCheck {
		return nil
	}
	f := newHashScan(w.o.Source, info.Size())
	if f.run(ctx) != nil || f.trailer != cluster.TrailerWrong {
		return nil
	}
	return f.trailerError(w.o.Source)
}

// read makes the single pass over the source, which verifies its checksum and structure and locates
// the live records.
func (w *restorer) read(ctx context.Context, p *bolt.File, f *fileScan) (*liveIndex, error) {
	var s *liveIndex
	scanErr, err := walkDuringScan(ctx, p, f, func(ctx context.Context) (err error) {
		s, err = buildLiveIndex(ctx, p, 0, false, filepath.Dir(w.stages[0].db()))
		return err
	})
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if scanErr != nil {
		return nil, scanErr
	}
	if f.hash && f.trailer != cluster.TrailerGood {
		return nil, f.trailerError(w.o.Source)
	}
	if err != nil {
		return nil, w.damaged(ctx, err)
	}
	w.result.SourceSHA256, w.trailer = f.sum, f.trailer
	return s, nil
}

// damaged wraps an error from verifying the source's structure.
func (w *restorer) damaged(ctx context.Context, err error) error {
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

// writeDB writes the first member's db.
func (w *restorer) writeDB(ctx context.Context, db *os.File, s *liveIndex, m *progressMeter) error {
	facts, err := dbFacts(ctx, s.p)
	if err != nil {
		return err
	}
	if facts.Revision > math.MaxInt64/2-w.o.BumpRevision {
		return i18n.Errorf("revision %d cannot be bumped by %d", facts.Revision, w.o.BumpRevision)
	}
	latest := facts.Revision + w.o.BumpRevision
	for _, m := range facts.Members {
		if w.group.Member(types.ID(m.ID)) != nil {
			w.result.SameIDs = append(w.result.SameIDs, m.ID)
		}
	}
	own, err := readBuckets(ctx, s.p, s.buckets, rewrittenBuckets())
	if err != nil {
		return err
	}
	r := clusterReset{group: w.group, target: w.o.Target}
	w.result.Revision, w.result.CompactRevision = latest, facts.CompactRevision
	w.result.Keys, w.result.Records = s.keys, int64(s.records)
	if w.o.Compact || w.o.MarkCompacted {
		r.scheduled, w.result.CompactRevision = latest, latest
	}
	if !w.o.Compact {
		if err := r.apply(own); err != nil {
			return err
		}
		var bump *revision
		if w.o.MarkCompacted {
			bump = &revision{main: latest}
			w.result.Records++
		}
		return writeOverlay(ctx, db, s.p, own, bump)
	}
	r.finished, w.result.Records = latest, s.keys
	if err := r.apply(own); err != nil {
		return err
	}
	out := s.bytes + s.bytes/4 + 1<<20
	if err := w.checkFreeSpace(out); err != nil {
		return err
	}
	m.total = s.p.Size + int64(len(w.stages))*out
	return writeCompact(ctx, db, s, own, m.addInt)
}

// writeMembers copies the db to the other members and writes each member's WAL, all in parallel.
func (w *restorer) writeMembers(ctx context.Context, db *os.File, m *progressMeter) error {
	errs := make([]error, len(w.stages))
	var group sync.WaitGroup
	for i, s := range w.stages {
		group.Go(func() {
			if i == 0 {
				errs[i] = db.Sync()
			} else {
				errs[i] = cloneFile(ctx, db.Name(), s.db(), m.addInt)
			}
			if errs[i] == nil {
				errs[i] = writeRaftFiles(w.group, w.o.Members[i].Name, filepath.Dir(s.db()), s.walDir())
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
func (w *restorer) verify(ctx context.Context, m *progressMeter) error {
	db, err := ReadMetadata(ctx, w.stages[0].db())
	if err != nil {
		return err
	}
	w.result.Bytes = db.Size
	if db.Revision != w.result.Revision || db.CompactRevision != w.result.CompactRevision ||
		db.ConsistentIndex != uint64(len(db.Members)) || len(db.Members) != len(w.group.MemberIDs()) {
		return i18n.Errorf("the new db failed verification: revision %d, compacted at %d, %d members, applied index %d",
			db.Revision, db.CompactRevision, len(db.Members), db.ConsistentIndex)
	}
	m.add(m.total)
	return nil
}
