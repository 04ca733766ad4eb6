package backup

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// LogStatus returns the status of a cluster's shipped log on each target, from the target's contents
// and without asking an agent. It reads the log from the newest backup on, and decrypts it if this
// host has the private key. live is a member's current state. If it is unknown, the status relies on
// the clock, so an idle cluster appears to be behind.
func (v *Vault) LogStatus(ctx context.Context, name string, live cluster.Known[cluster.LiveMember]) ([]raftlog.Status, error) {
	backups, _, err := v.Candidates(ctx, catalog.Cluster{}, time.Now())
	if err != nil {
		return nil, err
	}
	store, err := v.Log(ctx, name)
	if err != nil {
		return nil, err
	}
	e := logEvaluator{store, backups, live, time.Duration(v.Config.Log.Every), v.LogKeys()}
	if e.keys.Decrypter == nil && v.Config.Identity != "" {
		e.keys.Decrypter, _ = v.LogDecrypter() // the key may be kept elsewhere
	}
	all := wait.Parallel(store.Targets, func(t target.Target) raftlog.Status {
		s := e.awaitStatus(ctx, t)
		e.verify(ctx, t, &s)
		return s
	})
	return all, ctx.Err()
}

type logEvaluator struct {
	store        *raftlog.Store
	backups      []Candidate
	live         cluster.Known[cluster.LiveMember]
	shipInterval time.Duration
	keys         raftlog.Keys
}

// awaitStatus returns a target's status, after giving entries that are in flight time to arrive.
func (e logEvaluator) awaitStatus(ctx context.Context, t target.Target) raftlog.Status {
	for begin := time.Now(); ; {
		s, err := e.evaluate(ctx, t, time.Since(begin))
		if err != nil {
			s.State = raftlog.Stopped
			s.SetWhy(i18n.ErrorText(err))
		}
		// Wait if the member has applied more than the target holds, or if a segment vanished while
		// it was being read.
		moreExpected := err == nil && e.live.OK && s.Last < e.live.Value.AppliedIndex || errors.Is(err, target.ErrNotFound)
		if !moreExpected || time.Since(begin) > e.shipInterval+raftlog.Slack+time.Second || wait.Sleep(ctx, time.Second/2) != nil {
			return s
		}
	}
}

// evaluate compares the end of a target's log with the live member, which was read waited ago.
func (e logEvaluator) evaluate(ctx context.Context, t target.Target, waited time.Duration) (raftlog.Status, error) {
	s := raftlog.Status{Target: t.Name()}
	all, err := e.store.List(ctx, t)
	if err != nil {
		return s, err
	}
	all = withoutOtherClusters(all, e.backups, e.live.Value.ClusterID.String())
	if len(all) == 0 || e.live.OK && !all.Timelines()[0].Of(e.live.Value.ClusterID.String()) {
		return s, i18n.Errorf("the target has no shipped log of this cluster: check that `salvor setup agent` is running on the etcd hosts")
	}
	s.Timeline = all.Timelines()[0]
	all = all.Of(s.Timeline)
	headers, err := e.store.Headers(ctx, all.Furthest())
	if err != nil {
		return s, err
	}
	end, spans := headers[len(headers)-1].End(), all.Spans()
	s.Last, s.Gap = end.Index, e.store.LastGap(ctx, all)
	age := time.Since(end.At)
	switch {
	case !e.live.OK:
		s.SetWhy(i18n.Textf("no member responded: %s", e.live.Explain()))
	case end.Index > e.live.Value.AppliedIndex && age > waited+e.shipInterval+time.Minute:
		return s, i18n.Errorf("the log ended %s ago at entry %d, but the cluster is at entry %d: the cluster has been restored since, or a clock is wrong", i18n.Ago(age), end.Index, e.live.Value.AppliedIndex)
	case end.Index >= e.live.Value.AppliedIndex:
		age, waited = 0, 0
	}
	bases := Bases(e.backups, s.Timeline)
	lacksBase := len(bases) == 0 || bases[0].Index() < spans[len(spans)-1].First // no backup follows the last gap
	s.Evaluate(max(age, waited), e.shipInterval, lacksBase)
	return s, nil
}

// withoutOtherClusters drops the timelines of rehearsals and of second clusters, except for
// those of the etcd cluster with the ID keep.
func withoutOtherClusters(all raftlog.Segments, backups []Candidate, keep string) raftlog.Segments {
	excluded := map[raftlog.Timeline]bool{}
	for _, c := range backups {
		excluded[c.Timeline()] = c.origin.Excluded() && c.Cluster.ID != keep
	}
	return all.Where(func(s raftlog.Segment) bool { return !excluded[s.Timeline] })
}

// LogText describes the status of a target's log.
func LogText(s raftlog.Status) []i18n.Text {
	all := []i18n.Text{logStateText(s)}
	if g := s.Gap; g != nil {
		all = append(all, i18n.New("log.missing", "Entries %d to %d are missing: %s.", g.From, g.To, g.Explain()))
	}
	if s.Why != "" && s.State != raftlog.UpToDate {
		all = append(all, i18n.New("log.why", "Reason: %s", s.Explain()))
	}
	return all
}

// logStateText says whether a target's log is up to date.
func logStateText(s raftlog.Status) i18n.Text {
	behind := i18n.Ago(time.Duration(s.BehindSeconds * float64(time.Second)))
	switch s.State {
	case raftlog.UpToDate:
		return i18n.New("log.current", "The shipped log on target %s is up to date.", s.Target)
	case raftlog.Behind:
		return i18n.New("log.behind", "The shipped log on target %s is %s behind.", s.Target, behind)
	case raftlog.Stopped:
		if s.BehindSeconds == 0 {
			return i18n.New("log.absent", "Log shipping to target %s has stopped.", s.Target)
		}
		return i18n.New("log.stopped",
			"Log shipping to target %s has stopped and is %s behind. Check the logs of `salvor setup agent`.", s.Target, behind)
	case raftlog.Gapped:
		return i18n.New("log.gap",
			"The shipped log on target %s has a gap, so later entries are unusable until the next backup. The agent takes one automatically, or run `salvor backup`.", s.Target)
	case raftlog.Unreadable:
		return i18n.New("log.unreadable",
			"The shipped log on target %s cannot be replayed on the newest backup. Check that every agent has the same vault keys, then run `salvor backup`.", s.Target)
	}
	return i18n.Stored("log."+string(s.State), s.Target) // reported by another version
}
