package observe

import (
	"context"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
)

// A status is a single sample: an election, a busy host or a write between two reads can look like a
// failure. A running member that appears unhealthy is therefore queried again after everything else
// has been read, following a pause that is longer than an election. Overloaded hosts get more retries.
const (
	settlePause     = 1500 * time.Millisecond
	settleRounds    = 1
	settleWhileBusy = 6
	// settleTimeout limits one round of queries, unless a host is overloaded.
	settleTimeout = 3 * time.Second
	// minRetryTime is the least remaining time for which another round is started.
	minRetryTime = time.Second
)

// overloadThreshold is the percentage of the last minute that tasks spent stalled, at which the load
// alone can make etcd miss its deadlines.
const overloadThreshold = 50

// settle queries the members again until none appears unhealthy and their Kubernetes cluster is known, or
// the retries are used up.
func settle(ctx context.Context, cfg cluster.Config, hosts []Target, f *cluster.Facts) {
	for round := 1; ; round++ {
		notServing, filesAhead := reasonsToRetry(cfg, *f)
		unanswered := notServing || identityTimedOut(*f)
		// Files that are ahead of the serving members are explained by a status taken after they were read.
		settled := !unanswered && (!filesAhead || f.AskedLast)
		// An overloaded host gets extra rounds, unless no plan could follow whatever it answers.
		extraRound := unanswered && round <= settleWhileBusy && anyOverloaded(*f) && !isUndecidable(cfg, *f)
		if settled || round > settleRounds && !extraRound {
			return
		}
		if unanswered && wait.Sleep(ctx, settlePause) != nil {
			return
		}
		if !hasTimeToRetry(ctx) {
			return
		}
		askAgain(ctx, cfg, hosts, f)
	}
}

func hasTimeToRetry(ctx context.Context) bool {
	end, hasDeadline := ctx.Deadline()
	return ctx.Err() == nil && (!hasDeadline || time.Until(end) >= minRetryTime)
}

// askAgain concurrently queries every member whose etcd may be running. The earlier status is kept
// unless the new one is better.
func askAgain(ctx context.Context, cfg cluster.Config, hosts []Target, f *cluster.Facts) {
	limit := settleTimeout
	if anyOverloaded(*f) {
		limit = probe.LiveTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var wg sync.WaitGroup
	var mu sync.Mutex
	eachMember(f, func(host int, m *cluster.MemberFacts) {
		if hosts[host].Asker == nil || !mayRun(*m) {
			return
		}
		wg.Go(func() {
			later, err := hosts[host].Asker.Live(ctx, cfg, m.Name)
			if err != nil || !isBetterStatus(later, m.Live) {
				return
			}
			m.Live = later
			mu.Lock()
			defer mu.Unlock()
			f.AskedLast = f.AskedLast || probe.Serving(later)
		})
	})
	wg.Wait()
}

// isBetterStatus reports whether a later status replaces an earlier one. A serving status always does, and any
// response replaces one that was not serving. A quorum that was seen a moment ago is trusted.
func isBetterStatus(later, earlier cluster.Known[cluster.LiveMember]) bool {
	return probe.Serving(later) || later.OK && !probe.Serving(earlier)
}

func mayRun(m cluster.MemberFacts) bool {
	if m.Start.Value.Server.Datastore != "" && m.Live.Reason == cluster.ReasonRefused {
		return false // a server also runs without its etcd
	}
	return m.Live.OK || !m.Process.OK || m.Process.Value.Running
}

// reasonsToRetry returns notServing if a running member is not serving although a quorum could be up. It
// returns filesAhead if a file on disk appears newer than the serving members, which may only mean that it
// was read later.
func reasonsToRetry(cfg cluster.Config, f cluster.Facts) (notServing, filesAhead bool) {
	up, anyNotServing := 0, false
	var servingIndex uint64
	var servingRevision int64
	for _, c := range cfg.Members {
		h, _ := f.Host(c.Host)
		m, known := f.Member(c.Name)
		if !h.Reached.OK || !known || mayRun(m) {
			up++
		}
		if known && probe.Serving(m.Live) {
			servingIndex, servingRevision = max(servingIndex, m.Live.Value.Index), max(servingRevision, m.Live.Value.Revision)
		} else if known && mayRun(m) && worthRetrying(m.Live) {
			anyNotServing = true
		}
	}
	if servingIndex == 0 { // no member is serving
		return anyNotServing && up > len(cfg.Members)/2, false
	}
	for _, h := range f.Hosts {
		for _, m := range h.Members {
			filesAhead = filesAhead || !m.Live.OK && m.Disk.OK && (m.Disk.Value.Log.Value.Commit > servingIndex || m.Disk.Value.DB.Value.Revision > servingRevision)
		}
		for _, s := range h.Snapshots {
			filesAhead = filesAhead || s.DB.Value.Revision > servingRevision
		}
		for _, c := range h.Copies {
			filesAhead = filesAhead || c.Disk.Value.DB.Value.Revision+c.Disk.Value.Log.Value.RevisionsBeyondDB > servingRevision
		}
	}
	return anyNotServing, filesAhead || restoredMemberIsFarBehind(f)
}

// identityTimedOut reports whether a read of the kube-system UID timed out, and no serving member
// returned one. Without the UID, a cluster that has just started empty looks like a second history.
func identityTimedOut(f cluster.Facts) bool {
	known, timedOut := false, false
	eachMember(&f, func(_ int, m *cluster.MemberFacts) {
		if uid := m.Live.Value.KubeSystemUID; probe.Serving(m.Live) {
			known, timedOut = known || uid.OK, timedOut || uid.Reason == cluster.ReasonSilent
		}
	})
	return timedOut && !known
}

// restoredMemberIsFarBehind reports whether a restored member serves at less than half the commit
// index in another member's WAL. Only a later status shows whether they have different logs.
func restoredMemberIsFarBehind(f cluster.Facts) (behind bool) {
	var commit uint64
	eachMember(&f, func(_ int, m *cluster.MemberFacts) { commit = max(commit, m.Disk.Value.Log.Value.Commit) })
	eachMember(&f, func(_ int, m *cluster.MemberFacts) {
		if probe.Serving(m.Live) && m.Disk.Value.Log.Value.Restored > 0 && commit > 2*m.Live.Value.Index {
			behind = true
		}
	})
	return behind
}

// isUndecidable reports whether no member is serving and a quorum would need hosts that were not reached.
// No plan can follow from that, however often the others are queried. Hosts that the operator has
// declared gone do not count as unreached.
func isUndecidable(cfg cluster.Config, f cluster.Facts) bool {
	up := 0
	for _, c := range cfg.Members {
		h, _ := cfg.Host(c.Host)
		m, known := f.Member(c.Name)
		if probe.Serving(m.Live) {
			return false
		}
		if h.Gone || known && mayRun(m) {
			up++
		}
	}
	return up <= len(cfg.Members)/2
}

// worthRetrying reports whether querying a member again could give a different result. A learner, or a
// member that requires other credentials, would respond in the same way.
func worthRetrying(l cluster.Known[cluster.LiveMember]) bool {
	if l.OK {
		return l.Value.Linearizable.OK
	}
	return l.Reason != cluster.ReasonLogin && l.Reason != cluster.ReasonDenied
}

// anyOverloaded reports whether a host with a member is under heavy CPU or I/O pressure.
func anyOverloaded(f cluster.Facts) bool {
	for _, h := range f.Hosts {
		if p := h.Node.Pressure.Value; len(h.Members) > 0 && (p.CPU.Value.Some >= overloadThreshold || p.IO.Value.Full >= overloadThreshold) {
			return true
		}
	}
	return false
}
