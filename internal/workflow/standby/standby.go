// Package standby implements failover to a standby control plane. It keeps a copy of the primary's
// data, checks that a takeover could succeed, fences the primary and plans the takeover.
package standby

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
	"github.com/salvor-project/salvor/internal/workflow/notify"
	"github.com/salvor-project/salvor/internal/workflow/power"
)

// Standby is a control plane, Own, that can take over from another, Primary.
type Standby struct {
	w            *workflow.Workflow
	alerts       notify.Notifier
	Own, Primary cluster.Config
	stateDir     Dir
}

// Open loads the primary's salvor.yaml and prepares the standby's state directory.
func Open(w *workflow.Workflow, own cluster.Config) (*Standby, error) {
	if own.Standby.Of == "" {
		return nil, i18n.Errorf("salvor.yaml has no standby.of: use the standby's configuration (docs/guides/standby.md)")
	}
	primary, err := config.Load(backup.Expand(own.Standby.Of))
	if err != nil {
		return nil, err
	}
	for _, name := range primary.ClusterHosts() {
		h, _ := primary.Host(name)
		if !primary.IsRemote(name) || slices.ContainsFunc(own.Hosts, func(o cluster.Host) bool { return o.Name == name || o.Address == h.Address }) {
			return nil, i18n.Errorf("%s: %s must be reached over SSH, and must not have the name or address of a standby host", own.Standby.Of, name)
		}
	}
	dir := DirOf(own.LocalHost(), primary.Cluster)
	return &Standby{w, notify.New(w, primary), own, primary, dir}, os.MkdirAll(string(dir), 0o700)
}

// Refresh updates the standby's copy from the newest proven backup, or from the end of the shipped
// log if that is newer.
func (s *Standby) Refresh(ctx context.Context) error {
	v, err := backup.OpenVault(s.Primary, backup.Options{ListWithin: s.w.ObserveTimeout()})
	if err != nil {
		return err
	}
	defer v.Close()
	have, err := s.stateDir.Read()
	if err != nil {
		return err
	}
	if !s.stateDir.Intact(have) {
		have.At = time.Time{} // so that any backup replaces it
	}
	of := catalog.Cluster{Name: s.Primary.Cluster, KubeSystemUID: have.KubeSystemUID}
	all, err := fetch.BackupsOf(ctx, v, of)
	all = slices.DeleteFunc(all, func(c backup.Candidate) bool {
		return c.Proven == nil || c.Failed || len(c.Here) == 0 || c.Entry().Manifest.OfOtherCluster()
	})
	if len(all) == 0 {
		return cmp.Or(err, i18n.Errorf("no proven backup of %s is reachable: run `salvor backup --prove`", of.Name))
	}
	newest := slices.MaxFunc(all, func(a, b backup.Candidate) int { return a.Created.Compare(b.Created) })
	if signer := newest.UntrustedSigner(); signer != "" {
		return i18n.WithHint(plan.UntrustedWarning(signer).Err(), "if that key is yours, add it to vault.trusted in %s", s.Own.Standby.Of)
	}
	dir, done, err := durable.MakeTempDir(string(s.stateDir), "salvor-next-")
	if err != nil {
		return err
	}
	defer done()
	if newest.Created.After(have.At) {
		path := filepath.Join(dir, "backup.db")
		if _, err = v.Fetch(ctx, newest, path); err == nil {
			err = s.installCopy(ctx, v, newest, path, State{At: newest.Created, Revision: newest.Revision, Bytes: newest.Bytes, SHA256: newest.SHA256})
		}
	}
	if err != nil || v.Config.Log.Every == 0 {
		return err
	}
	img, cleanUp, err := fetch.Replay(ctx, s.w.Progress, v, newest.Cluster, pitr.RecoveryPoint{}, dir, nil)
	if err != nil {
		return err
	}
	defer cleanUp()
	return s.installCopy(ctx, v, img.Base, img.Image, State{At: img.At, Revision: img.Revision, Bytes: img.Bytes, SHA256: img.SHA256})
}

// installCopy makes the snapshot at path, built from backup c, the standby's copy.
func (s *Standby) installCopy(ctx context.Context, v *backup.Vault, c backup.Candidate, path string, next State) error {
	b, err := v.Bundle(ctx, c)
	if err != nil {
		return err
	}
	command, err := backup.APIServer(b)
	if err != nil {
		return err
	}
	next.Backup, next.KubeSystemUID, next.Settings = c.ID, c.Cluster.KubeSystemUID, Settings(command)
	next.ClusterID = c.Cluster.ID
	return s.stateDir.Install(path, next)
}

