package observe

import (
	"context"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// One answer is one moment: an election, a busy machine or a write between two
// readings look like a fault in it. What the answers accuse a living member of is
// therefore asked again after everything else was read, with a pause that is longer
// than an election; on machines without time for their etcd more often.
const (
	settlePause     = 1500 * time.Millisecond
	settleRounds    = 1
	settleWhileBusy = 6
	// settleLimit bounds one question, where the machines have time for an answer.
	settleLimit = 3 * time.Second
	// settleLeast is the time without which no other question is begun.
	settleLeast = time.Second
)

// busy is the share of the last minute, in per cent, in which tasks waited for a
// CPU, from which on an etcd may be late for that alone.
const busy = 50

// settle asks members again until what they say accuses nobody, or has done so every
// time.
func settle(ctx context.Context, cfg cluster.Config, hosts []Reached, f *cluster.Facts) {
	for round := 1; ; round++ {
		doubted, ahead := doubts(cfg, *f)
		if !doubted && (!ahead || f.AskedLast) || round > settleRounds && !(doubted && round <= settleWhileBusy && starved(*f) && !undecidable(cfg, *f)) {
			return
		}
		if doubted {
			select {
			case <-ctx.Done():
			case <-time.After(settlePause):
			}
		}
		if end, ok := ctx.Deadline(); ctx.Err() != nil || ok && time.Until(end) < settleLeast {
			return
		}
		askAgain(ctx, cfg, hosts, f)
	}
}

// askAgain asks every member whose etcd may run, all at the same time. What it said
// before counts where it has nothing better to say now.
func askAgain(ctx context.Context, cfg cluster.Config, hosts []Reached, f *cluster.Facts) {
	limit := settleLimit
	if starved(*f) {
		limit = liveBudget
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex
	each(f, func(host int, m *cluster.MemberFacts) {
		if hosts[host].Asker == nil || !mayRun(*m) {
			return
		}
		wg.Go(func() {
			later, err := hosts[host].Asker.Live(ctx, cfg, m.Name)
			if err != nil || !better(later, m.Live) {
				return
			}
			m.Live = later
			mu.Lock()
			defer mu.Unlock()
			f.AskedLast = f.AskedLast || serving(later)
		})
	})
	wg.Wait()
}

// better tells whether a later answer counts in the place of an earlier one: one that
// serves, and any answer before none. A quorum that was there a moment ago is there.
func better(later, earlier cluster.Known[cluster.LiveMember]) bool {
	return serving(later) || later.OK && !serving(earlier)
}

func serving(l cluster.Known[cluster.LiveMember]) bool {
	return l.OK && l.Value.Linearizable.OK && l.Value.Linearizable.Value
}

// mayRun tells whether a member's etcd runs, or may do so.
func mayRun(m cluster.MemberFacts) bool {
	return m.Live.OK || !m.Process.OK || m.Process.Value.Running
}

// doubts tells whether a member that runs does not serve although a quorum could be
// up, and whether something at rest seems to know more than the members that serve:
// it was perhaps only read later.
func doubts(cfg cluster.Config, f cluster.Facts) (doubted, ahead bool) {
	up, silent := 0, false
	var index uint64
	var revision int64
	for _, c := range cfg.Members {
		h, _ := f.Host(c.Host)
		m, known := f.Member(c.Name)
		if !h.Reached.OK || !known || mayRun(m) {
			up++
		}
		if known && serving(m.Live) {
			index, revision = max(index, m.Live.Value.Index), max(revision, m.Live.Value.Revision)
		} else if known && mayRun(m) && asksBack(m.Live) {
			silent = true
		}
	}
	if index == 0 {
		return silent && up > len(cfg.Members)/2, false
	}
	for _, h := range f.Hosts {
		for _, m := range h.Members {
			ahead = ahead || !m.Live.OK && m.Disk.OK && (m.Disk.Value.Log.Value.Commit > index || m.Disk.Value.DB.Value.Revision > revision)
		}
		for _, s := range h.Snapshots {
			ahead = ahead || s.DB.Value.Revision > revision
		}
		for _, c := range h.Copies {
			ahead = ahead || c.Disk.Value.DB.Value.Revision+c.Disk.Value.Log.Value.RevisionsBeyondDB > revision
		}
	}
	return silent, ahead || restoredMemberIsFarBehind(f)
}

// restoredMemberIsFarBehind reports whether a restored member serves at less than half the commit
// index in another member's WAL. Only a later status shows whether they have different logs.
func restoredMemberIsFarBehind(f cluster.Facts) (behind bool) {
	var commit uint64
	each(&f, func(_ int, m *cluster.MemberFacts) { commit = max(commit, m.Disk.Value.Log.Value.Commit) })
	each(&f, func(_ int, m *cluster.MemberFacts) {
		if serving(m.Live) && m.Disk.Value.Log.Value.Restored > 0 && commit > 2*m.Live.Value.Index {
			behind = true
		}
	})
	return behind
}

// undecidable tells that nobody serves, and that there is no quorum without machines that were
// not reached: no plan follows from that, however often the others are asked. It does where
// the operator has given those up.
func undecidable(cfg cluster.Config, f cluster.Facts) bool {
	up := 0
	for _, c := range cfg.Members {
		h, _ := cfg.Host(c.Host)
		m, known := f.Member(c.Name)
		if serving(m.Live) {
			return false
		}
		if h.Gone || known && mayRun(m) {
			up++
		}
	}
	return up <= len(cfg.Members)/2
}

// asksBack tells whether another answer may come of the same question. A learner, and
// who wants a certificate or a user, say the same again.
func asksBack(l cluster.Known[cluster.LiveMember]) bool {
	if l.OK {
		return l.Value.Linearizable.OK
	}
	return l.Reason != cluster.ReasonLogin && l.Reason != cluster.ReasonDenied
}

// starved tells whether a machine with a member has no time for it.
func starved(f cluster.Facts) bool {
	for _, h := range f.Hosts {
		if p := h.Node.Pressure.Value; len(h.Members) > 0 && (p.CPU.Value.Some >= busy || p.IO.Value.Full >= busy) {
			return true
		}
	}
	return false
}
