package walship

import (
	"context"
	"math"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// baseNeeded returns the entry that a backup must include for a replay to reach the newest entry.
func (p progress) baseNeeded() uint64 {
	if p.unreadable.Last > 0 {
		return max(p.first, p.unreadable.Last+1)
	}
	return p.first
}

// maintainBase makes sure that a backup exists to replay the log on. It checks whenever the log
// starts again, and once a round, because backups can be deleted at any time.
func (s *Shipper) maintainBase(ctx context.Context) {
	var trouble errorLog
	var checked time.Time
	for delay := time.Second; wait.Sleep(ctx, delay) == nil; {
		v := s.currentView()
		need, have := uint64(0), uint64(math.MaxUint64)
		for _, l := range s.lanes {
			p := l.progress(v.Timeline)
			need, have = max(need, p.baseNeeded()), min(have, p.baseIndex)
		}
		satisfied := need <= have && time.Since(checked) < s.Round
		if !v.ships() || need == 0 || satisfied {
			delay = time.Second
			continue
		}
		checked = time.Now()
		err := s.ensureBase(ctx, v.Timeline, need)
		if err != nil && delay > s.Round { // it has failed repeatedly
			for _, l := range s.lanes {
				l.update(v.Timeline, func(p *progress) { p.baseMissing = p.baseNeeded() > p.baseIndex })
			}
		}
		delay = min(2*delay, 30*s.Round)
		if err == nil {
			delay = time.Second
		}
		trouble.note(s, i18n.Textf("taking a base backup"), err)
	}
}

// ensureBase takes a backup, unless one already includes the entry need.
func (s *Shipper) ensureBase(ctx context.Context, t raftlog.Timeline, need uint64) error {
	var lookErr error
	lacking := func() bool { // also records in the lanes what it finds
		var index uint64
		if index, lookErr = s.FindBase(ctx, t, need); lookErr != nil {
			return false // no target would accept a backup either
		}
		for _, l := range s.lanes {
			l.update(t, func(p *progress) {
				vanished := index < p.baseIndex
				p.baseIndex, p.baseMissing = index, p.baseNeeded() > index && (p.baseMissing || vanished)
			})
		}
		return index < need
	}
	if !lacking() {
		return lookErr
	}
	if err := s.Backup(ctx, lacking); err != nil {
		return err
	}
	if lacking() {
		return i18n.Errorf("no backup has entry %d of timeline %s", need, t)
	}
	return lookErr
}
