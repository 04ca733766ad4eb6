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
		if !v.ships() && time.Since(p.listed) < 2*s.Round {
			at = p.listed
		}
		one := raftlog.Status{Target: l.target.Name(), Timeline: v.Timeline, Last: p.last, Gap: p.gap}
		one.Evaluate(s.marks.waiting(p.last, at), s.Every, v.ships() && (p.gap != nil || p.baseless) && p.first > p.based)
		if inTheWay := p.based > 0 && p.unreadable.Last >= p.based; inTheWay && v.ships() && one.State == raftlog.UpToDate {
			one.State = raftlog.Unreadable
			one.SetWhy(p.unreadable.Text())
		}
		if p.err != nil {
			one.SetWhy(i18n.ErrorText(p.err))
		}
		if stopped {
			one.State = raftlog.Stopped
			one.SetWhy(i18n.Textf("member %s is not responding", s.Member.Name))
		}
		all = append(all, one)
	}
	return all
}

// stopped reports whether the member is down and no other agent ships in its place.
func (s *Shipper) stopped(v view) bool {
	if !v.silent(takeoverGrace) {
		return false
	}
	looked := v.Timeline == "" // without a timeline there is nothing to check
	for _, l := range s.lanes {
		p := l.progress(v.Timeline)
		if p.othersAt.After(v.answered) && time.Since(p.othersAt) < s.Round+takeoverGrace {
			return false
		}
		looked = looked || p.listed.Sub(v.answered) >= takeoverGrace
	}
	return looked || v.silent(takeoverGrace+s.Round) // every target may hang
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
	var turn time.Time
	sent := map[string]alertState{}
	// private are the targets with an alert that could not be recorded in etcd. No other
	// agent knows of it, so this one has to resolve it, with or without the lease.
	private := map[string]bool{}
	for s.Notify != nil && wait.Sleep(ctx, time.Second) == nil {
		v := s.currentView()
		if v.ships() && time.Since(v.shipping) < s.Round/6 { // let it catch up first
			continue
		}
		if v.ships() && v.shipping != turn {
			turn = v.shipping
			for target, shared := range s.readAlertState(ctx) {
				if !private[target] {
					sent[target] = shared
				}
			}
		}
		for _, one := range s.Statuses() {
			now := alertState{Gap: sent[one.Target].Gap}
			if v.ships() {
				now = nextAlertState(&one, sent[one.Target])
			} else if !private[one.Target] || one.State != raftlog.UpToDate {
				continue
			} else if s.readAlertState(ctx)[one.Target].Trouble != "" { // the new agent has its own alert to resolve
				delete(private, one.Target)
				continue
			}
			if now == sent[one.Target] {
				continue
			}
			err := s.Notify(ctx, one)
			if trouble.note(s, i18n.Textf("calling the webhook"), err); err != nil {
				_ = wait.Sleep(ctx, s.Round/6)
				break
			}
			sent[one.Target] = now
			recorded := v.ships() && s.writeAlertState(ctx, sent)
			private[one.Target] = now.Trouble != "" && !recorded
		}
	}
}

// readAlertState returns the shared alert state, or nil if etcd does not respond.
func (s *Shipper) readAlertState(ctx context.Context) (said map[string]alertState) {
	s.withClient(ctx, func(ctx context.Context, c *etcd.Client) {
		if text, found, _ := c.Read(ctx, alertStateKey); found {
			_ = json.Unmarshal([]byte(text), &said)
		}
	})
	return said
}

func (s *Shipper) writeAlertState(ctx context.Context, said map[string]alertState) (ok bool) {
	s.withClient(ctx, func(ctx context.Context, c *etcd.Client) {
		text, _ := json.Marshal(said)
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
	if c, err := etcd.Dial(ctx, s.Member.ClientURLs, s.Client); err == nil {
		defer c.Close()
		do(ctx, c)
	}
}
