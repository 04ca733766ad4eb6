package agent

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/repair/setup"
	"github.com/salvor-project/salvor/internal/workflow"
)

// recordLastGood notes which of this node's links work, and updates its last known good state if those up to the
// controllers do. While pods cannot use the network, a recent change may be why, so that is not recorded.
func (a *agentWork) recordLastGood(ctx context.Context, seen workflow.Observation) {
	h, _ := seen.Facts.Host(a.cfg.LocalHost().Name)
	own := slices.IndexFunc(seen.Diagnosis.Chain, func(n chain.Node) bool { return n.Host == h.Name })
	if !h.Node.Setup.OK || own < 0 {
		return
	}
	host := setup.Host{Config: a.cfg, Name: h.Name}
	if err := host.NoteWorking(seen.Diagnosis.Chain[own].Working(), h.Reached.Value.Clock, h.Node.Objects.Value.Workloads.Value.DNSPodsSince); err != nil {
		a.w.Progress.Log.Warn("cannot record the last known good state: %v", err)
	}
	if !seen.Diagnosis.Chain[own].ControlPlane().Works() {
		return
	}
	isRecent := func(c cluster.SetupChange) bool { return time.Since(c.At) < 24*time.Hour }
	if l, broken := seen.Diagnosis.Chain[own].Broken(); broken && l.Name != cluster.LinkDiscovery && slices.ContainsFunc(h.Node.Setup.Value.Changes, isRecent) {
		return
	}
	programs := slices.Clone(h.Node.Setup.Value.Programs)
	for i, p := range programs {
		if p.Name == cluster.Kubectl && h.Node.Client.OK && h.Node.Client.Value.Error == "" {
			programs[i].Since = h.Reached.Value.Clock.Add(-time.Second) // the check has read its files since
		}
	}
	if err := host.Update(ctx, programs, time.Now()); err != nil {
		a.w.Progress.Log.Warn("cannot record the last known good state: %v", err)
	}
}
