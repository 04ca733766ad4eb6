package workflow

import (
	"context"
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
	"github.com/salvor-project/salvor/internal/base/tempdir"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// verifyLogFor is how long a diagnosis looks for damage in the shipped log. A replay finds
// the rest.
const verifyLogFor = 2 * time.Second

// logEnd describes the newest moment of the shipped log like a backup, if there is one.
func (w *Workflow) logEnd(ctx context.Context, log *pitr.Log) []cluster.BackupFacts {
	log.Remark = w.tell
	verify, cancel := context.WithTimeout(ctx, verifyLogFor)
	defer cancel()
	end, err := log.ReadableEnd(ctx, verify)
	if err != nil {
		if !errors.Is(err, pitr.ErrOutOfReach) {
			w.tell("the vault holds a log that goes beyond its backups, and it cannot be read: %s", err)
		}
		return nil
	}
	if end.Base.Superseded() {
		return nil
	}
	b := endFacts(pitr.Newest, end)
	b.LastTerm, b.LastIndex, b.Superseded = end.Term, end.Index, end.Superseded
	return []cluster.BackupFacts{b}
}

// contestedEnds describes the end of each contender's log, so that the operator can name it.
func contestedEnds(ctx context.Context, listed *listedVault, contenders []backup.Candidate) (ends []cluster.BackupFacts) {
	log := pitr.Of(listed.vault, listed.Listing)
	for _, c := range contenders {
		log.From(c.ID)
		if end, err := log.End(ctx); err == nil {
			ends = append(ends, endFacts(c.ID+"@end", end))
		}
	}
	return ends
}

func endFacts(id string, end pitr.End) cluster.BackupFacts {
	b := backupFacts(end.Base)
	b.ID, b.SHA256, b.Created, b.Revision = id, "", end.At, max(b.Revision, end.Revision)
	return b
}

// sameCluster tells the backups of a Kubernetes cluster; all, where its UID is not known.
func sameCluster(of catalog.Cluster) func(backup.Candidate) bool {
	return func(c backup.Candidate) bool { return of.KubeSystemUID == "" || c.Cluster.Match(of) == nil }
}

// Replay makes a snapshot file of a moment in a scratch folder below dir, which done
// removes. With a UID, only that Kubernetes cluster's backups and log count.
func (w *Workflow) Replay(ctx context.Context, v *backup.Vault, of catalog.Cluster, m pitr.Moment, dir string) (img pitr.Image, done func() error, err error) {
	log, err := pitr.Open(ctx, v, of.Name)
	if err != nil {
		return img, nil, err
	}
	log.Remark = w.tell
	log.Only(sameCluster(of))
	if dir, done, err = tempdir.Make(datadir.TempDir(dir), "salvor-replay-"); err != nil {
		return img, nil, err
	}
	w.remark("fetching a backup and the log after it from the vault …")
	if img, err = log.Image(ctx, m, dir); err != nil {
		return img, nil, errors.Join(err, done())
	}
	w.remark("replayed %s", img)
	if img.Base.Trust != catalog.TrustConfigured {
		w.tell("only a key that lies in the vault itself speaks for it: vault.trusted is not set")
	}
	return img, done, nil
}

// bringMoment replays the log here, puts the result on a machine and returns its path there.
// If the log turns out to end earlier than s has it, s is corrected.
func (w *Workflow) bringMoment(ctx context.Context, fleet *rpc.Fleet, to cluster.Host, caseName string, s *Seen, m pitr.Moment) (string, error) {
	cfg := fleet.Config
	v, err := OpenVault(cfg, backup.Options{ListWithin: w.budget()})
	if err != nil {
		return "", err
	}
	defer v.Close()
	v.Home = homeOf(*s)
	of, dir := catalog.Cluster{Name: cfg.Cluster}, ""
	if known := s.Facts.Backups.Value; len(known) > 0 && known[0].ID == pitr.Newest {
		of.KubeSystemUID = known[0].KubeSystemUID
	} else if s.Diagnosis.Replaced() {
		of.KubeSystemUID = s.Facts.ExpectedIdentity().KubeSystemUID
	} else {
		of, _ = backup.Identity(ctx, fleet) // a dead cluster does not tell
	}
	if cfg.Backup != nil {
		dir = backup.Expand(cfg.Backup.Scratch)
	}
	img, done, err := w.Replay(ctx, v, of, m, dir)
	if err != nil {
		return "", adviseReplay(err, s.Diagnosis)
	}
	defer done()
	if img.Damage != nil && m.IsEnd() {
		s.readableLog = &img
	}
	path := filepath.Join(to.Fetched(), caseName, cluster.ReplayedName(img.At))
	content := transport.Content{Size: img.Bytes, SHA256: img.SHA256, Open: func(context.Context) (io.ReadCloser, error) { return os.Open(img.Image) }}
	err = w.land(ctx, fleet, to.Name, content, path, func() {
		w.tell("it lies in %s on %s until `salvor cleanup %s`", path, to.Name, caseName)
	})
	if err != nil {
		return "", i18n.Errorf("put the replayed data on %s: %w", to.Name, err)
	}
	return path, nil
}

// withReadableLog corrects the end of the shipped log to where its replay had to stop.
// Otherwise a disk with more data than the replay could be passed over.
func withReadableLog(s Seen, img *pitr.Image) Seen {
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

// adviseReplay names the best that can be had without the log.
func adviseReplay(err error, d diagnose.Diagnosis) error {
	if errors.Is(err, pitr.ErrOutOfReach) {
		err = noCandidate{err}
	}
	var best diagnose.Candidate
	for _, c := range d.Candidates {
		if c.Integrity != diagnose.Unusable && c.Kind != diagnose.FromPages && cluster.ParseSource(c.ID).Name != pitr.Newest && c.Revision.Value > best.Revision.Value {
			best = c
		}
	}
	if best.ID == "" || d.Level.Data == diagnose.D0 {
		return err
	}
	return i18n.WithHint(err, "--revision N stops earlier in the log; --source %s does without it", best.ID)
}

// noCandidate is plan.ErrNoCandidate in other words.
type noCandidate struct{ error }

func (noCandidate) Is(target error) bool { return target == plan.ErrNoCandidate }
