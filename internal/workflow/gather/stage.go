package gather

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/etcd/opener"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/uploaded"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// stage makes a source a candidate. provide returns it as a file on a host, where it is checked like any
// snapshot. All hosts are observed again, because the members are compared with it, and may have changed
// during a long download. So may the vault.
func (g *gathering) stage(ctx context.Context, source cluster.Source, provide func(context.Context, cluster.Source) (cluster.StagedFile, error)) error {
	file, err := provide(ctx, source)
	if err != nil {
		return err
	}
	advanced := time.Since(g.Facts.At) > workflow.MaxFactsAge && g.refreshListing(ctx)
	if advanced && g.Source != source && source == cluster.VaultSource(pitr.Newest) {
		// The copy is no longer the end of the log, so the diagnosis will ask for that again.
		g.Tried = slices.DeleteFunc(g.Tried, func(n needs.Need) bool { return n.Source == source })
		g.observe(ctx)
		return nil
	}
	if file.Source() != source {
		g.copiedTo = file.Host + ":" + file.Path
	}
	if g.Source == source { // if the operator named none, the diagnosis chooses again
		g.Source = file.Source()
	}
	g.staged = append(g.staged, file)
	g.observe(ctx)
	return nil
}

// recoveryPointOf returns the point in the shipped log that a source names. It is zero for other sources.
func recoveryPointOf(source cluster.Source) (pitr.RecoveryPoint, error) {
	if source.Kind != cluster.SourceVault || !pitr.IsRecoveryPoint(source.Name) {
		return pitr.RecoveryPoint{}, nil
	}
	point, err := pitr.Parse(source.Name, time.Now())
	if err != nil {
		return point, workflow.Usage(err)
	}
	return point, nil
}

// checkExists fails if a source names a backup or a local file that does not exist, so that no
// command to restore it is suggested.
func (g *gathering) checkExists(ctx context.Context, source cluster.Source) error {
	if source.Kind == cluster.SourceFile && !uploaded.IsURL(source.Name) && source.Name != opener.StandardInput {
		if _, err := os.Stat(source.Name); err != nil {
			return i18n.WithHint(i18n.Errorf("read the source: %w", err), "specify a snapshot file, or a candidate that `salvor diagnose` lists")
		}
	}
	if source.Kind != cluster.SourceVault {
		return nil
	}
	v, err := backup.OpenVault(g.fleet.Config, backup.Options{ListWithin: g.w.ObserveTimeout()})
	if err != nil {
		return err
	}
	defer v.Close()
	id, _, _ := strings.Cut(source.Name, "@")
	_, err = v.Find(ctx, backup.Query{ID: id, AnyCluster: true, Remark: g.w.Progress.Remark})
	return err
}

// hostOf returns the host that a snapshot source names.
func (g *gathering) hostOf(source cluster.Source) (*rpc.Host, error) {
	h, err := g.fleet.Host(source.Host)
	if err != nil {
		return nil, workflow.Usage(i18n.Errorf("%s: salvor.yaml has no host %s", source, source.Host))
	}
	return h, nil
}

// useInPlace describes a snapshot that is already on a host.
func (g *gathering) useInPlace(ctx context.Context, source cluster.Source) (cluster.StagedFile, error) {
	h, err := g.hostOf(source)
	if err == nil {
		keepNamed(ctx, h, source.Name)
	}
	return cluster.StagedFile{Host: source.Host, Path: source.Name, Origin: originOf(g.w, source)}, err
}

// createCase precedes a copy, so that the case is listed if a kill leaves the copy behind.
func (g *gathering) createCase() error {
	_, err := g.w.SaveObservation(g.choices.Case, g.observation())
	return err
}

// caseFile describes a copy among the case's files on a host.
func (g *gathering) caseFile(to cluster.Host, name string, origin cluster.SnapshotOrigin) cluster.StagedFile {
	return cluster.StagedFile{Host: to.Name, Path: filepath.Join(to.FetchedPath(), g.choices.Case, name), Origin: origin}
}

