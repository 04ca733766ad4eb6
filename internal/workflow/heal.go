package workflow

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/agent"
	"github.com/salvor-project/salvor/internal/certs"
	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/diagnose"
	"github.com/salvor-project/salvor/internal/heal"
	"github.com/salvor-project/salvor/internal/observe"
	"github.com/salvor-project/salvor/internal/outage"
	"github.com/salvor-project/salvor/internal/remote"
	"github.com/salvor-project/salvor/internal/say"
)

// healer looks after the control plane from one of its machines.
type healer struct {
	*Workflow
	// whole is salvor.yaml, cfg its control planes.
	whole, cfg cluster.Config
	me         string
	folder     heal.Folder
	state      heal.State
	streak     heal.Streak
	// looked is when it last made a whole diagnosis.
	looked time.Time
	// told are the reasons for which a person was called since all was well.
	told map[string]bool
}

// Heal does so until ctx ends.
func (w *Workflow) Heal(ctx context.Context, whole cluster.Config, me cluster.Host) error {
	cfg := whole.ControlPlanes()
	h := &healer{Workflow: w, whole: whole, cfg: cfg, me: me.Name, folder: heal.FolderOf(me), told: map[string]bool{}}
	only, err := agent.OpenFolder(filepath.Join(string(h.folder), "lock"))
	if err != nil {
		return err
	}
	defer only.Close()
	status, err := h.folder.Status()
	if err != nil {
		return err
	}
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	h.state, w.NoCanary = status.State, true
	w.log("healer of %s; it may: %v", h.me, cfg.Heal.May)
	for pause(ctx, h.untilTurn()) {
		if h.stillWell(ctx, fleet) {
			continue
		}
		switch _, d := h.look(ctx, fleet, observe.HashNone); {
		case ctx.Err() != nil:
		case d.Act && d.By == h.me:
			h.repair(ctx, d.Need)
		case d.Call.Key != "":
			h.call(ctx, d.Call)
		case h.state.Last.Well() && len(h.state.Ordered) > 0:
			h.welcome(ctx)
		case h.state.Last.Well() && len(h.told) > 0 && h.notify(ctx, cfg, agent.Event{Event: "heal-recovery"}, say.New("heal.over")):
			clear(h.told)
		}
	}
	return nil
}

// untilTurn spreads the healers over their interval: looks at the same moment would load a
// cluster in trouble, and be one opinion.
func (h *healer) untilTurn() time.Duration {
	every, all := h.cfg.Heal.Every.Or(time.Minute), h.cfg.Machines()
	offset := every / time.Duration(len(h.cfg.Hosts)) * time.Duration(slices.Index(all, h.me))
	return every - (time.Duration(time.Now().UnixNano())+offset)%every
}

func (h *healer) call(ctx context.Context, why say.Text) {
	if !h.told[why.Key] {
		h.told[why.Key] = h.notify(ctx, h.cfg, agent.Event{Event: "heal", Severity: string(diagnose.Critical)}, say.New("heal.call", why.In(h.Lang)))
	}
}

func (h *healer) look(ctx context.Context, fleet *remote.Fleet, hashes observe.Hashes) (Seen, heal.Decision) {
	seen := Observe(ctx, fleet, h.budget(), hashes)
	h.looked = time.Now()
	signsOfLife(ctx, h.cfg, seen.Facts.Hosts)
	s, all := heal.See(seen.Facts, seen.Diagnosis, expiring(ctx, fleet)), fleet.Healers(ctx)
	h.state.Recall(all)
	s.Confer(h.cfg.Heal, h.me, all)
	h.remember(seen, &s)
	var repairs []heal.Decision
	for _, other := range all {
		repairs = append(repairs, other.Value.Repairs...)
	}
	if s.Awaits(all) {
		h.streak = heal.Streak{}
	}
	if err := errors.Join(h.folder.Keep(h.state), h.folder.Note(s)); err != nil {
		s.Doubt = say.New("heal.failed", err)
	}
	return seen, h.streak.Decide(h.cfg.Heal, s, repairs)
}

// remember also doubts where this machine's volume is not where it was: fstab need not know it.
func (h *healer) remember(seen Seen, s *heal.Sight) {
	for _, m := range seen.Diagnosis.Members {
		f, _ := seen.Facts.Member(m.Name)
		switch serves := m.State == diagnose.StateServing; {
		case serves && m.Host == h.me:
			h.state.Mount = cmp.Or(f.Mount.Value.MountPoint, h.state.Mount)
		case m.Host == h.me && h.state.Mount != "" && h.state.Mount != f.Mount.Value.MountPoint:
			s.Doubt = say.New("heal.mount", h.me, h.state.Mount)
		}
	}
	h.state.Last = *s
}

// expiring is the first machine with certificates that are due.
func expiring(ctx context.Context, fleet *remote.Fleet) string {
	if due := certs.Decide(fleet.Certificates(ctx, DefaultBudget), RenewWithin).Tasks; len(due) > 0 {
		return due[0].Host
	}
	return ""
}

// stillWell spares a cluster that serves all but one diagnosis an hour.
func (h *healer) stillWell(ctx context.Context, fleet *remote.Fleet) bool {
	if !h.state.Last.Well() || len(h.told)+len(h.state.Ordered) > 0 || time.Since(h.looked) > time.Hour {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, h.budget())
	defer cancel()
	leaders := map[cluster.ID]bool{}
	for _, m := range h.cfg.Members {
		at, _ := fleet.Host(m.Host) // it is the configuration's
		live, _ := at.Live(ctx, h.cfg, m.Name)
		if leaders[live.Value.Leader] = true; !live.Value.Linearizable.Value || len(live.Value.Alarms.Value) > 0 || len(leaders) > 1 {
			return false
		}
	}
	h.state.Recall(fleet.Healers(ctx))
	h.state.Last.At = time.Now()
	return expiring(ctx, fleet) == "" && h.folder.Keep(h.state) == nil && h.folder.Note(h.state.Last) == nil
}

// signsOfLife notes any of machines that were not reached, a refused connection too: only their sshd may be down.
func signsOfLife(ctx context.Context, cfg cluster.Config, hosts []cluster.HostFacts) {
	for i, f := range hosts {
		if h, _ := cfg.Host(f.Name); !f.Reached.OK {
			hosts[i].Heard = slices.Sorted(maps.Keys(outage.Listen(ctx, portsOf(cfg, h))))
		}
	}
}
