package workflow

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// agentWork is what an agent does: a backup, its proof, and the vault's care.
type agentWork struct {
	*Workflow
	cfg cluster.Config

	mu   sync.Mutex
	text string // the vault's metrics, as of the last look
	// replaced is true from the alert about a replaced cluster until its end is sent.
	replaced atomic.Bool
}

// proves tells whether backups are proven here: proofs are wanted, and the
// private key is at hand.
func (w *agentWork) proves() bool {
	v := w.cfg.Vault
	return !w.cfg.Backup.Unproven && (v.Identity != "" || v.PassphraseFile != "" || v.Plain)
}

// Newest gives when the newest backup of this cluster was made that is proven,
// where this agent can prove.
func (w *agentWork) Newest(ctx context.Context) (time.Time, error) {
	v, err := OpenVault(w.cfg, backup.Options{})
	if err != nil {
		return time.Time{}, err
	}
	defer v.Close()
	return v.Newest(ctx, w.identity(ctx), time.Now(), w.proves())
}

// identity reads which cluster it is, as far as the data tells.
func (w *agentWork) identity(ctx context.Context) catalog.Cluster {
	of, err := w.Workflow.identity(ctx, w.cfg)
	if err != nil {
		w.log("which cluster this is, is not all known: %v", err)
	}
	return of
}

// Backup makes a backup, proves it, completes copies and prunes. One that was
// made since due and that no proof has tried, as after a kill, is proven in its
// place.
func (w *agentWork) Backup(ctx context.Context, due time.Time, fence func(context.Context) (time.Time, error)) (agent.Made, error) {
	v, err := OpenVault(w.cfg, backup.Options{Seal: true, Write: true, Believe: 24 * time.Hour})
	if err != nil {
		return agent.Made{}, err
	}
	defer v.Close()
	if !due.IsZero() && w.proves() {
		e, ok, err := v.Untried(ctx, w.identity(ctx), due, time.Now())
		if err != nil {
			return agent.Made{}, err
		}
		if ok {
			w.log("backup %s was made and never proven: it is proven now", e.Manifest.ID)
			err = w.prove(ctx, v, e.Manifest.ID)
			w.care(ctx, v)
			return w.made(ctx, v, e.Manifest.ID, nil), err
		}
	}
	done, err := w.BackUp(ctx, v, w.cfg, fence)
	if errors.Is(err, target.ErrFull) {
		w.care(ctx, v) // what may go makes room for the next try
	}
	if err != nil {
		return agent.Made{}, err
	}
	id := done.Manifest.ID
	for name, err := range done.Failed {
		w.log("backup %s has no copy on target %s yet: %v", id, name, err)
	}
	for _, n := range done.Manifest.Missing {
		w.log("backup %s: %s", id, backup.NoteText(n))
	}
	w.alertIfReplaced(ctx, done.Manifest)
	err = w.prove(ctx, v, id)
	w.care(ctx, v)
	return w.made(ctx, v, id, done.Failed), err
}

// made tells which targets lack a backup after the vault's care, with the reason
// why they did not take it.
func (w *agentWork) made(ctx context.Context, v *backup.Vault, id string, failed map[string]error) agent.Made {
	newest, lacking, err := v.Lacking(ctx, w.identity(ctx), time.Now())
	if err != nil || newest != id { // what failed is all that is known
		lacking = map[string]string{}
		for _, t := range v.Targets {
			if failed[t.Name()] != nil && !t.Properties().Absent {
				lacking[t.Name()] = ""
			}
		}
	}
	for name, why := range failed {
		if _, is := lacking[name]; is {
			lacking[name] = why.Error()
		}
	}
	return agent.Made{Backup: id, Lacking: lacking}
}

// Lacking gives the targets that have no copy of the newest backup of this
// cluster.
func (w *agentWork) Lacking(ctx context.Context) (agent.Made, error) {
	v, err := OpenVault(w.cfg, backup.Options{})
	if err != nil {
		return agent.Made{}, err
	}
	defer v.Close()
	id, lacking, err := v.Lacking(ctx, w.identity(ctx), time.Now())
	return agent.Made{Backup: id, Lacking: lacking}, err
}

// prove proves what was made, where the private key is at hand.
func (w *agentWork) prove(ctx context.Context, v *backup.Vault, id string) error {
	if !w.proves() {
		if !w.cfg.Backup.Unproven {
			w.log("backup %s is not proven: the private key is not kept here; run `salvor vault prove` where it is", id)
		}
		return nil
	}
	cat, err := v.List(ctx)
	if err != nil {
		return err
	}
	e, ok := cat.Find(id)
	if !ok {
		return i18n.Errorf("backup %s was made and is not in the vault: a target has forgotten it", id)
	}
	proof, err := v.Prove(ctx, e, backup.Proving{Scratch: Scratch(w.cfg), Who: "agent on " + w.By, Say: w.log})
	if errors.Is(err, backup.ErrProof) {
		var why []string
		for _, n := range proof.Notes {
			why = append(why, backup.NoteText(n).String())
		}
		err = i18n.Errorf("%w: %s", err, strings.Join(why, " "))
	}
	return err
}

// care completes copies, prunes and cleans up; what fails is tried again next
// time, and shows in the vault's status.
func (w *agentWork) care(ctx context.Context, v *backup.Vault) {
	copied, err := v.CompleteKept(ctx, time.Now())
	for _, c := range copied {
		err = errors.Join(err, c.Err)
	}
	if err != nil {
		w.log("copies are not complete: %v", err)
	}
	if err := v.LockKept(ctx, time.Now()); err != nil {
		w.log("locks are not set: %v", err)
	}
	if _, dropped, err := v.Prune(ctx, v.Policy, false); err != nil {
		w.log("%v", err)
	} else {
		for _, d := range dropped {
			w.log("dropped %s from %s%s", d.Backup, d.Target, because(d.Err))
		}
	}
	if _, err := v.PruneLog(ctx, w.cfg.Cluster, time.Now(), false); err != nil {
		w.log("old segments of the log stay: %v", err)
	}
	if _, err := v.Collect(ctx); err != nil {
		w.log("clean up: %v", err)
	}
	w.judge(ctx, v)
}

// judge renews the vault's metrics.
func (w *agentWork) judge(ctx context.Context, v *backup.Vault) {
	s, err := v.Status(ctx, time.Now())
	if err != nil {
		w.log("%v", err)
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.text = s.Metrics()
}

func because(err error) string {
	if err == nil {
		return ""
	}
	return ": " + err.Error()
}

func (w *agentWork) metrics() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text
}
