package workflow

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/etcd"
)

// watcher diagnoses again and again for an agent.
type watcher struct {
	*agentWork
	every time.Duration
	// file keeps told, the findings whose end is still to be told, over a restart.
	file string
	told map[string]diagnose.Finding
	// before are the findings of the last look: one has to come, or go, twice in a row.
	before map[string]diagnose.Finding
	// fresh are those of told that have been there ever since. The others are told again when
	// they come back, though their end could not be proven.
	fresh map[string]diagnose.Finding
	// failed is when the webhook last did.
	failed time.Time

	text atomic.Value
}

// slowly is how often certificates and the vault are looked at.
const slowly = 10 * time.Minute

// watch begins, if salvor.yaml wants it, and gives the metrics and what ends it.
func (w *agentWork) watch(ctx context.Context, folder string) (text func() string, stop func(), err error) {
	x := &watcher{agentWork: w, every: time.Duration(w.cfg.Watch.Every), file: filepath.Join(folder, "findings.json"), told: map[string]diagnose.Finding{}}
	if x.every == 0 {
		return func() string { return "" }, func() {}, nil
	}
	fleet, err := w.Fleet(w.cfg)
	if err != nil {
		return nil, nil, err
	}
	if b, err := os.ReadFile(x.file); err == nil && json.Unmarshal(b, &x.before) == nil {
		maps.Copy(x.told, x.before)
	}
	x.fresh = maps.Clone(x.told)
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		defer fleet.Close()
		x.run(ctx, fleet)
	})
	go x.judgeVault(ctx) // a target may hang
	return func() string { s, _ := x.text.Load().(string); return s }, func() { cancel(); wg.Wait() }, nil
}

func (x *watcher) run(ctx context.Context, fleet *rpc.Fleet) {
	var certificates string
	var read time.Time
	var seen Seen
	for more := true; more; more = pause(ctx, x.every) {
		identity := seen.Facts.Identity // listing a vault is too slow to repeat each time
		if time.Since(read) > slowly || seen.Diagnosis.Replaced() {
			identity = x.expectedIdentity(ctx, x.cfg)
		}
		seen.Facts = fleet.Observe(ctx, time.Now(), DefaultBudget, observe.HashNone)
		seen.Facts.Identity = identity
		seen.Diagnosis = diagnose.Diagnose(seen.Facts)
		if time.Since(read) > slowly {
			certificates, read = metrics.Certificates(fleet.Certificates(ctx, DefaultBudget)), time.Now()
		}
		if ctx.Err() == nil {
			x.text.Store(metrics.Diagnosis(seen.Diagnosis) + metrics.Alarms(x.cfg.Cluster, seen.Diagnosis) + metrics.Margins(seen.Facts) + certificates)
			x.compare(ctx, seen.Diagnosis)
		}
	}
}

func (x *watcher) judgeVault(ctx context.Context) {
	for more := true; more; more = pause(ctx, slowly) {
		v, err := OpenVault(x.cfg, backup.Options{})
		if err == nil {
			x.judge(ctx, v)
			err = v.Close()
		}
		if err != nil {
			x.log("%v", err)
		}
	}
}

func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// compare tells what has come and gone. What could not be told is tried at the next look.
func (x *watcher) compare(ctx context.Context, d diagnose.Diagnosis) {
	now, speaks := map[string]diagnose.Finding{}, x.speaks(ctx)
	for _, f := range d.Findings {
		now[findingKey(f)] = f
	}
	forgets := x.cfg.Backup != nil && x.cfg.Backup.WebhookFormat == cluster.Alertmanager // at each restart
	for _, f := range d.Alarms() {
		if key := findingKey(f); speaks && x.before[key].Code != "" && (x.fresh[key].Code == "" || forgets) {
			f.Severity = cmp.Or(x.told[key].Severity, f.Severity) // its end is matched by it
			x.send(ctx, "finding", key, f, f.Text)
		}
	}
	for key, f := range x.told {
		if now[key].Code != "" || x.before[key].Code != "" {
			continue
		}
		if delete(x.fresh, key); d.Judged(f.Code) {
			x.send(ctx, "finding-recovery", key, f, i18n.New("verify.over", key))
		}
	}
	x.before = now
}

func findingKey(f diagnose.Finding) string { return string(f.Code) + " " + f.Subject }

func (x *watcher) send(ctx context.Context, event, key string, f diagnose.Finding, text i18n.Text) {
	e := agent.Event{Event: event, Subject: key, Severity: string(f.Severity)}
	if !x.notify(ctx, x.cfg, e, text) {
		x.failed = time.Now()
		return
	}
	if e.Over() {
		delete(x.told, key)
	} else {
		x.told[key], x.fresh[key] = f, f
	}
	b, err := json.Marshal(x.told)
	if err = cmp.Or(err, durable.WriteFile(x.file, b, 0o600)); err != nil {
		x.log("what was told may be told again after a restart: %v", err)
	}
}

// speakerKey names, in etcd, the agent that tells findings, and when it last looked.
const speakerKey = "/salvor/watch"

// speaks tells whether this agent is the one. Without etcd each is: better thrice than never.
func (x *watcher) speaks(ctx context.Context) bool {
	if webhook(x.cfg) == nil || time.Since(x.failed) < 2*(x.every+DefaultBudget) {
		return true // it is not heard, and keeps no other silent
	}
	me, another := x.By+":"+x.file, false
	err := anyMember(ctx, here(x.cfg), func(ctx context.Context, c *etcd.Client) error {
		text, _, err := c.Read(ctx, speakerKey)
		at, who, _ := strings.Cut(text, " ")
		then, _ := time.Parse(time.RFC3339, at) // none is long ago
		if another = who != me && time.Since(then).Abs() < 2*(x.every+DefaultBudget); another || err != nil {
			return err
		}
		return c.Put(ctx, speakerKey, time.Now().UTC().Format(time.RFC3339)+" "+me)
	})
	return err != nil || !another
}
