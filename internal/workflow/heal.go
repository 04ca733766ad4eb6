package workflow

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/engine/heal"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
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
	// refused are the changes of the pool that are still owed, by machine.
	refused map[string]refusal
	// told are the reasons for which a person was called since all was well.
	told map[string]bool
}

// Heal does so until ctx ends.
func (w *Workflow) Heal(ctx context.Context, whole cluster.Config, me cluster.Host) error {
	cfg := whole.ControlPlanes()
	h := &healer{Workflow: w, whole: whole, cfg: cfg, me: me.Name, folder: heal.FolderOf(me), told: map[string]bool{}, refused: map[string]refusal{}}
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
			h.followPool(ctx)
			continue
		}
		switch _, d := h.look(ctx, fleet, observe.HashNone); {
		case ctx.Err() != nil:
		case d.Act && d.By == h.me:
			h.repair(ctx, d.Need)
		case d.Call.Key != "":
			h.call(ctx, d.Call)
		case h.state.Last.Well() && len(h.told) > 0 && h.notify(ctx, cfg, critical("heal-recovery", ""), i18n.New("heal.over")):
			clear(h.told)
		}
		h.followPool(ctx)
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

func (h *healer) call(ctx context.Context, why i18n.Text) {
	if !h.told[why.Key] {
		h.told[why.Key] = h.notify(ctx, h.cfg, critical("heal", ""), i18n.New("heal.call", why.In(h.Lang)))
	}
}

func (h *healer) look(ctx context.Context, fleet *rpc.Fleet, hashes observe.Hashes) (Seen, heal.Decision) {
	seen := Observe(ctx, fleet, h.budget(), hashes)
	h.looked = time.Now()
	signsOfLife(ctx, h.cfg, seen.Facts.Hosts)
	s, all := heal.See(seen.Facts, seen.Diagnosis, expiring(ctx, fleet)), fleet.Healers(ctx)
	h.state.Recall(all)
	s.Confer(h.cfg.Heal, h.me, all)
	back := h.state.Remember(seen.Facts, seen.Diagnosis, h.me, &s)
	var repairs []heal.Decision
	for _, other := range all {
		repairs = append(repairs, other.Value.Repairs...)
	}
	for _, host := range back {
		if !heal.Joined(host, repairs) {
			h.notify(ctx, h.cfg, agent.Event{Event: "heal", Subject: host}, i18n.New("heal.returned", host))
		}
	}
	if s.Awaits(all) {
		h.streak = heal.Streak{}
	}
	if err := errors.Join(h.folder.Keep(h.state), h.folder.Note(s)); err != nil {
		s.Doubt = i18n.New("heal.failed", err)
	}
	return seen, h.streak.Decide(h.cfg.Heal, s, repairs)
}

// expiring is the first machine with certificates that are due.
func expiring(ctx context.Context, fleet *rpc.Fleet) string {
	if due := certs.Decide(fleet.Certificates(ctx, DefaultBudget), RenewWithin).Tasks; len(due) > 0 {
		return due[0].Host
	}
	return ""
}

// stillWell spares a cluster that serves all but one diagnosis an hour.
func (h *healer) stillWell(ctx context.Context, fleet *rpc.Fleet) bool {
	if !h.state.Last.Well() || len(h.told) > 0 || time.Since(h.looked) > time.Hour {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, h.budget())
	defer cancel()
	leaders := map[cluster.ID]bool{}
	for _, m := range h.cfg.Members {
		at, _ := fleet.Host(m.Host) // it is the configuration's
		live, _ := at.Live(ctx, h.cfg, m.Name)
		if leaders[live.Value.Leader] = true; !live.Value.Linearizable.Value || len(live.Value.Alarms.Value) > 0 || len(leaders) > 1 ||
			live.Value.Term != h.state.Last.Term { // a member may have come back as another
			return false
		}
	}
	all := fleet.Healers(ctx)
	h.state.Recall(all)
	for _, other := range all {
		if other.Value.Abandoned() {
			return false
		}
	}
	h.state.Last.At = time.Now()
	return expiring(ctx, fleet) == "" && h.folder.Keep(h.state) == nil && h.folder.Note(h.state.Last) == nil
}

// signsOfLife notes any of machines that were not reached, a refused connection too: only their sshd may be down.
func signsOfLife(ctx context.Context, cfg cluster.Config, hosts []cluster.HostFacts) {
	for i, f := range hosts {
		if h, _ := cfg.Host(f.Name); !f.Reached.OK {
			hosts[i].Heard = slices.Sorted(maps.Keys(nodehealth.Listen(ctx, portsOf(cfg, h))))
		}
	}
}
