// Package drills restores a backup into a throwaway control plane, and keeps the records of these
// drills in the vault.
package drills

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/platform"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/backups"
	"github.com/salvor-project/salvor/internal/workflow/progress"
)

// Run restores a backup into a throwaway control plane on this host. If id is empty, it uses the
// newest backup and replays the shipped log on it, as a recovery would. An error means that the
// drill could not be attempted. Failures during the drill are in the record.
func Run(ctx context.Context, w *workflow.Workflow, v *backup.Vault, cfg cluster.Config, id string) (r drill.Record, err error) {
	spec, programs, err := findPrograms(cfg)
	if err != nil {
		return r, err
	}
	latest := id == "" // a drill is a test, so the backup need not be proven
	c, err := v.Find(ctx, backup.Query{ID: id, Of: catalog.Cluster{Name: cfg.Cluster}, Latest: latest, AnyCluster: latest, Remark: w.Progress.Remark})
	if err != nil {
		return r, err
	}
	r = drill.Record{Cluster: cfg.Cluster, Backup: c.ID, At: time.Now().UTC(), RPO: c.Age.Round(time.Second).Seconds(), Bytes: c.Bytes}
	r.Machine, _ = os.Hostname() // only used to decide which timings are comparable
	scratch := cmp.Or(backups.ScratchDir(cfg), os.TempDir())
	dir, done, err := durable.MakeTempDir(scratch, "salvor-drill-")
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, done()) }()
	_, keyErr := v.Identities()
	withLog, room := id == "" && cfg.Vault.Log.Every > 0, c.Bytes
	if withLog || spec.FromObjects {
		room *= 3 // the backup, the data dir and any replayed snapshot
	}
	if err := cmp.Or(keyErr, drill.CheckMemory(c.Bytes), diskspace.Check(scratch, room+256<<20)); err != nil {
		return r, err
	}
	w.Progress.Print("%s", i18n.New("drill.begins", "Restoring %s into a control plane isolated from the network …", c.ID))
	if spec.Dir, err = filepath.Abs(dir); err != nil {
		return r, err
	}
	if !spec.FromObjects {
		spec.Token = productionToken(ctx, w, cfg)
	}
	var image string
	if withLog {
		image = replayCopy(ctx, w.Progress, v, c, dir, &r)
	}
	if !r.Failed() && r.Try("restore", func() error { return restoreCopy(ctx, v, cfg, c, image, &spec) }) {
		err = r.Run(ctx, spec, programs)
	}
	return r, cmp.Or(ctx.Err(), err)
}

// findPrograms returns the kind of drill that a cluster needs, and this host's programs for it.
func findPrograms(cfg cluster.Config) (drill.Spec, []string, error) {
	if !platform.IsLinux {
		return drill.Spec{}, nil, i18n.Errorf("a drill cannot run on this machine, because it needs Linux namespaces")
	}
	n, _ := cfg.Node(cfg.LocalHost().Name)
	profile := cfg.Profile()
	spec := drill.Spec{FromObjects: profile.APIOnly, Distribution: profile.Distribution}
	programs, err := drill.Binaries(backup.Expand(cfg.Drill.Programs), n, spec)
	return spec, programs, err
}

// replayCopy replays the shipped log on a backup and returns the resulting snapshot file. It
// returns "" if no log continues from that backup, or if the replay fails.
func replayCopy(ctx context.Context, out progress.Reporter, v *backup.Vault, c backup.Candidate, dir string, r *drill.Record) (image string) {
	log, err := pitr.Open(ctx, v, c.Cluster.Name)
	listedAt := time.Now()
	if err == nil {
		log.Remark = out.Print
		log.OnlyBackup(c.ID)
		if _, err = log.End(ctx); errors.Is(err, pitr.ErrOutOfRange) {
			out.Print("%s", i18n.New("drill.no-log",
				"No shipped log continues from this backup, so the RPO is the backup's age. See `salvor vault status`."))
			return ""
		}
	}
	r.Try(drill.LogPhase, func() error {
		if err != nil {
			return err
		}
		img, err := log.Image(ctx, pitr.RecoveryPoint{}, dir)
		if err = cmp.Or(err, img.Damage); err == nil {
			image, r.Log = img.Image, &drill.Log{Revision: img.Revision, Lost: math.Ceil(max(listedAt.Sub(img.At), 0).Seconds())}
		}
		return err
	})
	return image
}

