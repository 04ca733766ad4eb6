package ship

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// Standings says how each target stands. An agent without the turn knows that as of
// its last list.
func (s *Shipper) Standings() (all []raftlog.Standing) {
	v := s.look()
	baseless := slices.ContainsFunc(s.lanes, func(l *lane) bool { return l.progress(v.Timeline).baseless })
	for _, l := range s.lanes {
		p := l.progress(v.Timeline)
		at := time.Now()
		if !v.ships() && time.Since(p.listed) < 2*s.Round {
			at = p.listed
		}
		one := raftlog.Standing{Target: l.target.Name(), Timeline: v.Timeline, Last: p.last, Gap: p.gap}
		one.Judge(s.marks.waiting(p.last, at), s.Every, v.ships() && (p.gap != nil || baseless) && p.first > p.based)
		if p.err != nil {
			one.Why = p.err.Error()
		}
		if v.applied.Index == 0 && time.Since(v.answered) > raftlog.Slack {
			one.State, one.Why = raftlog.Stopped, fmt.Sprintf("member %s does not answer", s.Member.Name)
		}
		all = append(all, one)
	}
	return all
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
	for s.Notify != nil && pause(ctx, time.Second) {
		v := s.look()
		if !v.ships() || time.Since(v.shipping) < s.Round/6 { // it catches up first
			continue
		}
		if v.shipping != turn {
			turn = v.shipping
			s.ask(ctx, func(ctx context.Context, c *etcd.Client) {
				if text, found, _ := c.Read(ctx, toldKey); found {
					_ = json.Unmarshal([]byte(text), &said)
				}
			})
		}
		for _, one := range s.Standings() {
			now := news(&one, said[one.Target])
			if now == said[one.Target] {
				continue
			}
			err := s.Notify(ctx, one)
			if trouble.note(s, "telling the webhook", err); err != nil {
				pause(ctx, s.Round/6)
				break
			}
			said[one.Target] = now
			s.ask(ctx, func(ctx context.Context, c *etcd.Client) {
				text, _ := json.Marshal(said)
				_ = c.Put(ctx, toldKey, string(text))
			})
		}
	}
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
