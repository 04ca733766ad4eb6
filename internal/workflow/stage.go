package workflow

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/uploaded"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// stager brings the source of one recovery to the hosts.
type stager struct {
	w        *Workflow
	fleet    *rpc.Fleet
	caseName string
}

// stage makes the source of a recovery a candidate. A backup or a local file is copied to a
// member's host, where it is checked like any snapshot; stage then returns its new name.
func (st stager) stage(ctx context.Context, s Observation, r Recovery) (Observation, cluster.Source, error) {
	source := r.Source
	if c, ok := s.Diagnosis.Chosen(); ok && source.Kind == "" {
		source = cluster.ParseSource(c.ID)
	}
	var point pitr.RecoveryPoint
	if source.Kind == cluster.SourceVault && pitr.IsRecoveryPoint(source.Name) {
		var err error
		if point, err = pitr.Parse(source.Name, time.Now()); err != nil {
			return s, source, Usage(err)
		}
	}
	s.Rewind = r.Restore || !point.IsEnd()
	if !s.Rewind && s.Diagnosis.Scenario == diagnose.Healthy {
		return s, r.Source, st.checkExists(ctx, source, point) // no plan will be made
	}
	listed := slices.ContainsFunc(s.Diagnosis.Candidates, func(c selection.Candidate) bool { return c.ID == source.String() })
	switch {
	case source.Kind == cluster.SourceSnapshot && !listed:
		if _, ok := st.fleet.Config.Host(source.Host); !ok {
			return s, source, Usage(i18n.Errorf("%s: salvor.yaml has no host %s", source, source.Host))
		}
		if uploaded.IsURL(source.Name) {
			return s, source, nil // extract downloads it
		}
		return st.diagnoseWithSnapshot(ctx, s, source), source, nil
	case source.Kind != cluster.SourceVault && source.Kind != cluster.SourceFile:
		return s, r.Source, nil // the source is already on a host
	}
	to, err := stagingHost(st.fleet, s.Facts, r.Source.Kind != "")
	if err != nil {
		return s, source, err
	}
	staged, savedAt, err := st.copyToHost(ctx, to, &s, source, point)
	if err != nil {
		return s, source, err
	}
	s = st.diagnoseWithSnapshot(ctx, s, staged)
	s.StagedAt, s.StagedTime = staged.Host+":"+staged.Name, savedAt
	if r.Source.Kind == "" {
		return s, r.Source, nil // now that the backup is read, the diagnosis chooses again
	}
	return s, staged, nil
}

// checkExists fails if a source names a backup or a local file that does not exist, so that no
// command to restore it is suggested.
func (st stager) checkExists(ctx context.Context, source cluster.Source, m pitr.RecoveryPoint) error {
	if source.Kind == cluster.SourceFile && !uploaded.IsURL(source.Name) {
		if _, err := os.Stat(source.Name); err != nil {
			return i18n.WithHint(i18n.Errorf("read the source: %w", err), "specify a snapshot file, or a candidate that `salvor diagnose` lists")
		}
	}
	if source.Kind != cluster.SourceVault {
		return nil
	}
	v, err := backup.OpenVault(st.fleet.Config, backup.Options{ListWithin: st.w.ObserveTimeout()})
	if err != nil {
		return err
	}
	defer v.Close()
	want := fetch.Choice{Name: source.Name, Any: true}
	if pitr.IsRecoveryPoint(source.Name) || source.Name == "newest" {
		want.Name = m.Backup
	}
	_, err = fetch.Choose(ctx, st.w.Progress, v, want)
	return err
}

// diagnoseWithSnapshot observes the cluster again, with one more snapshot file to read.
func (st stager) diagnoseWithSnapshot(ctx context.Context, before Observation, snapshot cluster.Source) Observation {
	place := cluster.SnapshotPlace{Host: snapshot.Host, Path: snapshot.Name}
	if !slices.Contains(st.fleet.Config.Snapshots, place) {
		st.fleet.Config.Snapshots = append(slices.Clone(st.fleet.Config.Snapshots), place)
	}
	s := st.w.diagnoseAgain(ctx, st.fleet, before)
	s.Rewind, s.readableLog = before.Rewind, before.readableLog
	return withReadableLog(s, before.readableLog)
}

