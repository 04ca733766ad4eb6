package gather

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/replay"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
)

// copyBackup copies a named backup to a host, or else the newest data, which includes the shipped log.
func (g *gathering) copyBackup(ctx context.Context, to cluster.Host, id string) (file cluster.StagedFile, err error) {
	var t fetch.Transfer
	if g.w.Progress.Fetching != nil {
		t.Show = g.w.Progress.Fetching()
	}
	v, err := backup.OpenVault(g.fleet.Config, backup.Options{Progress: t.AddBytes})
	if err != nil {
		return file, err
	}
	defer v.Close()
	v.Home = HomeOf(g.observation())
	q := backup.Query{ID: id, Of: catalog.Cluster{Name: g.fleet.Config.Cluster}, Remark: g.w.Progress.Remark}
	if expected := g.Facts.Identity.Value; q.IsNewest() && expected.Backup != "" {
		q.Of.KubeSystemUID = expected.KubeSystemUID
	}
	err = pitr.ReadNewest(ctx, v, q, func(c backup.Candidate, log *pitr.Log) (err error) {
		switch {
		case log == nil:
			file, err = g.copySnapshot(ctx, to, v, c, &t)
		case g.isServing(ctx, log):
			err = i18n.WithHint(i18n.Errorf("%w: vault:newest includes the shipped log, so it is the data that the cluster already serves", plan.ErrRefused),
				"to go back, restore vault:last-backup, or a point from `salvor backup timeline`; to rebuild from the end of the log anyway, restore vault:newest@end")
		default:
			file, err = g.copyReplayed(ctx, to, v, log, pitr.RecoveryPoint{}, cluster.VaultSource(pitr.Newest))
		}
		return err
	})
	return file, err
}

// isServing reports whether a healthy cluster is at the end of the log, or only as far beyond it as shipping lags.
func (g *gathering) isServing(ctx context.Context, log *pitr.Log) bool {
	d := g.Diagnosis
	if d.Scenario != diagnose.Healthy {
		return false
	}
	end, err := log.End(ctx)
	isCurrent := end.Revision == d.HighestRevision.Value || g.Facts.At.Sub(end.At) < time.Minute
	return err == nil && isCurrent && end.Base.Cluster.ID == d.ClusterID.Value.String()
}

// copySnapshot copies a backup's snapshot to a host. The snapshot is streamed from the vault and hashed on
// the host, so nothing is stored on the coordinator. The host then runs all the checks that a recovery
// needs. Later steps reuse the result as long as the file is unchanged.
func (g *gathering) copySnapshot(ctx context.Context, to cluster.Host, v *backup.Vault, c backup.Candidate, t *fetch.Transfer) (file cluster.StagedFile, err error) {
	id := c.ID
	file = g.caseFile(to, id+".db", cluster.SnapshotOrigin{Source: cluster.VaultSource(id).String(), At: c.Created, UntrustedSigner: c.UntrustedSigner()})
	if reused, err := holdSnapshot(ctx, g.fleet, to.Name, file.Path, c.SHA256); err != nil {
		return file, err
	} else if reused {
		g.w.Progress.Print("reusing the copy of backup %s that is on %s", id, to.Name)
		return file, checkSnapshot(ctx, g.w, g.fleet, to.Name, file.Path)
	}
	if _, ok := g.fetchOn(to, v)(ctx, c, replay.Log{}); ok {
		return file, checkSnapshot(ctx, g.w, g.fleet, to.Name, file.Path)
	}
	in, err := v.Incoming(c)
	if err != nil {
		return file, err
	}
	g.w.Progress.Print("fetching backup %s (%s) from the vault to %s …", id, i18n.Size(c.Fetch), to.Name)
	t.Expect(c)
	begin := time.Now()
	err = UploadSnapshot(ctx, g.w, g.fleet, to.Name, transport.Content{Size: in.Size, SHA256: in.SHA256, Open: in.Open}, file.Path, func() {
		g.w.Progress.Print("fetched %s from %s in %s", i18n.Size(in.Size), backup.DescribeSources(in.Fetched()), i18n.Took(time.Since(begin)))
		g.announceKept(file)
	})
	if err != nil {
		return file, fetch.Advise(i18n.Errorf("copy backup %s to %s: %w", id, to.Name, cmp.Or(in.Failure(), err)))
	}
	return file, nil
}

