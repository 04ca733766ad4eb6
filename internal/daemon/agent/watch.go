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
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// watcher diagnoses the cluster periodically for an agent, and sends alerts.
type watcher struct {
	*agentWork
	every time.Duration
	// file persists alerted, the findings with an unresolved alert, across restarts.
	file    string
	alerted map[string]rules.Finding
	// before holds the findings of the previous check. A finding must be present, or absent, twice in
	// a row to raise or resolve an alert.
	before map[string]rules.Finding
	// fresh holds the alerted findings that have been present ever since. The others went away
	// without proof that they were resolved, and are alerted again if they return.
	fresh map[string]rules.Finding
	// failed is when the webhook last failed.
	failed time.Time
}

// slowInterval is how often certificates and the vault are checked.
const slowInterval = 10 * time.Minute

// startWatch starts the watcher, if salvor.yaml enables it.
func (a *agentWork) startWatch(ctx context.Context, background *sync.WaitGroup, stateDir string) error {
	x := &watcher{agentWork: a, every: time.Duration(a.cfg.Watch.Every), file: filepath.Join(stateDir, "findings.json"), alerted: map[string]rules.Finding{}}
	if x.every == 0 {
		return nil
	}
	fleet, err := a.w.Fleet(a.cfg)
	if err != nil {
		return err
	}
	if b, err := os.ReadFile(x.file); err == nil && json.Unmarshal(b, &x.before) == nil {
		maps.Copy(x.alerted, x.before)
	}
	x.fresh = maps.Clone(x.alerted)
	background.Go(func() {
		defer fleet.Close()
		x.run(ctx, fleet)
	})
	go x.watchVault(ctx) // a target may hang
	return nil
}

func (x *watcher) run(ctx context.Context, fleet *rpc.Fleet) {
	publish := x.metrics.Publisher()
	var certificates metrics.Set
	var read time.Time
	var seen workflow.Observation
	for range wait.Every(ctx, x.every) {
		identity := seen.Facts.Identity // listing a vault is too slow to repeat each time
		if time.Since(read) > slowInterval || seen.Diagnosis.Replaced() {
			identity = x.w.ExpectedIdentity(ctx, x.cfg)
		}
		seen.Facts = fleet.Observe(ctx, time.Now(), workflow.DefaultTimeout, observe.HashNone)
		seen.Facts.Identity = identity
		seen.Diagnosis = diagnose.Diagnose(seen.Facts)
		if time.Since(read) > slowInterval {
			certificates, read = metrics.Certificates(fleet.Certificates(ctx, workflow.DefaultTimeout)), time.Now()
		}
		if ctx.Err() == nil {
			publish(slices.Concat(metrics.Diagnosis(seen.Diagnosis), metrics.Alarms(x.cfg.Cluster, seen.Diagnosis), metrics.Margins(seen.Facts), certificates))
			x.compare(ctx, seen.Diagnosis)
		}
	}
}

func (x *watcher) watchVault(ctx context.Context) {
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

// compare sends alerts for new findings and resolves the alerts of those that are gone. A
// notification that fails is retried at the next check.
func (x *watcher) compare(ctx context.Context, d diagnose.Diagnosis) {
	now, speaks := map[string]rules.Finding{}, x.isNotifier(ctx)
	for _, f := range d.Findings {
		now[findingKey(f)] = f
	}
	forgets := x.cfg.Backup != nil && x.cfg.Backup.WebhookFormat == cluster.Alertmanager // it loses alerts when it restarts
	for _, f := range d.Alarms() {
		if key := findingKey(f); speaks && x.before[key].Code != "" && (x.fresh[key].Code == "" || forgets) {
			f.Severity = cmp.Or(x.alerted[key].Severity, f.Severity) // the resolution is matched by severity
			x.send(ctx, "finding", key, f, f.Text)
		}
	}
	for key, f := range x.alerted {
		if now[key].Code != "" || x.before[key].Code != "" {
			continue
		}
		if delete(x.fresh, key); d.Judged(f.Code) {
			x.send(ctx, "finding-recovery", key, f, i18n.New("verify.over", key))
		}
	}
	x.before = now
}

func findingKey(f rules.Finding) string { return string(f.Code) + " " + f.Subject }

func (x *watcher) send(ctx context.Context, event, key string, f rules.Finding, text i18n.Text) {
	e := notify.Event{Event: event, Subject: key, Severity: string(f.Severity)}
	if !x.alerts.Send(ctx, e, text) {
		x.failed = time.Now()
		return
	}
	if e.Resolves() {
		delete(x.alerted, key)
	} else {
		x.alerted[key], x.fresh[key] = f, f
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
	if x.alerts.Post == nil || time.Since(x.failed) < 2*(x.every+workflow.DefaultTimeout) {
		return true // an agent that cannot deliver alerts must not claim the key and silence the others
	}
	me, another := x.w.By+":"+x.file, false
	err := anyMember(ctx, localConfig(x.cfg), func(ctx context.Context, c *etcd.Client) error {
		text, _, err := c.Read(ctx, notifierKey)
		at, who, _ := strings.Cut(text, " ")
		then, _ := time.Parse(time.RFC3339, at) // a missing time counts as long ago
		if another = who != me && time.Since(then).Abs() < 2*(x.every+workflow.DefaultTimeout); another || err != nil {
			return err
		}
		return c.Put(ctx, notifierKey, time.Now().UTC().Format(time.RFC3339)+" "+me)
	})
	return err != nil || !another
}
