package walship

import (
	"context"
	"encoding/json"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// Statuses returns the status of each target. For an agent without the lease, it is as of the last
// listing.
func (s *Shipper) Statuses() (all []raftlog.Status) {
	v := s.currentView()
	stopped := s.stopped(v)
	for _, l := range s.lanes {
		p := l.progress(v.Timeline)
		at := time.Now()
		if !v.ships() && time.Since(p.listedAt) < 2*s.Round {
			at = p.listedAt
		}
		status := raftlog.Status{Target: l.target.Name(), Timeline: v.Timeline, Last: p.last, Gap: p.gap}
		lacksBase := v.ships() && (p.gap != nil || p.baseMissing) && p.first > p.baseIndex
		status.Evaluate(s.marks.waitingTime(p.last, at), s.Every, lacksBase)
		if blocksReplay := p.baseIndex > 0 && p.unreadable.Last >= p.baseIndex; blocksReplay && v.ships() && status.State == raftlog.UpToDate {
			status.State = raftlog.Unreadable
			status.SetWhy(p.unreadable.Text())
		}
		if fault, known := v.faults[status.Target]; known && !v.ships() && status.State == raftlog.UpToDate {
			status.State = fault
		}
		if p.err != nil {
			status.SetWhy(i18n.ErrorText(p.err))
		}
		if stopped {
			status.State = raftlog.Stopped
			status.SetWhy(i18n.Textf("member %s is not responding", s.Member.Name))
		}
		all = append(all, status)
	}
	return all
}

// stopped reports whether the member is down and no other agent ships in its place.
func (s *Shipper) stopped(v view) bool {
	if !v.silentFor(takeoverGrace) {
		return false
	}
	listedSince := v.Timeline == "" // without a timeline there is nothing to check
	for _, l := range s.lanes {
		p := l.progress(v.Timeline)
		if p.othersShippedAt.After(v.answeredAt) && time.Since(p.othersShippedAt) < s.Round+takeoverGrace {
			return false
		}
		listedSince = listedSince || p.listedAt.Sub(v.answeredAt) >= takeoverGrace
	}
	return listedSince || v.silentFor(takeoverGrace+s.Round) // every target may hang
}

// alertStateKey is the etcd key that holds the last alert for each target, for the agent that takes
// over.
const alertStateKey = "/salvor/log/told"

// alertState is the last alert that was sent about a target.
type alertState struct {
	Trouble raftlog.State `json:"trouble,omitempty"`
	Gap     uint64        `json:"gap,omitempty"` // the last entry of the gap
}

// sendAlerts sends one notification for each change of a target's state, and for each gap. Only the
// lease holder raises alerts.
func (s *Shipper) sendAlerts(ctx context.Context) {
	var trouble errorLog
	var leaseStart time.Time
	sent := map[string]alertState{}
	// unshared are the targets with an alert that could not be recorded in etcd. No other agent knows
	// of it, so this agent has to resolve it, with or without the lease.
	unshared := map[string]bool{}
	for s.Notify != nil && wait.Sleep(ctx, time.Second) == nil {
		v := s.currentView()
		if v.ships() && time.Since(v.shippingSince) < s.Round/6 { // let it catch up first
			continue
		}
		if v.ships() && v.shippingSince != leaseStart {
			leaseStart = v.shippingSince
			for target, shared := range s.readAlertState(ctx) {
				if !unshared[target] {
					sent[target] = shared
				}
			}
		}
		for _, status := range s.Statuses() {
			next := alertState{Gap: sent[status.Target].Gap}
			if v.ships() {
				next = nextAlertState(&status, sent[status.Target])
			} else if !unshared[status.Target] || status.State != raftlog.UpToDate {
				continue
			} else if s.readAlertState(ctx)[status.Target].Trouble != "" { // the new agent has its own alert to resolve
				delete(unshared, status.Target)
				continue
			}
			if next == sent[status.Target] {
				continue
			}
			err := s.Notify(ctx, status)
			trouble.note(s, i18n.Textf("calling the webhook"), err)
			if err != nil {
				_ = wait.Sleep(ctx, s.Round/6)
				break
			}
			sent[status.Target] = next
			recorded := v.ships() && s.writeAlertState(ctx, sent)
			unshared[status.Target] = next.Trouble != "" && !recorded
		}
	}
}

// readAlertState returns the shared alert state, or nil if etcd does not respond.
func (s *Shipper) readAlertState(ctx context.Context) (sent map[string]alertState) {
	s.withClient(ctx, func(ctx context.Context, c *etcd.Client) {
		if text, found, _ := c.Read(ctx, alertStateKey); found {
			_ = json.Unmarshal([]byte(text), &sent)
		}
	})
	return sent
}

func (s *Shipper) writeAlertState(ctx context.Context, sent map[string]alertState) (ok bool) {
	s.withClient(ctx, func(ctx context.Context, c *etcd.Client) {
		text, _ := json.Marshal(sent)
		ok = c.Put(ctx, alertStateKey, string(text)) == nil
	})
	return ok
}

// nextAlertState returns the alert state for a status. A new gap is reported even if a backup already
// covers it, in which case s is changed to show the gap.
func nextAlertState(s *raftlog.Status, before alertState) alertState {
	now := alertState{Gap: before.Gap}
	if s.Gap != nil && s.Gap.To != before.Gap {
		s.State, now.Gap = raftlog.Gapped, s.Gap.To
	}
	if s.State != raftlog.UpToDate {
		now.Trouble = s.State
	}
	return now
}

// withClient calls do with a client for the member, if it is reachable. A failure only means that an
// alert may be sent twice.
func (s *Shipper) withClient(ctx context.Context, do func(context.Context, *etcd.Client)) {
	ctx, cancel := context.WithTimeout(ctx, 2*requestTimeout)
	defer cancel()
	if c, err := etcd.DialMember(ctx, s.Member, s.Client); err == nil {
		defer c.Close()
		do(ctx, c)
	}
}
