package workflow

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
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
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
)

// stage makes the source of a recovery a candidate. A backup or a local file is copied to a
// member's host, where it is checked like any snapshot; stage then returns its new name.
func (w *Workflow) stage(ctx context.Context, fleet *rpc.Fleet, caseName string, s Observation, r Recovery) (Observation, cluster.Source, error) {
	source := r.Source
	if c, ok := s.Diagnosis.Chosen(); ok && source.Kind == "" {
		source = cluster.ParseSource(c.ID)
	}
	var moment pitr.RecoveryPoint
	if source.Kind == cluster.SourceVault && pitr.IsRecoveryPoint(source.Name) {
		var err error
		if moment, err = pitr.Parse(source.Name, time.Now()); err != nil {
			return s, source, Usage(err)
		}
	}
	if s.Rewind = r.Restore || !moment.IsEnd(); !s.Rewind && s.Diagnosis.Scenario == diagnose.Healthy {
		return s, r.Source, w.checkExists(ctx, fleet.Config, source, moment) // no plan will be made
	}
	listed := slices.ContainsFunc(s.Diagnosis.Candidates, func(c selection.Candidate) bool { return c.ID == source.String() })
	switch {
	case source.Kind == cluster.SourceSnapshot && !listed:
		if _, ok := fleet.Config.Host(source.Host); !ok {
			return s, source, Usage(i18n.Errorf("%s: salvor.yaml has no host %s", source, source.Host))
		}
		return w.diagnoseWithSnapshot(ctx, fleet, s, source), source, nil
	case source.Kind != cluster.SourceVault && source.Kind != cluster.SourceFile:
		return s, r.Source, nil
	}
	to, err := stagingHost(fleet, s.Facts, r.Source.Kind != "")
	if err != nil {
		return s, source, err
	}
	staged, at, err := w.copyToHost(ctx, fleet, to, caseName, &s, source, moment)
	if err != nil {
		return s, source, err
	}
	s = w.diagnoseWithSnapshot(ctx, fleet, s, staged)
	s.StagedAt, s.StagedTime = staged.Host+":"+staged.Name, at
	if r.Source.Kind == "" {
		return s, r.Source, nil // now that the backup is read, the diagnosis chooses again
	}
	return s, staged, nil
}

// checkExists fails if a source names a backup or a local file that does not exist, so that no
// command to restore it is suggested.
func (w *Workflow) checkExists(ctx context.Context, cfg cluster.Config, source cluster.Source, m pitr.RecoveryPoint) error {
	if source.Kind == cluster.SourceFile {
		if _, err := os.Stat(source.Name); err != nil {
			return i18n.WithHint(i18n.Errorf("read the source: %w", err), "specify a snapshot file, or a candidate that `salvor diagnose` lists")
		}
	}
	if source.Kind != cluster.SourceVault {
		return nil
	}
	v, err := backup.OpenVault(cfg, backup.Options{ListWithin: w.ObserveTimeout()})
	if err != nil {
		return err
	}
	defer v.Close()
	want := fetch.Choice{Name: source.Name, Any: true}
	if pitr.IsRecoveryPoint(source.Name) || source.Name == "newest" {
		want.Name = m.Backup
	}
	_, err = fetch.Choose(ctx, w.Progress, v, want)
	return err
}

// diagnoseWithSnapshot observes the cluster again, with one more snapshot file to read.
func (w *Workflow) diagnoseWithSnapshot(ctx context.Context, fleet *rpc.Fleet, before Observation, snapshot cluster.Source) Observation {
	place := cluster.SnapshotPlace{Host: snapshot.Host, Path: snapshot.Name}
	if !slices.Contains(fleet.Config.Snapshots, place) {
		fleet.Config.Snapshots = append(slices.Clone(fleet.Config.Snapshots), place)
	}
	s := w.diagnoseAgain(ctx, fleet, before)
	s.Rewind = before.Rewind
	return withReadableLog(s, before.readableLog)
}

// copyToHost copies a source to a member's host, and returns the copy and when its data was
// saved. The copy holds the cluster's secrets, so it belongs to the case: cleanup removes it.
func (w *Workflow) copyToHost(ctx context.Context, fleet *rpc.Fleet, to cluster.Host, caseName string, s *Observation, source cluster.Source, m pitr.RecoveryPoint) (staged cluster.Source, at time.Time, err error) {
	var content transport.Content
	if source.Kind == cluster.SourceFile {
		if content, at, err = fileContent(source.Name); err != nil {
			return staged, at, i18n.WithHint(err, "specify a snapshot file, or a candidate that `salvor diagnose` lists")
		}
	}
	// The case exists before the copy does, so that cleanup finds both however this run ends.
	if _, err := w.SaveObservation(caseName, *s); err != nil {
		return staged, at, err
	}
	staged = cluster.Source{Kind: cluster.SourceSnapshot, Host: to.Name}
	switch {
	case source.Kind == cluster.SourceFile:
		staged.Name = filepath.Join(to.FetchedPath(), caseName, "snapshot.db")
		err = w.UploadSnapshot(ctx, fleet, to.Name, content, staged.Name, func() {
			w.Progress.Print("the snapshot is kept at %s on %s until `salvor cleanup %s`", staged.Name, to.Name, caseName)
		})
	case pitr.IsRecoveryPoint(source.Name):
		staged.Name, err = w.stageRecoveryPoint(ctx, fleet, to, caseName, s, m) // the file name contains the time
	default:
		staged.Name, at, err = w.stageBackup(ctx, fleet, to, caseName, source.Name, *s)
	}
	return staged, at, err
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
