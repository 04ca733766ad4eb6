package diagnose_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func unready(w *stories.World, n string) *stories.World {
	w.API(n).Layer, w.API(n).Ready = cluster.LayerNone, cluster.Unknown[cluster.APIHealth]("connection refused")
	return w
}

// The container runtime reports an OOM kill reliably. A plain SIGKILL counts only if the kernel log is
// unreadable and nothing else explains it.
func TestOutOfMemory(t *testing.T) {
	noKernelLog := func(w *stories.World) { w.Node("m2").Kernel = cluster.Unknown[[]cluster.LogMatch]("no journal") }
	for name, x := range map[string]struct {
		change func(*stories.World)
		want   rules.Confidence
	}{
		"OOMKilled":                {func(w *stories.World) { w.Exited("m2", "kube-apiserver", "OOMKilled", 137, 300) }, rules.Certain},
		"OOMKilled, no kernel log": {func(w *stories.World) { noKernelLog(w); w.Exited("m2", "kube-apiserver", "OOMKilled", 137, 300) }, rules.Certain},
		"137, and the kernel says nothing of memory": {func(w *stories.World) { w.Exited("m2", "kube-apiserver", "Error", 137, 300) }, ""},
		"137, and the kernel log is unreadable":      {func(w *stories.World) { noKernelLog(w); w.Exited("m2", "kube-apiserver", "Error", 137, 300) }, rules.Possible},
		"137, and it runs again": {func(w *stories.World) {
			noKernelLog(w)
			w.Exited("m2", "kube-apiserver", "Error", 137, 300)
			w.Node("m2").Containers.Value[1].State = "running"
		}, ""},
		"137 without a quorum: probes": {func(w *stories.World) {
			noKernelLog(w)
			w.Exited("m2", "kube-apiserver", "Error", 137, 300).Dead("m1", "m3")
			w.Member("m2").Live.Value.Linearizable = cluster.Is(false)
		}, ""},
		"OOMKilled an hour ago, and it is still down": {func(w *stories.World) {
			w.Exited("m2", "kube-apiserver", "OOMKilled", 137, 300)
			w.Node("m2").Containers.Value[1].Last.Value.Ended = w.Facts.At.Add(-time.Hour)
		}, rules.Possible},
		"OOMKilled an hour ago, and it runs again": {func(w *stories.World) {
			w.Exited("m2", "kube-apiserver", "OOMKilled", 137, 300)
			w.Node("m2").Containers.Value[1].Last.Value.Ended = w.Facts.At.Add(-time.Hour)
			w.Node("m2").Containers.Value[1].State = "running"
		}, ""},
		"of yesterday": {func(w *stories.World) {
			w.Exited("m2", "kube-apiserver", "OOMKilled", 137, 300)
			w.Node("m2").Containers.Value[1].Last.Value.Ended = w.Facts.At.Add(-20 * time.Hour)
		}, ""},
		"the kernel alone": {func(w *stories.World) { w.Logged("m2", "kernel", cluster.CauseOOM, 1) }, rules.Likely},
	} {
		w := stories.HealthyControlPlane()
		x.change(w)
		f, found := find(diagnose.Diagnose(w.Facts), rules.OutOfMemory)
		if found != (x.want != "") || f.Confidence != x.want || x.want == rules.Possible && len(f.Against) == 0 {
			t.Errorf("%s: found = %t with confidence %q, evidence %v and doubts %v; want %q", name, found, f.Confidence, f.Evidence, f.Against, x.want)
		}
	}
}

// A recent OOM kill explains why an API server is down, but a SIGKILL of unknown origin does not.
func TestOnlyOOMKillExplainsAPIDown(t *testing.T) {
	for _, c := range []struct {
		reason string
		want   bool
	}{{"Error", false}, {"OOMKilled", true}} {
		w := stories.HealthyControlPlane()
		w.Node("m2").Kernel = cluster.Unknown[[]cluster.LogMatch]("no journal")
		w.Exited("m2", "kube-apiserver", c.reason, 137, 300)
		for i := range w.Node("m2").APIServers {
			if a := &w.Node("m2").APIServers[i]; a.Direct {
				a.Layer, a.Why, a.Ready = cluster.LayerNone, "connection refused", cluster.Unknown[cluster.APIHealth]("connection refused")
			}
		}
		d := diagnose.Diagnose(w.Facts)
		f, found := find(d, rules.APIDown)
		if _, killed := find(d, rules.OutOfMemory); !found || !killed || slices.Contains(f.CausedBy, rules.OutOfMemory) != c.want {
			t.Errorf("%s: found = %t, kill found = %t, caused by %v; want caused by the kill = %t", c.reason, found, killed, f.CausedBy, c.want)
		}
	}
}

