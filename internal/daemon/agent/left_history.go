package agent

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
)

// historyCheck is the watcher's last comparison of the cluster with the vault.
type historyCheck struct {
	// left is not OK until a comparison has succeeded.
	left cluster.Known[[]cluster.LeftHistory]
	next time.Time
	// since is when the cluster may last have gone back.
	since time.Time
	// previous is the diagnosis of the round before.
	previous diagnose.Diagnosis
}

// checkHistory adds the histories that the cluster has left behind to an observation. Listing a vault is too slow
// to repeat each time, so it does that only while there is one, or if the cluster may just have gone back. It then
// looks again after growing pauses, because a cluster that is starting may not show the loss yet.
func (x *watcher) checkHistory(ctx context.Context, fleet *rpc.Fleet, seen *workflow.Observation) {
	c, d := &x.history, seen.Diagnosis
	hasChanged := !c.previous.HasQuorum() || d.ClusterID.Value != c.previous.ClusterID.Value || d.HighestRevision.Value < c.previous.HighestRevision.Value
	if c.previous = d; d.HasQuorum() && hasChanged {
		c.since, c.next = time.Now(), time.Time{}
	}
	if !time.Now().Before(c.next) {
		c.next = time.Now().Add(time.Minute)
		// Without a quorum, only the backups' records can be read, and they may lack what a member has shown.
		if left := gather.FindLeftBehind(ctx, x.w, fleet, x.cfg, *seen); left.OK && (d.HasQuorum() || len(left.Value) >= len(c.left.Value)) {
			c.left, c.next = left, time.Now().Add(min(time.Since(c.since), slowInterval))
			if len(left.Value) > 0 {
				c.next = time.Time{}
			}
		}
	}
	*seen = seen.WithLeftBehind(c.left)
}

// isAboutHistory reports whether a finding can come from a history that was left behind.
func isAboutHistory(f rules.Finding) bool {
	return f.Code == rules.HistoryRewound || f.Code == rules.DataLeftBehind
}

// alertText returns the text of a finding's alert. That of a history that was left behind has the next step.
func (c historyCheck) alertText(f rules.Finding) i18n.Text {
	if isAboutHistory(f) && len(c.left.Value) > 0 {
		return c.left.Value[0].Text()
	}
	return f.Text
}

// updateLeftBehind sends an alert for each backup of a cluster that has left a history behind, and resolves it
// after the first that has not. An agent with watch.every leaves that to its watcher.
func (a *Agent) updateLeftBehind(ctx context.Context, m catalog.Manifest) {
	if a.config.Watched || !m.Compared() && len(m.History.LeftBehind) == 0 {
		return
	}
	key := findingKey(rules.Finding{Code: rules.HistoryRewound, Subject: "etcd"})
	// A restore replaces the shared state, so the agent that alerts remembers it too.
	alerts, _ := a.sharedAlerts(ctx)
	alerted := alerts.LeftBehind || a.Status().LeftBehind
	if left := m.History.LeftBehind; len(left) > 0 {
		alerted = a.sendFinding(ctx, "finding", key, m.ID, left[0].Text()) || alerted
	} else if alerted {
		alerted = !a.sendFinding(ctx, "finding-recovery", key, m.ID, i18n.New("verify.over", "Recovered: %s.", key))
	}
	if alerted != alerts.LeftBehind {
		a.updateSharedAlerts(ctx, func(t *AlertState) { t.LeftBehind = alerted })
	}
	a.update(func(s *Status) { s.LeftBehind = alerted })
}