// copyToHost copies a source to a member's host, and returns the copy and when its data was
// saved. The copy holds the cluster's secrets, so it belongs to the case: cleanup removes it.
func (st stager) copyToHost(ctx context.Context, to cluster.Host, s *Observation, source cluster.Source, m pitr.RecoveryPoint) (staged cluster.Source, savedAt time.Time, err error) {
	var content transport.Content
	if source.Kind == cluster.SourceFile {
		plain, remove, err := objects.PlainFile(ctx, source.Name, objects.Options{Fleet: st.w.Fleet,
			Config: func() (cluster.Config, error) { return st.fleet.Config, nil }, Remark: func(t i18n.Text) { st.w.Progress.Print("%s", t) }})
		if err != nil {
			return staged, savedAt, err
		}
		defer remove()
		if content, savedAt, err = fileContent(plain); err != nil {
			return staged, savedAt, i18n.WithHint(err, "specify a snapshot file, or a candidate that `salvor diagnose` lists")
		}
	}
	// The case exists before the copy does, so that cleanup finds both however this run ends.
	if _, err := st.w.SaveObservation(st.caseName, *s); err != nil {
		return staged, savedAt, err
	}
	staged = cluster.Source{Kind: cluster.SourceSnapshot, Host: to.Name}
	switch {
	case source.Kind == cluster.SourceFile:
		staged.Name = filepath.Join(to.FetchedPath(), st.caseName, "snapshot.db")
		err = st.w.UploadSnapshot(ctx, st.fleet, to.Name, content, staged.Name, func() {
			st.w.Progress.Print("the snapshot is kept at %s on %s until `salvor cleanup %s`", staged.Name, to.Name, st.caseName)
		})
	case pitr.IsRecoveryPoint(source.Name):
		staged.Name, err = st.stageRecoveryPoint(ctx, to, s, m) // the file name contains the time
	default:
		staged.Name, savedAt, err = st.stageBackup(ctx, to, source.Name, *s)
	}
	return staged, savedAt, err
}

// fileContent describes a local file for upload, and returns its modification time.
func fileContent(path string) (c transport.Content, modified time.Time, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return c, modified, i18n.Errorf("read the source: %w", err)
	}
	if !info.Mode().IsRegular() {
		return c, modified, i18n.Errorf("read the source: %s is not a regular file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return c, modified, i18n.Errorf("read the source: %w", err)
	}
	defer f.Close()
	sum := sha256.New()
	if c.Size, err = io.Copy(sum, f); err != nil {
		return c, modified, i18n.Errorf("read the source: %w", err)
	}
	c.SHA256 = hex.EncodeToString(sum.Sum(nil))
	c.Open = func(context.Context) (io.ReadCloser, error) { return os.Open(path) }
	return c, info.ModTime(), nil
}

// stagingHost chooses the host to which a backup is fetched. If the operator named no source, it
// prefers the host with the most advanced WAL that lacks a db: that WAL can be replayed onto the
// backup only there. Otherwise it is the first member's host that was reached.
func stagingHost(fleet *rpc.Fleet, f cluster.Facts, sourceNamed bool) (cluster.Host, error) {
	if host, ok := fleet.Config.Host(diagnose.HostOfLogWithoutDB(f)); ok && !sourceNamed {
		return host, nil
	}
	for _, m := range f.Config.Members {
		if h, ok := f.Host(m.Host); ok && h.Reached.OK {
			host, _ := fleet.Config.Host(m.Host)
			return host, nil
		}
	}
	return cluster.Host{}, i18n.WithHint(i18n.Errorf("cannot copy the backup: no etcd host is reachable"), "start at least one of the hosts, then try again")
}

// stageBackup copies a backup's snapshot to a host, and returns its path there and its creation
// time. The snapshot is streamed from the vault and hashed on the host, so nothing is stored on the
// coordinator. The host then runs all the checks that a recovery needs. Later steps reuse the
// result as long as the file is unchanged.
func (st stager) stageBackup(ctx context.Context, to cluster.Host, id string, s Observation) (path string, created time.Time, err error) {
	var t fetch.Transfer
	if st.w.Progress.Fetching != nil {
		t.Show = st.w.Progress.Fetching()
	}
	v, err := backup.OpenVault(st.fleet.Config, backup.Options{Progress: t.AddBytes})
	if err != nil {
		return "", created, err
	}
	defer v.Close()
	v.Home = HomeOf(s)
	want := fetch.Choice{Name: id, Any: true}
	if expected := s.Facts.Identity.Value; id == "newest" && expected.Backup != "" {
		want = fetch.Choice{Of: catalog.Cluster{Name: st.fleet.Config.Cluster, KubeSystemUID: expected.KubeSystemUID}}
	} else if id == "newest" {
		newest, err := v.Choose(ctx, id, st.fleet.Config.Cluster, time.Now())
		if err != nil {
			return "", created, err
		}
		want.Name = newest.ID
	}
	c, err := fetch.Choose(ctx, st.w.Progress, v, want)
	if err != nil {
		return "", created, err
	}
	id = c.ID
	in, err := v.Incoming(c)
	if err != nil {
		return "", created, err
	}
	st.w.Progress.Print("fetching backup %s (%s) from the vault to %s …", id, i18n.Size(c.Fetch), to.Name)
	t.Expect(c)
	begin := time.Now()
	path = filepath.Join(to.FetchedPath(), st.caseName, id+".db")
	err = st.w.UploadSnapshot(ctx, st.fleet, to.Name, transport.Content{Size: in.Size, SHA256: in.SHA256, Open: in.Open}, path, func() {
		st.w.Progress.Print("fetched %s from %s in %s; it is kept at %s on %s until `salvor cleanup %s`",
			i18n.Size(in.Size), backup.DescribeSources(in.Fetched()), i18n.Took(time.Since(begin)), path, to.Name, st.caseName)
	})
	if err != nil {
		return "", created, fetch.Advise(i18n.Errorf("copy backup %s to %s: %w", id, to.Name, err))
	}
	return path, c.Created, nil
}