// Without a log, an API server that exits after 20 seconds possibly cannot reach etcd, and one that
// exits at once possibly has a bad flag. A readable log takes precedence.
func TestAPIServerRunTimeSuggestsCause(t *testing.T) {
	for name, x := range map[string]struct {
		exit    int
		seconds float64
		want    rules.Code
	}{
		"at once": {1, 0.6, rules.APIBadFlag}, "twenty seconds": {1, 20.9, rules.APIEtcdUnreachable},
		"in between": {1, 9, ""}, "a minute": {1, 66, ""}, "killed": {137, 20.9, ""}, "clean exit": {0, 0.6, ""},
	} {
		w := unready(stories.HealthyControlPlane(), "m2").NoLog("m2", "kube-apiserver").Exited("m2", "kube-apiserver", "Error", x.exit, x.seconds)
		d := diagnose.Diagnose(w.Facts)
		for _, c := range []rules.Code{rules.APIBadFlag, rules.APIEtcdUnreachable} {
			f, found := find(d, c)
			if found != (c == x.want) || found && (f.Confidence != rules.Possible || len(f.Against) == 0) {
				t.Errorf("%s: %s found = %t (%+v), want only %q as possible", name, c, found, f, x.want)
			}
		}
		if f, found := find(d, rules.APIDown); !found || !strings.Contains(strings.Join(f.Evidence, "\n"), "the last run of kube-apiserver ended") {
			t.Errorf("%s: got evidence %v, want it to describe the last exit", name, f.Evidence)
		}
	}
	w := unready(stories.HealthyControlPlane(), "m2").Exited("m2", "kube-apiserver", "Error", 1, 0.6)
	for i, l := range w.Node("m2").Logs {
		if l.Component == "kube-apiserver" {
			w.Node("m2").Logs[i].Newest = w.Facts.At.Add(-time.Minute)
		}
	}
	if d := diagnose.Diagnose(w.Facts); has(d.Findings, rules.APIBadFlag) || has(d.Findings, rules.APIEtcdUnreachable) {
		t.Errorf("with a readable log that shows no cause: got %v, want no guess from the run time", d.Findings)
	}
}

// etcd's exit code is explained in the evidence, even if the member's files are intact.
func TestEtcdExitCodeEvidence(t *testing.T) {
	for exit, want := range map[int]string{1: "a fatal error", 2: "a panic or a memory fault"} {
		w := stories.HealthyControlPlane().Dead("m2").Exited("m2", "etcd", "Error", exit, 1.2)
		f, found := find(diagnose.Diagnose(w.Facts), rules.MemberStopped)
		if !found || !strings.Contains(strings.Join(f.Evidence, "\n"), want) {
			t.Errorf("exit code %d: found = %t with evidence %v, want %q", exit, found, f.Evidence, want)
		}
	}
}

// The confidence of a missing image depends on the kubelet's log and on the runtime's image list.
func TestImageMissingConfidence(t *testing.T) {
	idle := func(w *stories.World) { delete(w.Kube("m2").Running.Value, "kube-scheduler") }
	absent := func(w *stories.World) { w.Image("m2", "kube-scheduler").Present = false }
	said := func(w *stories.World) { w.Logged("m2", "kubelet", cluster.CauseImage, 2) }
	for name, x := range map[string]struct {
		changes []func(*stories.World)
		want    rules.Confidence
	}{
		"logged, and absent":            {[]func(*stories.World){idle, absent, said}, rules.Certain},
		"absent":                        {[]func(*stories.World){idle, absent}, rules.Likely},
		"absent, and its pod runs":      {[]func(*stories.World){absent}, ""},
		"absent for another pod":        {[]func(*stories.World){idle, func(w *stories.World) { w.Image("m2", "etcd").Present = false }}, ""},
		"the sandbox's":                 {[]func(*stories.World){idle, said, func(w *stories.World) { w.Image("m2", "sandbox").Present = false }}, rules.Certain},
		"the sandbox's, and all run":    {[]func(*stories.World){func(w *stories.World) { w.Image("m2", "sandbox").Present = false }}, ""},
		"logged, and all are there now": {[]func(*stories.World){idle, said}, rules.Possible},
		"logged, and the image list is unknown": {[]func(*stories.World){idle, said, func(w *stories.World) { w.Kube("m2").Images = cluster.Unknown[[]cluster.Image]("no socket") }},
			rules.Likely},
		"absent, and no kubelet pulls": {[]func(*stories.World){idle, absent, func(w *stories.World) {
			w.Kube("m2").Kubelet = cluster.Is(cluster.ServiceFacts{Unit: "kubelet", Active: "inactive", Process: cluster.Is(false), Answers: cluster.Is(false)})
		}}, ""},
	} {
		w := stories.HealthyControlPlane()
		for _, change := range x.changes {
			change(w)
		}
		f, found := find(diagnose.Diagnose(w.Facts), rules.ImageMissing)
		if found != (x.want != "") || f.Confidence != x.want {
			t.Errorf("%s: found = %t with confidence %q, evidence %v and doubts %v; want %q", name, found, f.Confidence, f.Evidence, f.Against, x.want)
		}
	}
}

