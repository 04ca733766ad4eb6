// Package health verifies a live cluster without a case, once or repeatedly.
package health

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/verify"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

// Verify verifies a cluster against its configuration, without a case. It observes twice.
// Members are queried at different times while writes continue, so only a second observation can
// show that a member is behind the first one.
func Verify(ctx context.Context, fleet *rpc.Fleet) casefile.Verdict {
	before := workflow.Observe(ctx, fleet, workflow.DefaultTimeout, observe.HashNone).Diagnosis
	expect := plan.Expect{ClusterID: before.ClusterID.Value, MinRevision: before.HighestRevision.Value}
	for _, m := range fleet.Config.Members {
		expect.Members = append(expect.Members, m.Name)
	}
	facts := fleet.Observe(ctx, time.Now(), workflow.DefaultTimeout, observe.HashNone) // verify asks for its own hashes
	return verify.Verify(ctx, verify.Subject{Fleet: fleet, Plan: plan.Plan{Config: fleet.Config, Expect: expect}, Facts: facts}, time.Now())
}

// Bake verifies a live cluster repeatedly for a duration: etcd, the diagnosis, the API,
// nodes, pods and applications. A check that fails twice in a row raises an alert, which is resolved
// when the check passes again. Bake returns the last verdict, which fails if any alert was raised.
func Bake(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, duration, every time.Duration) (casefile.Verdict, error) {
	began, alerts := time.Now(), notify.New(w, fleet.Config)
	var failedBefore, alerted map[string]casefile.Check
	var pastFailures []casefile.Check
	for {
		cfg, lastRound := fleet.Config, time.Since(began) >= duration
		// A database check reads all the data, so it runs only in the first and last round, and while
		// it is failing.
		cfg.Applications = slices.DeleteFunc(slices.Clone(cfg.Applications), func(a cluster.Application) bool {
			isDatabase := a.Kind != cluster.AppHTTP && a.Kind != cluster.AppCommand
			passedBefore := failedBefore != nil && failedBefore["applications "+a.Name].Name == ""
			return isDatabase && passedBefore && !lastRound
		})
		v := bakeOnce(ctx, fleet, plan.HealthCheck(cfg), began)
		if ctx.Err() != nil {
			return v, ctx.Err()
		}
		failing, stillFailing := failingChecks(v), map[string]casefile.Check{}
		for _, key := range slices.Sorted(maps.Keys(failing)) {
			c := failing[key]
			if _, twice := failedBefore[key]; !twice {
				continue
			}
			stillFailing[key] = c
			if _, sent := alerted[key]; !sent {
				alerts.Send(ctx, notify.Event{Event: "verify-failure", Subject: key}, c.Text)
				c.Result, c.Text = casefile.Failed, i18n.New("verify.then", "At %s: %s", v.At.UTC().Format(time.RFC3339), c.Text)
				pastFailures = append(pastFailures, c)
			}
		}
		for _, key := range slices.Sorted(maps.Keys(alerted)) {
			if failing[key].Name == "" {
				alerts.Send(ctx, notify.Event{Event: "verify-recovery", Subject: key}, i18n.New("verify.over", "Recovered: %s.", key))
			}
		}
		failedBefore, alerted = failing, stillFailing
		if lastRound {
			v.Checks, v.Passed = append(v.Checks, pastFailures...), len(failing)+len(pastFailures) == 0
			return v, nil
		}
		_ = wait.Sleep(ctx, min(every, duration-time.Since(began)))
	}
}

func failingChecks(v casefile.Verdict) map[string]casefile.Check {
	out := map[string]casefile.Check{}
	for _, c := range v.Checks {
		key := c.Name
		if c.Subject != "" {
			key += " " + c.Subject
		}
		if c.Blocks() {
			out[key] = c
		}
	}
	return out
}

// bakeOnce verifies the cluster, and adds a failed check for each root cause in its diagnosis.
func bakeOnce(ctx context.Context, fleet *rpc.Fleet, p plan.Plan, began time.Time) casefile.Verdict {
	seen := workflow.Observe(ctx, fleet, workflow.DefaultTimeout, observe.HashNone)
	v := verify.Verify(ctx, verify.Subject{Fleet: fleet, Plan: p, Facts: seen.Facts, Journal: []casefile.Entry{{Event: casefile.EventBegan, At: began}}}, time.Now())
	for _, f := range seen.Diagnosis.Findings {
		if len(f.CausedBy) == 0 && f.Severity != rules.Info {
			v.Checks = append(v.Checks, casefile.Check{Name: string(f.Code), Result: casefile.Failed, Text: f.Text})
		}
	}
	return v
}