// UploadSnapshot stores a snapshot on a host, calls arrived, and has the host check the file.
func (w *Workflow) UploadSnapshot(ctx context.Context, fleet *rpc.Fleet, to string, c transport.Content, path string, arrived func()) error {
	h, err := fleet.Host(to)
	if err != nil {
		return err
	}
	client, err := h.Client(ctx)
	if err != nil {
		return err
	}
	if err := client.PutContent(ctx, c, path, nil); err != nil {
		return err
	}
	arrived()
	notice := time.AfterFunc(progressDelay, func() { w.Progress.Print("checking the snapshot on %s …", to) })
	defer notice.Stop()
	if err := h.InspectFetched(ctx, fleet.Config, path); err != nil {
		if ctx.Err() != nil {
			return err
		}
		w.Progress.Print("%s will check the snapshot again before using it: %s", to, err)
	}
	return nil
}

// stageRecoveryPoint replays the log locally, copies the result to a host and returns its path there.
// If the log turns out to end earlier than s says, s is corrected.
func (st stager) stageRecoveryPoint(ctx context.Context, to cluster.Host, s *Observation, m pitr.RecoveryPoint) (string, error) {
	cfg := st.fleet.Config
	v, err := backup.OpenVault(cfg, backup.Options{ListWithin: st.w.ObserveTimeout()})
	if err != nil {
		return "", err
	}
	defer v.Close()
	v.Home = HomeOf(*s)
	// Work out whose log to replay: that of the listed end, of the expected cluster, or of the members.
	want, dir := catalog.Cluster{Name: cfg.Cluster}, ""
	if known := s.Facts.Backups.Value; len(known) > 0 && known[0].ID == pitr.Newest {
		want.KubeSystemUID = known[0].KubeSystemUID
	} else if s.Diagnosis.Replaced() {
		want.KubeSystemUID = s.Facts.ExpectedIdentity().KubeSystemUID
	} else {
		want, _ = backup.Identity(ctx, st.fleet) // may fail if the cluster is down
	}
	if cfg.Backup != nil {
		dir = backup.Expand(cfg.Backup.Scratch)
	}
	img, done, err := fetch.Replay(ctx, st.w.Progress, v, want, m, dir)
	if err != nil {
		return "", adviseReplay(err, s.Diagnosis)
	}
	defer done()
	if img.Damage != nil && m.IsEnd() {
		s.readableLog = &img
	}
	path := filepath.Join(to.FetchedPath(), st.caseName, cluster.ReplayedName(img.At))
	content := transport.Content{Size: img.Bytes, SHA256: img.SHA256, Open: func(context.Context) (io.ReadCloser, error) { return os.Open(img.Image) }}
	err = st.w.UploadSnapshot(ctx, st.fleet, to.Name, content, path, func() {
		st.w.Progress.Print("the snapshot is kept at %s on %s until `salvor cleanup %s`", path, to.Name, st.caseName)
	})
	if err != nil {
		return "", i18n.Errorf("copy the replayed snapshot to %s: %w", to.Name, err)
	}
	return path, nil
}

// withReadableLog corrects the end of the shipped log to where its replay had to stop.
// Otherwise a disk with more data than the replay could be passed over.
func withReadableLog(s Observation, img *pitr.Image) Observation {
	i := slices.IndexFunc(s.Facts.Backups.Value, func(b cluster.BackupFacts) bool { return b.ID == pitr.Newest })
	if img == nil || i < 0 {
		return s
	}
	s.Facts.Backups.Value = slices.Clone(s.Facts.Backups.Value)
	b := &s.Facts.Backups.Value[i]
	b.Created, b.Revision, b.LastTerm, b.LastIndex = img.At, img.Revision, img.LastTerm, img.LastIndex
	s.Diagnosis = diagnose.Diagnose(s.Facts)
	return s
}

// adviseReplay adds a hint to a failed replay, naming the best source that does not need the log.
func adviseReplay(err error, d diagnose.Diagnosis) error {
	if errors.Is(err, pitr.ErrOutOfRange) {
		err = noCandidate{err}
	}
	var best selection.Candidate
	for _, c := range d.Candidates {
		if c.Integrity != selection.Unusable && c.Kind != selection.FromPages && cluster.ParseSource(c.ID).Name != pitr.Newest && c.Revision.Value > best.Revision.Value {
			best = c
		}
	}
	if best.ID == "" || d.Level.Data == diagnose.D0 {
		return err
	}
	return i18n.WithHint(err, "pass --revision N to stop earlier in the log, or --source %s to recover without the log", best.ID)
}

// noCandidate makes an error match plan.ErrNoCandidate without changing its message.
type noCandidate struct{ error }

// Text returns the message of the wrapped error.
func (e noCandidate) Text() i18n.Text    { return i18n.ErrorText(e.error) }
func (noCandidate) Is(target error) bool { return target == plan.ErrNoCandidate }
