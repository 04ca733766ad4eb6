package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/host/peer"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// watcher diagnoses the cluster periodically for an agent, and sends alerts.
type watcher struct {
	*agentWork
	every time.Duration
	// file persists alerted, the findings with an unresolved alert, across restarts.
	file    string
	alerted map[string]rules.Finding
	// previous holds the findings of the previous check. A finding must be present, or absent, twice in
	// a row to raise or resolve an alert.
	previous map[string]rules.Finding
	// ongoing holds the alerted findings that have been present ever since. The others went away
	// without proof that they were resolved, and are alerted again if they return.
	ongoing         map[string]rules.Finding
	webhookFailedAt time.Time
	// attempted holds the findings that the current check has tried to notify about.
	attempted map[string]bool
	// unconfirmed holds the findings from file that no check has seen since the agent started. They are
	// not repeated, because another agent may have resolved them while this one was down.
	unconfirmed map[string]rules.Finding
	history     historyCheck
}

// slowInterval is how often certificates and the vault are checked.
const slowInterval = 10 * time.Minute

func (a *agentWork) startWatch(ctx context.Context, background *sync.WaitGroup, scheduler *Agent, stateDir string) error {
	x := &watcher{agentWork: a, every: time.Duration(a.cfg.Watch.Every), file: filepath.Join(stateDir, "findings.json"), alerted: map[string]rules.Finding{}}
	if x.every == 0 {
		return nil
	}
	fleet, err := a.w.Fleet(peer.Covered(a.cfg))
	if err != nil {
		return err
	}
	x.loadAlerts()
	background.Go(func() {
		defer fleet.Close()
		a.awaitPeers()
		x.run(ctx, fleet, a.startPublishing(ctx, fleet, scheduler))
	})
	go x.watchVault(ctx) // a target may hang
	return nil
}

// loadAlerts reads the alerts that were unresolved when the agent last ran.
func (x *watcher) loadAlerts() {
	if b, err := os.ReadFile(x.file); err == nil && json.Unmarshal(b, &x.previous) == nil {
		maps.Copy(x.alerted, x.previous)
	}
	x.ongoing, x.unconfirmed = maps.Clone(x.alerted), maps.Clone(x.alerted)
}

// run diagnoses the cluster at every interval, publishes the metrics and the status, and sends alerts.
func (x *watcher) run(ctx context.Context, fleet *rpc.Fleet, publishStatus func(workflow.Observation)) {
	publish := x.metrics.Publisher()
	var certificates metrics.Set
	var lastSlowCheck time.Time
	var seen workflow.Observation
	for pause := time.Duration(0); wait.Sleep(ctx, pause) == nil; pause = pauseUntilTurn(x.cfg, time.Now()) {
		identity := seen.Facts.Identity // listing a vault is too slow to repeat each time
		if time.Since(lastSlowCheck) > slowInterval || seen.Diagnosis.Replaced() {
			identity = gather.ExpectedIdentity(ctx, x.w, x.cfg)
		}
		seen.Facts = fleet.Observe(ctx, time.Now(), workflow.DefaultTimeout, observe.HashNone)
		seen.Facts.Identity = identity
		seen.Diagnosis = diagnose.Diagnose(seen.Facts)
		x.checkHistory(ctx, fleet, &seen)
		x.recordLastGood(ctx, seen)
		if time.Since(lastSlowCheck) > slowInterval {
			certificates, lastSlowCheck = metrics.Certificates(fleet.Certificates(ctx, workflow.DefaultTimeout)), time.Now()
		}
		if ctx.Err() == nil {
			publish(slices.Concat(metrics.Diagnosis(seen.Diagnosis), metrics.Alarms(x.cfg.Cluster, seen.Diagnosis), metrics.Margins(seen.Facts), certificates))
			publishStatus(seen)
			x.updateAlerts(ctx, seen.Diagnosis)
		}
	}
}

func (x *watcher) watchVault(ctx context.Context) {
	x.awaitPeers()
	for range wait.Every(ctx, slowInterval) {
		v, err := backup.OpenVault(x.cfg, backup.Options{})
		if err == nil {
			x.refreshMetrics(ctx, v)
			err = v.Close()
		}
		if err != nil {
			x.w.Progress.Log.Warn("%v", err)
		}
	}
}