// Status reports whether a standby is ready to take over.
type Status struct {
	State
	// Behind is the age of the copy in seconds. Stale is true if that exceeds the primary's
	// objectives.rpo (one day by default) plus standby.every.
	Behind float64 `json:"behindSeconds"`
	Stale  bool    `json:"stale"`
	// Serves is true if the standby has taken over.
	Serves bool `json:"serves"`
	// Obstacles are the problems that prevent a takeover.
	Obstacles []i18n.Text `json:"obstacles,omitempty"`

	// identified is true if the standby reported which cluster's data it holds.
	identified bool
}

// Status checks the copy and the standby's hosts.
func (s *Standby) Status(ctx context.Context) (out Status, err error) {
	if out.State, err = s.stateDir.Read(); err != nil {
		return out, err
	}
	if !s.stateDir.Intact(out.State) {
		out.Obstacles = []i18n.Text{noCopyText()}
		return out, nil
	}
	fleet, err := s.w.Fleet(s.Own)
	if err != nil {
		return out, err
	}
	defer fleet.Close()
	age := time.Since(out.At).Round(time.Second)
	out.Behind, out.Stale = age.Seconds(), age > s.Primary.Objectives.RPO.Or(24*time.Hour)+s.refreshInterval()
	identity, err := backup.Identity(ctx, fleet)
	if err != nil || identity.KubeSystemUID == "" {
		return out, i18n.WithHint(errors.Join(i18n.Errorf("cannot determine which cluster's data the standby holds"), err), "run `salvor diagnose`; `salvor case list` shows whether a takeover was interrupted")
	}
	out.identified = true
	out.Serves = identity.KubeSystemUID == out.KubeSystemUID
	if out.Serves {
		if _, err := fleet.API(ctx); err != nil {
			return out, i18n.WithHint(err, "the standby has the primary's data; if the takeover was interrupted, run `salvor case resume %s`", out.Case)
		}
		return out, nil
	}
	seen := workflow.Observe(ctx, fleet, s.w.ObserveTimeout(), observe.HashNone)
	out.Obstacles = append(power.StartBlockers(seen.Diagnosis), out.SpaceProblems(seen.Facts)...)
	address := s.Primary.Kubernetes.LoadBalancer
	for _, n := range s.Primary.APIServers() {
		address = cmp.Or(address, n.API)
	}
	for _, n := range s.Own.APIServers() {
		h, _ := fleet.Host(n.Host) // the host comes from the configuration
		files, err := h.Bundle(ctx, s.Own)
		if err != nil {
			return out, err
		}
		out.Obstacles = append(out.Obstacles, out.Mismatches(n.Host, files.Command(n.APIServer), address)...)
	}
	return out, nil
}

// Text describes how far the copy is behind the primary.
func (s Status) Text() i18n.Text {
	return i18n.New("standby.behind",
		"The standby's copy is %s behind: revision %d, from backup %s.", time.Duration(s.Behind)*time.Second, s.Revision, s.Backup)
}

func (s *Standby) refreshInterval() time.Duration { return s.Own.Standby.Every.Or(5 * time.Minute) }

// Follow refreshes the copy periodically until a takeover. After that, it disables each of the
// primary's hosts as soon as it comes back.
func (s *Standby) Follow(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, h := range s.Primary.ControlPlanes().Hosts {
		wg.Go(func() { s.guard(ctx, h) })
	}
	alerted := false
	for range wait.Every(ctx, s.refreshInterval()) {
		if state, err := s.stateDir.Read(); err == nil && !state.Fenced.IsZero() {
			continue
		}
		refreshErr := s.Refresh(ctx)
		now, err := s.Status(ctx)
		err = errors.Join(refreshErr, err)
		if len(now.Obstacles) > 0 || now.Stale {
			err = errors.Join(err, append(now.Obstacles, now.Text())[0].Err()) // the first obstacle, or else the copy's age
		}
		switch {
		case ctx.Err() != nil:
		case err != nil:
			alerted = alerted || s.alerts.Send(ctx, notify.Event{Event: "standby"}, i18n.New("standby.unready", "The standby is not ready: %s", err))
		case alerted:
			alerted = !s.alerts.Send(ctx, notify.Event{Event: "standby-recovery"}, now.Text())
		default:
			s.w.Progress.Log.Info("%s", now.Text())
		}
	}
}

// ServingText says that the standby has taken over.
func ServingText() i18n.Text {
	return i18n.New("standby.serves", "The standby is already serving the primary's data.")
}

func noCopyText() i18n.Text {
	return i18n.New("standby.no-copy", "This host has no copy. Run `salvor cluster standby follow` to maintain one.")
}
