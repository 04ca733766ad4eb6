package apiwrite

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

const (
	// quotaTimeout is how long a quota's controller may take. A quota has no effect until it has a status.
	quotaTimeout = 10 * time.Second
	// serverTimeout is how long the servers of all webhooks may take to start.
	serverTimeout = 3 * time.Minute
	// admissionDelay lets the API servers load new webhooks and policies, which they do once a second.
	admissionDelay = 2 * time.Second
)

// admissionGate delays the batches of a restore so that its quotas and webhooks apply to its pods. Each
// wait is limited, because the controller or server that it waits for may never start.
type admissionGate struct {
	*creator
	// quotas and hasNewHooks describe what was written since the last workload.
	quotas      []worklist.Item
	hasNewHooks bool
	// hasEditedHooks is true if the last batch has changed webhooks or policies.
	hasEditedHooks bool
	// serversDue is when the wait for servers ends. It is zero until that begins.
	serversDue time.Time
}

// before waits until a batch of one kind may be written. rest are the objects that follow it.
func (g *admissionGate) before(ctx context.Context, batch, rest []worklist.Item) error {
	if g.hasEditedHooks {
		if g.hasEditedHooks = false; wait.Sleep(ctx, admissionDelay) != nil {
			return ctx.Err()
		}
	}
	g.hasEditedHooks = batch[0].IsAdmission() && batch[0].Change.IsEdit() && !g.log.has(batch[0].Ref)
	switch first := batch[0]; {
	case first.IsQuota():
		g.quotas = append(g.quotas, batch...)
	case first.IsAdmission() && slices.ContainsFunc(rest, worklist.Item.IsWorkload):
		g.hasNewHooks = true
		return g.awaitServers(ctx, batch)
	case first.IsWorkload():
		g.awaitQuotas(ctx)
		if g.hasNewHooks {
			g.hasNewHooks = false
			return wait.Sleep(ctx, admissionDelay)
		}
	}
	return nil
}

func (g *admissionGate) awaitQuotas(ctx context.Context) {
	for range wait.UpTo(ctx, quotaTimeout, 100*time.Millisecond) {
		g.quotas = slices.DeleteFunc(g.quotas, func(quota worklist.Item) bool {
			live, _, err := g.api.Live(ctx, quota.Ref)
			return err == nil && len(edit.Map(live, "status", "hard")) >= len(edit.Map(live, "spec", "hard"))
		})
		if len(g.quotas) == 0 {
			break
		}
	}
	if len(g.quotas) > 0 && g.hasNoNodes(ctx) {
		g.quotas = nil
	}
	for _, quota := range g.quotas {
		g.warn(i18n.Textf("%s was not in effect after %s. Check whether the restored pods exceed it.", quota.Ref, quotaTimeout.String()))
	}
	g.quotas = nil
}

// hasNoNodes reports whether no pod can start.
func (g *admissionGate) hasNoNodes(ctx context.Context) bool {
	nodes, _, err := g.api.Count(ctx, "/api/v1/nodes")
	return err == nil && nodes == 0
}

// awaitServers waits for the Services of webhooks. One that is registered earlier could block its own
// server's pods or, if it fails open, miss the others.
func (g *admissionGate) awaitServers(ctx context.Context, hooks []worklist.Item) error {
	if g.hasNoNodes(ctx) {
		return nil
	}
	if g.serversDue.IsZero() {
		g.serversDue = time.Now().Add(serverTimeout)
	}
	for _, hook := range hooks {
		if g.log.has(hook.Ref) {
			continue
		}
		o, _ := g.load(ctx, hook, true) // createOne reports a failure
		for _, service := range recreate.CalledServices(recreate.Object{Ref: hook.Ref, Body: o.body}) {
			if slices.ContainsFunc(g.Objects, func(i worklist.Item) bool { return i.ID() == service }) {
				g.awaitService(ctx, service)
			}
		}
	}
	return ctx.Err()
}

func (g *admissionGate) awaitService(ctx context.Context, service worklist.Need) {
	for range wait.UpTo(ctx, time.Until(g.serversDue), 500*time.Millisecond) {
		if ready, _, err := g.api.ServiceReady(ctx, service.Namespace, service.Name); err == nil && ready {
			return
		}
	}
	g.warn(i18n.Textf("The webhook Service %s/%s was not ready in time, so restored pods may have bypassed it or been rejected. Restart their workloads when it is ready.",
		service.Namespace, service.Name))
}

// warn records a wait that has expired, once.
func (g *admissionGate) warn(text i18n.Text) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !slices.ContainsFunc(g.result.ExpiredWaits, func(t i18n.Text) bool { return t.String() == text.String() }) {
		g.result.ExpiredWaits = append(g.result.ExpiredWaits, text)
	}
}