// updateAlerts sends alerts for new findings and resolves the alerts of those that are gone. A
// notification that fails is retried at the next check.
func (x *watcher) updateAlerts(ctx context.Context, d diagnose.Diagnosis) {
	current, isNotifier := map[string]rules.Finding{}, x.isNotifier(ctx)
	for _, f := range d.Findings {
		current[findingKey(f)] = f
		delete(x.unconfirmed, findingKey(f))
	}
	x.attempted = map[string]bool{}
	for _, f := range criticalFirst(d.Alarms()) {
		key := findingKey(f)
		seenTwice, alreadySent := x.previous[key].Code != "", x.ongoing[key].Code != ""
		if isNotifier && seenTwice && (!alreadySent || x.mustRepeat()) {
			f.Severity = cmp.Or(x.alerted[key].Severity, f.Severity) // the resolution is matched by severity
			x.send(ctx, "finding", key, f, x.history.alertText(f))
		}
	}
	for key, f := range x.alerted {
		if current[key].Code != "" || x.previous[key].Code != "" {
			continue // it has not been absent twice
		}
		delete(x.ongoing, key)
		if vaultUnread := isAboutHistory(f) && !x.history.left.OK; d.Judged(f.Code) && !vaultUnread {
			x.send(ctx, "finding-recovery", key, f, i18n.New("verify.over", "Recovered: %s.", key))
		}
	}
	for key, f := range x.alerted {
		if x.mustRepeat() && !x.attempted[key] && x.unconfirmed[key].Code == "" { // it is not known to be resolved, so it must not expire
			x.send(ctx, "finding", key, f, x.history.alertText(f))
		}
	}
	x.previous = current
}

// mustRepeat reports whether alerts go to Alertmanager, where they expire, and are lost in a restart.
func (x *watcher) mustRepeat() bool {
	return x.cfg.Backup != nil && x.cfg.Backup.WebhookFormat == cluster.Alertmanager
}

// maxChatMessages is how many messages one check sends to a chat service. DingTalk and WeCom accept 20
// a minute, and all agents send while etcd is down.
const maxChatMessages = 5

func criticalFirst(all []rules.Finding) []rules.Finding {
	rank := map[rules.Severity]int{rules.Critical: -1}
	slices.SortStableFunc(all, func(a, b rules.Finding) int { return rank[a.Severity] - rank[b.Severity] })
	return all
}

func findingKey(f rules.Finding) string { return string(f.Code) + " " + f.Subject }

// send sends a finding's alert or its resolution, and saves which alerts are unresolved.
func (x *watcher) send(ctx context.Context, event, key string, f rules.Finding, text i18n.Text) {
	if isChat := x.alerts.ForPeople && !x.mustRepeat(); isChat && len(x.attempted) >= maxChatMessages {
		return // a later check sends it
	}
	x.attempted[key] = true
	e := notify.Event{Event: event, Subject: key, Severity: string(f.Severity), RepeatEvery: x.every}
	if !x.alerts.Send(ctx, e, text) {
		x.webhookFailedAt = time.Now()
		return
	}
	if e.Resolves() {
		delete(x.alerted, key)
	} else {
		x.alerted[key], x.ongoing[key] = f, f
	}
	b, err := json.Marshal(x.alerted)
	if err = cmp.Or(err, durable.WriteFile(x.file, b, 0o600)); err != nil {
		x.w.Progress.Log.Warn("cannot save the alert state, so alerts may be repeated after a restart: %v", err)
	}
}

// notifierKey is the etcd key that names the agent that sends alerts, and the time of its last check.
const notifierKey = "/salvor/watch"

// isNotifier reports whether this agent is the one that sends alerts. If etcd is down, every agent
// is, because duplicate alerts are better than none.
func (x *watcher) isNotifier(ctx context.Context) bool {
	if x.alerts.Post == nil || time.Since(x.webhookFailedAt) < 2*(x.every+workflow.DefaultTimeout) {
		return true // an agent that cannot deliver alerts must not claim the key and silence the others
	}
	if x.cfg.Managed != nil {
		return true // it has only one agent
	}
	me, takenByOther := x.w.By+":"+x.file, false
	err := anyMember(ctx, localConfig(x.cfg), func(ctx context.Context, c *etcd.Client) error {
		text, _, err := c.Read(ctx, notifierKey)
		at, who, _ := strings.Cut(text, " ")
		then, _ := time.Parse(time.RFC3339, at) // a missing time counts as long ago
		takenByOther = who != me && time.Since(then).Abs() < 2*(x.every+workflow.DefaultTimeout)
		if takenByOther || err != nil {
			return err
		}
		return c.Put(ctx, notifierKey, time.Now().UTC().Format(time.RFC3339)+" "+me)
	})
	return err != nil || !takenByOther
}
