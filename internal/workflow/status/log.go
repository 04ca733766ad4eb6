package status

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/workflow"
)

// readLog returns the state of the log on each target. It first goes by the time of the last shipped
// entry, which needs no waiting. An idle cluster then appears to be behind, so any doubt is settled
// by a comparison with the live member, which waits up to timeout for entries in flight.
func readLog(ctx context.Context, v *backup.Vault, name string, live cluster.Known[cluster.LiveMember], timeout time.Duration) cluster.Known[[]raftlog.Status] {
	byClock := within(ctx, func() ([]raftlog.Status, error) {
		return v.LogStatus(ctx, name, cluster.UnknownLike[cluster.LiveMember](live))
	})
	member, responds := live.Get()
	targets, known := byClock.Get()
	if !responds || !known {
		return byClock
	}
	var behind, misleading bool
	for i, s := range targets { // byClock shares them
		behind = behind || s.State != raftlog.UpToDate
		if s.Last > 0 {
			targets[i].Why, targets[i].WhyText = "", i18n.Text{} // it says that no member responded
			datedAhead := s.BehindSeconds == 0 && s.Last < member.AppliedIndex
			misleading = misleading || datedAhead || !s.Timeline.Of(member.ClusterID.String())
		}
	}
	if !behind && !misleading {
		return byClock
	}
	waiting := ctx
	if !misleading {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	compared := within(waiting, func() ([]raftlog.Status, error) { return v.LogStatus(waiting, name, live) })
	if compared.OK || misleading {
		return compared
	}
	return byClock
}

// checkConfiguredLog checks the log if it is shipped. Only the targets can tell that to a configuration that
// just reads the vault.
func checkConfiguredLog(ctx context.Context, v *backup.Vault, cfg cluster.Config, observed func() workflow.Observation, timeout time.Duration, down []string) Log {
	configured := cfg.Vault.Log.Every > 0
	if !configured && !cfg.Vault.OnlyReads() {
		return Log{Check: remark(i18n.Textf("off: a restore loses the writes since the last backup"), nextProtect)}
	}
	live := liveMember(observed())
	targets := readLog(ctx, v, cfg.Cluster, live, timeout)
	all, known := targets.Get()
	isEmpty := known && len(down) == 0 && !slices.ContainsFunc(all, func(s raftlog.Status) bool { return s.Last > 0 })
	if !configured && isEmpty {
		return Log{Check: remark(i18n.Textf("none on the targets in salvor.yaml"), nextProtect)}
	}
	return checkLog(targets, live.OK, down)
}

// checkLog reports the worst target. live is false if no member responded.
func checkLog(targets cluster.Known[[]raftlog.Status], live bool, down []string) Log {
	states, known := targets.Get()
	if !known {
		return Log{Check: unknown(targets.Explain(), nextVault)}
	}
	byLag := slices.SortedStableFunc(slices.Values(states), func(a, b raftlog.Status) int { return cmp.Compare(b.BehindSeconds, a.BehindSeconds) })
	var all []Check
	for _, s := range byLag {
		all = append(all, checkTargetLog(s, live))
	}
	if len(down) > 0 {
		c := unknownOn(down)
		if len(all) > 0 {
			c.Text = i18n.Join([]i18n.Text{all[0].Text, c.Text}, "; ")
		}
		all = append(all, c)
	}
	if len(all) == 0 {
		return Log{Check: problem(i18n.Textf("no target receives the log"), nextVault)}
	}
	return Log{worst(all...), states}
}

// Lag returns the lag of the slowest target. It is not known if nothing is being shipped.
func (l Log) Lag() (lag time.Duration, known bool) {
	for _, s := range l.Targets {
		if s.State == raftlog.Stopped && s.BehindSeconds == 0 {
			return 0, false
		}
		lag = max(lag, time.Duration(s.BehindSeconds*float64(time.Second)))
	}
	return lag, len(l.Targets) > 0 && l.State != Unknown
}

func checkTargetLog(s raftlog.Status, live bool) Check {
	lag := i18n.Ago(time.Duration(s.BehindSeconds * float64(time.Second)))
	switch {
	case s.State == raftlog.Gapped || s.State == raftlog.Unreadable:
		return problem(i18n.Textf("cannot be replayed from %s", s.Target), nextVault)
	case s.State == raftlog.Stopped && s.BehindSeconds == 0:
		return problem(i18n.Textf("not being shipped to %s", s.Target), nextVault)
	case !live:
		return Check{State: Unknown, Text: i18n.Textf("lag unknown; the last entry on %s is %s old", s.Target, lag), Next: nextVault}
	case s.State != raftlog.UpToDate:
		return problem(i18n.Textf("%s behind on %s", lag, s.Target), nextVault)
	}
	return Passed(verdict.Read(s.Target+": shipped log", nil), i18n.Textf("current, %s behind", lag))
}
