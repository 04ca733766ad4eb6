package diagnose_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// On a severely overloaded host, a failed health check does not show that a serving etcd is
// unreachable. It does if the host has CPU time, or if etcd is not serving.
func TestStarvedAPIServerIsNotUnreachable(t *testing.T) {
	checks := func(a *cluster.APIServer) {
		a.Ready = cluster.Is(cluster.APIHealth{Status: 500, Failed: []string{"etcd", "etcd-readiness"}, Passed: 30})
	}
	hangs := func(a *cluster.APIServer) {
		a.Layer, a.Why = cluster.LayerTLS, "i/o timeout"
		a.Ready = cluster.Unknown[cluster.APIHealth]("i/o timeout")
	}
	for name, c := range map[string]struct {
		late    func(*cluster.APIServer)
		waits   float64
		wrong   func(*stories.World)
		accused rules.Code
	}{
		"overloaded":               {checks, 97, nil, ""},
		"overloaded, it hangs":     {hangs, 97, nil, ""},
		"not overloaded":           {checks, 40, nil, rules.APIEtcdUnreachable},
		"not overloaded, it hangs": {hangs, 40, nil, rules.APIHangs},
		"its log says why":         {checks, 97, func(w *stories.World) { w.Logged("m2", "kube-apiserver", cluster.CauseEtcdUnreachable, 3) }, rules.APIEtcdUnreachable},
		"something else is wrong": {func(a *cluster.APIServer) {
			checks(a)
			a.Ready.Value.Failed = append(a.Ready.Value.Failed, "informer-sync")
		}, 97, nil, rules.APIEtcdUnreachable},
		"its etcd is down": {checks, 97, func(w *stories.World) { w.Dead("m2") }, rules.APIEtcdUnreachable},
	} {
		w := stories.HealthyControlPlane()
		c.late(w.API("m2"))
		w.Node("m2").Pressure.Value.CPU.Value.Some = c.waits
		if c.wrong != nil {
			c.wrong(w)
		}
		d := diagnose.Diagnose(w.Facts)
		if c.accused != "" {
			if !has(d.Findings, c.accused) {
				t.Errorf("%s: want finding %s, got %+v", name, c.accused, d.Findings)
			}
			continue
		}
		if d.Scenario != diagnose.Healthy || !has(d.Findings, rules.CPUStarved) {
			t.Errorf("%s: got %s with %+v, want healthy with cpu-starved", name, d.Scenario, d.Findings)
		}
	}
}

// Nothing is started, replaced or restored because of a defragmentation.
func TestDefragmentationIsNoFault(t *testing.T) {
	w := stories.HealthyControlPlane()
	w.Dead("m2")
	w.Member("m2").Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 5})
	w.Member("m2").Metrics.Value.Defragmenting = true
	d := diagnose.Diagnose(w.Facts)
	if d.Scenario != diagnose.Degraded || d.Cause == nil || d.Cause.Code != rules.Defragmenting || d.Next == "salvor recover" {
		t.Errorf("got %s, cause %+v and next %q, want degraded by the defragmentation", d.Scenario, d.Cause, d.Next)
	}
	// If the metrics do not respond either, the log decides.
	w.Member("m2").Metrics = cluster.Unknown[cluster.EtcdMetrics]("timeout")
	if d = diagnose.Diagnose(w.Facts); has(d.Findings, rules.Defragmenting) {
		t.Error("no metrics and no log line: got etcd-defragmenting, want none")
	}
	w.LoggedAt("m2", "etcd", cluster.CauseDefragBegun, 1, w.Facts.At.Add(-20*time.Second))
	if d = diagnose.Diagnose(w.Facts); !has(d.Findings, rules.Defragmenting) {
		t.Errorf("the log shows a start: got %v, want etcd-defragmenting", codesOf(d))
	}
	w.LoggedAt("m2", "etcd", cluster.CauseDefragEnded, 1, w.Facts.At.Add(-10*time.Second))
	if d = diagnose.Diagnose(w.Facts); has(d.Findings, rules.Defragmenting) {
		t.Error("the log shows the end: got etcd-defragmenting, want none")
	}
}

// A busy host is not a fault by itself, but is the cause if it leads to leader changes.
func TestCPUExplainsElections(t *testing.T) {
	w := stories.HealthyControlPlane()
	w.Logged("m2", "etcd", cluster.CauseLateHeartbeat, 40)
	w.Node("m2").Pressure.Value.CPU.Value.Some = 91
	if d := diagnose.Diagnose(w.Facts); d.Cause != nil || d.Scenario != diagnose.Healthy || !has(d.Findings, rules.CPUStarved) {
		t.Errorf("got %s with cause %+v, want healthy without a cause", d.Scenario, d.Cause)
	}
	w.Member("m2").Metrics.Value.LeaderChanges = 900
	if d := diagnose.Diagnose(w.Facts); d.Cause == nil || d.Cause.Code != rules.CPUStarved || !has(d.Findings, rules.LeaderUnstable) {
		t.Errorf("got cause %+v, want cpu-starved", d.Cause)
	}
}