// A passing health endpoint never removes a finding, and a failing one is added to the evidence.
func TestPassingHealthRemovesNoFinding(t *testing.T) {
	for _, x := range stories.Fixtures() {
		w := stories.HealthyControlPlane()
		x.Break(w)
		with := diagnose.Diagnose(w.Facts)
		for i := range w.Facts.Hosts {
			for j := range w.Facts.Hosts[i].Members {
				w.Facts.Hosts[i].Members[j].Health = nil
			}
		}
		without := diagnose.Diagnose(w.Facts)
		if isHealthy(with) && !isHealthy(without) {
			t.Errorf("%s: a passing health endpoint made the cluster healthy", x.Code)
		}
		for _, f := range without.Findings {
			if _, still := find(with, f.Code); !still {
				t.Errorf("%s: %s disappears when the health endpoint passes", x.Code, f.Code)
			}
		}
	}
	w := stories.HealthyControlPlane()
	w.Member("m2").Live = cluster.WithReason(cluster.ReasonSilent, cluster.Unknown[cluster.LiveMember]("context deadline exceeded"))
	w.Member("m2").Health[0].Ready = cluster.Is(cluster.APIHealth{Status: 503, Failed: []string{"linearizable_read"}, Passed: 2})
	f, found := find(diagnose.Diagnose(w.Facts), rules.MemberStuck)
	if !found || !strings.Contains(strings.Join(f.Evidence, "\n"), "/readyz: failed: linearizable_read") {
		t.Errorf("found = %t with evidence %v, want the failed readyz check", found, f.Evidence)
	}
}

// Unresponsive members on overloaded hosts may only be slow. Observing again is harmless, but a
// restart may not be.
func TestUnresponsiveMemberOnOverloadedHost(t *testing.T) {
	for name, x := range map[string]struct {
		change func(*stories.World, string)
		want   rules.Confidence
		next   string
	}{
		"busy": {func(w *stories.World, n string) { w.Node(n).Pressure.Value.CPU.Value.Some = 91 }, rules.Likely, "salvor diagnose"},
		"idle": {func(*stories.World, string) {}, rules.Certain, "salvor recover"},
		"busy and stopped by a signal": {func(w *stories.World, n string) {
			w.Node(n).Pressure.Value.CPU.Value.Some = 91
			w.Member(n).Process.Value.Frozen = true
		}, rules.Certain, "salvor recover"},
		"its disk is busy": {func(w *stories.World, n string) {
			w.Node(n).Pressure.Value.IO = cluster.Is(cluster.Pressure{Some: 90, Full: 60})
		}, rules.Likely, "salvor diagnose"},
		"busy, and the connection is refused": {func(w *stories.World, n string) {
			w.Node(n).Pressure.Value.CPU.Value.Some = 91
			w.Member(n).Live = cluster.WithReason(cluster.ReasonRefused, cluster.Unknown[cluster.LiveMember]("connect: connection refused"))
		}, rules.Certain, "salvor recover"},
	} {
		w := stories.HealthyControlPlane()
		for _, n := range []string{"m1", "m2", "m3"} {
			w.Member(n).Live = cluster.WithReason(cluster.ReasonSilent, cluster.Unknown[cluster.LiveMember]("context deadline exceeded"))
			x.change(w, n)
		}
		w.NoEtcd()
		d := diagnose.Diagnose(w.Facts)
		f, found := find(d, rules.MemberStuck)
		if !found || f.Confidence != x.want || d.Next != x.next {
			t.Errorf("%s: found = %t with confidence %s, scenario %s and next %q; want %s and %q", name, found, f.Confidence, d.Scenario, d.Next, x.want, x.next)
		}
	}
}
