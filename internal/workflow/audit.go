package workflow

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/audit"
	"github.com/salvor-project/salvor/internal/engine/heal"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// auditLimit is the timeout for all of an audit's queries together.
const auditLimit = 2 * time.Minute

// Audit grades how well a cluster and its vault are prepared for a disaster.
func (w *Workflow) Audit(ctx context.Context, fleet *rpc.Fleet) (audit.Audit, error) {
	now := w.Diagnose(ctx, fleet) // runs first and alone, so that the other queries do not slow it down
	s := audit.Input{Facts: now.Facts, Diagnosis: now.Diagnosis}
	asking, cancel := context.WithTimeout(ctx, auditLimit)
	defer cancel()
	var wg sync.WaitGroup
	wg.Go(func() { s.Certificates, s.Machines = fleet.Certificates(asking, DefaultTimeout), fleet.Audit(asking) })
	wg.Go(func() { s.Objects = cluster.From(w.Inventory(asking, fleet.Config)) })
	wg.Go(func() { s.Backups = cluster.From(w.auditVault(asking, fleet.Config)) })
	wg.Go(func() { s.Drill = cluster.From(w.auditDrill(asking, fleet.Config)) })
	if len(fleet.Config.Heal.May) > 0 {
		wg.Go(func() { s.Healers = auditHealers(asking, fleet) })
	}
	if fleet.Config.Standby.Of != "" {
		wg.Go(func() { s.Standby = cluster.From(w.auditStandby(asking, fleet.Config)) })
	}
	wg.Wait()
	return audit.Evaluate(s), ctx.Err()
}

func (w *Workflow) auditDrill(ctx context.Context, cfg cluster.Config) (d audit.Drill, err error) {
	v, err := OpenVault(cfg, backup.Options{})
	if err != nil {
		return d, err
	}
	defer v.Close()
	last, err := w.Drills(ctx, v, cfg.Cluster, 1)
	for _, r := range last {
		d.At = r.At
		for _, f := range r.Findings {
			d.Findings = append(d.Findings, f.Text)
		}
	}
	return d, err
}

func auditHealers(ctx context.Context, fleet *rpc.Fleet) map[string]cluster.Known[[]i18n.Text] {
	out := map[string]cluster.Known[[]i18n.Text]{}
	for name, s := range fleet.Healers(ctx) {
		switch h, _ := fleet.Config.Host(name); {
		case h.Gone || !fleet.Config.IsControlPlane(name):
		case !s.OK:
			out[name] = cluster.Unknown[[]i18n.Text]("%s", s.Explain())
		case s.Value.Busy:
		case s.Value.Off != "":
			out[name] = cluster.Is([]i18n.Text{i18n.New("heal.is-off", name, s.Value.OffReason())})
		case time.Since(s.Value.Last.At) > heal.MaxObservationGap(fleet.Config.Heal):
			out[name] = cluster.Is([]i18n.Text{i18n.New("audit.no-healer", name)})
		}
	}
	return out
}

func (w *Workflow) auditStandby(ctx context.Context, cfg cluster.Config) ([]i18n.Text, error) {
	s, err := w.OpenStandby(cfg)
	if err != nil {
		return nil, err
	}
	now, err := s.Status(ctx)
	if now.Stale && !now.Serves {
		return append(now.Obstacles, now.Text()), err
	}
	return now.Obstacles, err
}

func (w *Workflow) auditVault(ctx context.Context, cfg cluster.Config) (b audit.Backups, err error) {
	v, err := OpenVault(cfg, backup.Options{})
	if err != nil {
		return b, err
	}
	defer v.Close()
	s, err := v.Status(ctx, time.Now())
	cat, failed := v.List(ctx)
	of, _ := w.identity(ctx, cfg) // a partial identity is good enough
	for _, c := range s.Clusters {
		e, there := cat.Find(c.Newest.Backup)
		if there && !backup.BelongsTo(e.Manifest, of) {
			continue
		}
		b.Proven = b.Proven || c.Proven.Backup != "" && c.Proven.Age <= v.Objectives.ProofAge
		b.Unmet = append(b.Unmet, textsOf(slices.Concat(c.Lacks, c.Newest.Missing, c.Proven.Missing))...)
		if there {
			b.Missing = cluster.Is(textsOf(e.Manifest.Missing))
		}
	}
	for _, p := range s.Problems {
		if p.Code != vault.KeysFromVault && p.Code != vault.Leftover {
			b.Unmet = append(b.Unmet, backup.ProblemText(p))
		}
	}
	return b, errors.Join(err, failed)
}

func textsOf(notes []catalog.Note) (out []i18n.Text) {
	for _, n := range notes {
		out = append(out, backup.NoteText(n))
	}
	return out
}

// Golden exports a control plane's container images and binaries to the new directory to. The
// directory appears complete or not at all.
func Golden(ctx context.Context, fleet *rpc.Fleet, to string) error {
	if _, err := os.Lstat(to); err == nil {
		return i18n.Errorf("%s: %w: specify a new directory", to, fs.ErrExist)
	}
	h, err := fleet.API(ctx)
	if err != nil {
		return err
	}
	part, err := os.MkdirTemp(filepath.Dir(filepath.Clean(to)), ".salvor-golden-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(part)
	var stock audit.OfflineSet
	var sums []byte
	for _, name := range []string{audit.ImagesFile, audit.ProgramsFile} {
		stream, err := h.Golden(ctx, fleet.Config, name)
		if err != nil {
			return err
		}
		defer stream.Close()
		f, err := os.Create(filepath.Join(part, name))
		if err != nil {
			return err
		}
		sum := sha256.New()
		if _, err = io.Copy(io.MultiWriter(f, sum), stream); err == nil {
			err = stream.Result(&stock)
		}
		if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
			return err
		}
		sums = fmt.Appendf(sums, "%x  %s\n", sum.Sum(nil), name)
	}
	list := fmt.Appendf(nil, "# Exported from %s. On a new host, run:\n# tar -C / -xf %s\n%s\n# systemctl enable --now containerd\n# ctr -n k8s.io images import %s\n%s\n",
		h.Name, audit.ProgramsFile, strings.Join(stock.Programs, "\n"), audit.ImagesFile, strings.Join(stock.Images, "\n"))
	if err := errors.Join(durable.WriteFile(part+"/SHA256SUMS", sums, 0o644), durable.WriteFile(part+"/LIST.txt", list, 0o644)); err != nil {
		return err
	}
	return os.Rename(part, to)
}
