package walship

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// Standings says how each target stands. An agent without the turn knows that as of
// its last list.
func (s *Shipper) Standings() (all []raftlog.Standing) {
	v := s.look()
	stopped := s.stopped(v)
	for _, l := range s.lanes {
		p := l.progress(v.Timeline)
		at := time.Now()
		if !v.ships() && time.Since(p.listed) < 2*s.Round {
			at = p.listed
		}
		one := raftlog.Standing{Target: l.target.Name(), Timeline: v.Timeline, Last: p.last, Gap: p.gap}
		one.Judge(s.marks.waiting(p.last, at), s.Every, v.ships() && (p.gap != nil || p.baseless) && p.first > p.based)
		if inTheWay := p.based > 0 && p.unreadable.Last >= p.based; inTheWay && v.ships() && one.State == raftlog.UpToDate {
			one.State, one.Why = raftlog.Unreadable, p.unreadable.String()
		}
		if p.err != nil {
			one.Why = p.err.Error()
		}
		if stopped {
			one.State, one.Why = raftlog.Stopped, fmt.Sprintf("member %s does not answer", s.Member.Name)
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
	looked := v.Timeline == "" // then there is nothing to look for
	for _, l := range s.lanes {
		p := l.progress(v.Timeline)
		if p.othersAt.After(v.answered) && time.Since(p.othersAt) < s.Round+takeoverGrace {
			return false
		}
		looked = looked || p.listed.Sub(v.answered) >= takeoverGrace
	}
	return looked || v.silent(takeoverGrace+s.Round) // every target may hang
}

// toldKey holds what was last told of each target, for the agent that takes over.
const toldKey = "/salvor/log/told"

// told is what somebody was told of a target.
type told struct {
	Trouble raftlog.State `json:"trouble,omitempty"`
	Gap     uint64        `json:"gap,omitempty"` // its last entry
}

// tell notifies of every change of a target's state, and of every gap, once. The agent
// with the turn does it.
func (s *Shipper) tell(ctx context.Context) {
	var trouble complaint
	var turn time.Time
	said := map[string]told{}
	// private are the targets with an alert that could not be recorded in etcd. No other
	// agent knows of it, so this one has to resolve it, with or without the turn.
	private := map[string]bool{}
	for s.Notify != nil && pause(ctx, time.Second) {
		v := s.look()
		if v.ships() && time.Since(v.shipping) < s.Round/6 { // it catches up first
			continue
		}
		if v.ships() && v.shipping != turn {
			turn = v.shipping
			for target, shared := range s.readTold(ctx) {
				if !private[target] {
					said[target] = shared
				}
			}
		}
		for _, one := range s.Standings() {
			now := told{Gap: said[one.Target].Gap}
			if v.ships() {
				now = news(&one, said[one.Target])
			} else if !private[one.Target] || one.State != raftlog.UpToDate {
				continue
			} else if s.readTold(ctx)[one.Target].Trouble != "" { // the new agent has its own alert to resolve
				delete(private, one.Target)
				continue
			}
			if now == said[one.Target] {
				continue
			}
			err := s.Notify(ctx, one)
			if trouble.note(s, "telling the webhook", err); err != nil {
				pause(ctx, s.Round/6)
				break
			}
			said[one.Target] = now
			recorded := v.ships() && s.writeTold(ctx, said)
			private[one.Target] = now.Trouble != "" && !recorded
		}
	}
}

// readTold returns what the agents have told, or nothing if etcd does not answer.
func (s *Shipper) readTold(ctx context.Context) (said map[string]told) {
	s.ask(ctx, func(ctx context.Context, c *etcd.Client) {
		if text, found, _ := c.Read(ctx, toldKey); found {
			_ = json.Unmarshal([]byte(text), &said)
		}
	})
	return said
}

func (s *Shipper) writeTold(ctx context.Context, said map[string]told) (ok bool) {
	s.ask(ctx, func(ctx context.Context, c *etcd.Client) {
		text, _ := json.Marshal(said)
		ok = c.Put(ctx, toldKey, string(text)) == nil
	})
	return ok
}

// news is what there is to tell of a standing. A gap is told also where a backup has
// answered it already.
func news(s *raftlog.Standing, before told) told {
	now := told{Gap: before.Gap}
	if s.Gap != nil && s.Gap.To != before.Gap {
		s.State, now.Gap = raftlog.Gapped, s.Gap.To
	}
	if s.State != raftlog.UpToDate {
		now.Trouble = s.State
	}
	return now
}

// ask does with the member what may fail: without etcd something is told twice.
func (s *Shipper) ask(ctx context.Context, do func(context.Context, *etcd.Client)) {
	ctx, cancel := context.WithTimeout(ctx, 2*askLimit)
	defer cancel()
	if c, err := etcd.Dial(ctx, s.Member.ClientURLs, s.Client); err == nil {
		defer c.Close()
		do(ctx, c)
	}
}