// restoreCopy writes the drill's data dir from image, or from the backup if image is empty.
func restoreCopy(ctx context.Context, v *backup.Vault, cfg cluster.Config, c backup.Candidate, image string, o *drill.Spec) error {
	if o.FromObjects {
		return v.FetchObjects(ctx, c, o.ObjectsFile())
	}
	b, err := v.Bundle(ctx, c)
	if err != nil {
		return err
	}
	command, err := backup.APIServer(b)
	if h, ok := b.Server(cfg); ok {
		command, o.ServerFlags, err = h.Command(cluster.Component{}), h.Server.Flags, nil
	}
	if err != nil {
		return err
	}
	if o.Flags, err = drill.Flags(command, o.Dir); err != nil {
		return err
	}
	m := o.Member()
	to := datadir.RestoreOptions{Source: image, Members: []datadir.RestoreMember{m}, InitialCluster: m.Name + "=" + m.PeerURLs[0], Token: rand.Text(), Target: datadir.Target37}
	if image != "" {
		_, err = datadir.Restore(ctx, to, nil)
	} else {
		_, err = v.Restore(ctx, c, to, nil)
	}
	if err == nil && o.Distribution != "" {
		o.ServerToken, err = matchingToken(ctx, cluster.Member{DataDir: m.Dir}.DB(), b.Tokens())
	}
	return err
}

// matchingToken returns the password of the token that decrypts the bootstrap data in a db.
func matchingToken(ctx context.Context, db string, tokens []string) (string, error) {
	entries, err := datadir.ReadBootstrap(ctx, db)
	if err != nil {
		return "", err
	}
	for _, token := range tokens {
		if _, err := entries.Open(token); err == nil {
			return bootstrap.Password(token), nil
		}
	}
	return "", i18n.Errorf("no server token in the backup decrypts the bootstrap data; if the token was rotated, run `salvor backup`")
}

// productionToken requests a token from the production cluster. It returns "" on failure, since a
// drill can run without one.
func productionToken(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) string {
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return ""
	}
	defer fleet.Close()
	ctx, cancel := timelimit.WithTimeout(ctx, w.ObserveTimeout())
	defer cancel()
	token, _ := fleet.Token(ctx, drill.Audience)
	return token
}

// Save compares a drill with earlier ones and stores its record in the vault.
func Save(ctx context.Context, out progress.Reporter, v *backup.Vault, cfg cluster.Config, r *drill.Record) error {
	earlier, err := History(ctx, out, v, cfg.Cluster, 30)
	r.Evaluate(earlier, cfg.Objectives)
	return errors.Join(err, v.SaveDrill(ctx, cfg.Cluster, r))
}

// History returns the most recent drill records, oldest first.
func History(ctx context.Context, out progress.Reporter, v *backup.Vault, name string, limit int) ([]drill.Record, error) {
	all, skipped, err := readRecords(ctx, v, name, limit)
	for _, text := range skipped {
		out.Print("%s", text)
	}
	return all, err
}

func readRecords(ctx context.Context, v *backup.Vault, name string, limit int) (_ []drill.Record, skipped []i18n.Text, _ error) {
	found, doubtful, err := v.Drills(ctx, name, limit)
	for _, key := range doubtful {
		skipped = append(skipped, i18n.New("drill.doubtful",
			"%s is skipped: it is unreadable or not signed by a trusted key.", cluster.PrintableLine(key)))
	}
	all := make([]drill.Record, len(found))
	for i, raw := range found {
		err = errors.Join(err, json.Unmarshal(raw, &all[i]))
	}
	return all, skipped, err
}
