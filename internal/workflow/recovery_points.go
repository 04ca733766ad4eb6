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
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
)

// verifyLogFor is how long a diagnosis looks for damage in the shipped log. A replay finds
// the rest.
const verifyLogFor = 2 * time.Second

// logEnd describes the end of the shipped log as if it were a backup. It returns nil if there is none.
func (w *Workflow) logEnd(ctx context.Context, log *pitr.Log) []cluster.BackupFacts {
	log.Remark = w.Progress.Print
	verify, cancel := context.WithTimeout(ctx, verifyLogFor)
	defer cancel()
	end, err := log.ReadableEnd(ctx, verify)
	if err != nil {
		if !errors.Is(err, pitr.ErrOutOfRange) {
			w.Progress.Print("the shipped log is newer than the backups, but cannot be read: %s", err)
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

// stageRecoveryPoint replays the log locally, copies the result to a host and returns its path there.
// If the log turns out to end earlier than s says, s is corrected.
func (w *Workflow) stageRecoveryPoint(ctx context.Context, fleet *rpc.Fleet, to cluster.Host, caseName string, s *Observation, m pitr.RecoveryPoint) (string, error) {
	cfg := fleet.Config
	v, err := backup.OpenVault(cfg, backup.Options{ListWithin: w.ObserveTimeout()})
	if err != nil {
		return "", err
	}
	defer v.Close()
	v.Home = HomeOf(*s)
	of, dir := catalog.Cluster{Name: cfg.Cluster}, ""
	if known := s.Facts.Backups.Value; len(known) > 0 && known[0].ID == pitr.Newest {
		of.KubeSystemUID = known[0].KubeSystemUID
	} else if s.Diagnosis.Replaced() {
		of.KubeSystemUID = s.Facts.ExpectedIdentity().KubeSystemUID
	} else {
		of, _ = backup.Identity(ctx, fleet) // may fail if the cluster is down
	}
	if cfg.Backup != nil {
		dir = backup.Expand(cfg.Backup.Scratch)
	}
	img, done, err := fetch.Replay(ctx, w.Progress, v, of, m, dir)
	if err != nil {
		return "", adviseReplay(err, s.Diagnosis)
	}
	defer done()
	if img.Damage != nil && m.IsEnd() {
		s.readableLog = &img
	}
	path := filepath.Join(to.FetchedPath(), caseName, cluster.ReplayedName(img.At))
	content := transport.Content{Size: img.Bytes, SHA256: img.SHA256, Open: func(context.Context) (io.ReadCloser, error) { return os.Open(img.Image) }}
	err = w.UploadSnapshot(ctx, fleet, to.Name, content, path, func() {
		w.Progress.Print("the snapshot is kept at %s on %s until `salvor cleanup %s`", path, to.Name, caseName)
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