func (g *gathering) announceKept(file cluster.StagedFile) {
	g.w.Progress.Print("the snapshot is at %s on %s; once the plan is approved or saved, it stays at most until `salvor case cleanup %s`", file.Path, file.Host, g.choices.Case)
}

// copyToHost copies a local file, a recovery point or a backup to a member's host.
func (g *gathering) copyToHost(ctx context.Context, source cluster.Source) (cluster.StagedFile, error) {
	to, ok := g.StagingHost()
	if !ok {
		return cluster.StagedFile{}, i18n.WithHint(i18n.Errorf("cannot copy the backup: no etcd host is reachable"), "start at least one of the hosts, then try again")
	}
	return g.copyTo(ctx, to, source)
}

func (g *gathering) copyTo(ctx context.Context, to cluster.Host, source cluster.Source) (cluster.StagedFile, error) {
	if source.Kind == cluster.SourceFile {
		return g.copyFile(ctx, to, source.Name)
	}
	if err := g.createCase(); err != nil {
		return cluster.StagedFile{}, err
	}
	if pitr.IsRecoveryPoint(source.Name) {
		return g.copyRecoveryPoint(ctx, to, source)
	}
	return g.copyBackup(ctx, to, source.Name)
}

// copyFile copies a local file to a host. It creates the case only if the file can be read.
func (g *gathering) copyFile(ctx context.Context, to cluster.Host, path string) (file cluster.StagedFile, err error) {
	in, err := objects.OpenFile(ctx, path, objects.Options{Fleet: g.w.Fleet, Stdin: g.w.Stdin, ForRecovery: true,
		Config: func() (cluster.Config, error) { return g.fleet.Config, nil }, Remark: func(t i18n.Text) { g.w.Progress.Print("%s", t) }})
	if errors.Is(err, fs.ErrNotExist) {
		return file, i18n.WithHint(i18n.Errorf("read the source: %w", err), "specify a snapshot file, or a candidate that `salvor diagnose` lists")
	}
	if err != nil {
		return file, err
	}
	defer in.Close()
	if in.Undecided != nil {
		return file, in.Undecided
	}
	plain, err := in.Snapshot(ctx)
	if err != nil {
		return file, err
	}
	content, modified, err := fileContent(plain)
	if err != nil {
		return file, err
	}
	if err := g.createCase(); err != nil {
		return file, err
	}
	origin, _, _ := strings.Cut(path, "?") // a URL's settings do not belong in the case
	file = g.caseFile(to, "snapshot.db", cluster.SnapshotOrigin{Source: origin, At: modified})
	return file, UploadSnapshot(ctx, g.w, g.fleet, to.Name, content, file.Path, func() { g.announceKept(file) })
}

// fileContent describes a local file for upload, and returns its modification time.
func fileContent(path string) (c transport.Content, modified time.Time, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return c, modified, i18n.Errorf("read the source: %w", err)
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

// UploadSnapshot stores a snapshot among a case's files on a host, calls arrived, and has the host check the file.
func UploadSnapshot(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, to string, c transport.Content, path string, arrived func()) error {
	if _, err := holdSnapshot(ctx, fleet, to, path, c.SHA256); err != nil {
		return err
	}
	client, err := fleet.Client(ctx, to)
	if err != nil {
		return err
	}
	if err := client.PutContent(ctx, c, path, nil); err != nil {
		return err
	}
	arrived()
	return checkSnapshot(ctx, w, fleet, to, path)
}

// checkSnapshot has a host check a snapshot that has just arrived.
func checkSnapshot(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, to, path string) error {
	h, err := fleet.Host(to)
	if err != nil {
		return err
	}
	notice := time.AfterFunc(workflow.ProgressDelay, func() { w.Progress.Print("checking the snapshot on %s …", to) })
	defer notice.Stop()
	if err := h.InspectFetched(ctx, fleet.Config, path); err != nil {
		if ctx.Err() != nil {
			return err
		}
		w.Progress.Print("%s will check the snapshot again before using it: %s", to, err)
	}
	return nil
}