// copyRecoveryPoint has a host replay the log, or else does that locally and copies the result there.
func (g *gathering) copyRecoveryPoint(ctx context.Context, to cluster.Host, source cluster.Source) (file cluster.StagedFile, err error) {
	point, err := recoveryPointOf(source)
	if err != nil {
		return file, err
	}
	cfg := g.fleet.Config
	v, err := backup.OpenVault(cfg, backup.Options{ListWithin: g.w.ObserveTimeout()})
	if err != nil {
		return file, err
	}
	defer v.Close()
	v.Home = HomeOf(g.observation())
	// Work out whose log to replay: that of the listed end, of the expected cluster, or of the members.
	want := catalog.Cluster{Name: cfg.Cluster}
	if known := g.Facts.Backups.Value; len(known) > 0 && known[0].ID == pitr.Newest {
		want.KubeSystemUID = known[0].KubeSystemUID
	} else if g.Diagnosis.Replaced() {
		want.KubeSystemUID = g.Facts.ExpectedIdentity().KubeSystemUID
	} else {
		want, _ = backup.Identity(ctx, g.fleet) // may fail if the cluster is down
	}
	log, err := pitr.Open(ctx, v, want.Name)
	if err != nil {
		return file, adviseReplay(err, g.Diagnosis)
	}
	log.Only(fetch.SameCluster(want))
	return g.copyReplayed(ctx, to, v, log, point, source)
}

// copyReplayed puts the data of a point in a log on a host. source is the name of that point.
func (g *gathering) copyReplayed(ctx context.Context, to cluster.Host, v *backup.Vault, log *pitr.Log, point pitr.RecoveryPoint, source cluster.Source) (file cluster.StagedFile, err error) {
	var dir string
	if b := g.fleet.Config.Backup; b != nil {
		dir = backup.Expand(b.Scratch)
	}
	var input replayInput // of the last attempt, which is the one that succeeds
	img, done, err := fetch.ReplayLog(ctx, g.w.Progress, log, point, dir, func(ctx context.Context, base backup.Candidate, log replay.Log) (replay.Result, bool) {
		input = replayInputOf(base, log)
		if r, reused := g.reuseReplay(ctx, to, input); reused {
			return r, true
		}
		return g.fetchOn(to, v)(ctx, base, log)
	})
	if err != nil {
		return file, adviseReplay(err, g.Diagnosis)
	}
	defer done()
	g.recordReplay(replayRecord{input, replay.Result{Report: img.Report, At: img.At}})
	if img.Damage != nil && point.IsEnd() && g.vault != nil {
		g.vault.endLogAt(img)
	}
	file = g.caseFile(to, cluster.ReplayedName(img.At), cluster.SnapshotOrigin{Source: source.String(), At: img.At.UTC().Truncate(time.Second), Replayed: true,
		UntrustedSigner: img.Base.UntrustedSigner()})
	if img.Delegated {
		file.Path = img.Image
		return file, checkSnapshot(ctx, g.w, g.fleet, to.Name, file.Path)
	}
	content := transport.Content{Size: img.Bytes, SHA256: img.SHA256, Open: func(context.Context) (io.ReadCloser, error) { return os.Open(img.Image) }}
	if err := UploadSnapshot(ctx, g.w, g.fleet, to.Name, content, file.Path, func() { g.announceKept(file) }); err != nil {
		return file, i18n.Errorf("copy the replayed snapshot to %s: %w", to.Name, err)
	}
	return file, nil
}

// adviseReplay adds a hint to a failed replay, naming the best source that does not need the log.
func adviseReplay(err error, d diagnose.Diagnosis) error {
	if errors.Is(err, pitr.ErrOutOfRange) {
		err = noCandidate{err}
	}
	var best selection.Candidate
	for _, c := range d.Candidates {
		if c.Integrity != selection.Unusable && c.Kind != selection.FromPages && cluster.ParseSource(c.ID).Name != pitr.Newest && c.Reached() > best.Reached() {
			best = c
		}
	}
	if best.ID == "" || d.Level.Data == diagnose.D0 {
		return err
	}
	return i18n.WithHint(err, "pass --revision N to stop earlier in the log, or --source %s to recover without the log", cmdline.QuoteShell(best.ID))
}

// noCandidate makes an error match plan.ErrNoCandidate without changing its message.
type noCandidate struct{ error }

// Text returns the message of the wrapped error.
func (e noCandidate) Text() i18n.Text    { return i18n.ErrorText(e.error) }
func (noCandidate) Is(target error) bool { return target == plan.ErrNoCandidate }
