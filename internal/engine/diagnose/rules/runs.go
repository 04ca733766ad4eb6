package rules

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// How many seconds a failing API server runs before it exits (measured with Kubernetes 1.36). With an
// unknown flag it exits at once. If it cannot reach etcd, it exits after 20 seconds.
const (
	badFlagExit                    = 2.0
	etcdTimeoutMin, etcdTimeoutMax = 18.0, 30.0
)

// doubtAboutBadFlag returns the reason to doubt a bad flag that is inferred only from the run time.
func doubtAboutBadFlag() i18n.Text {
	return i18n.Textf("its log cannot be read; the only evidence is that it exited at once, which a missing certificate file also causes")
}

// doubtAboutEtcdTimeout returns the reason to doubt an unreachable etcd that is inferred only from the run time.
func doubtAboutEtcdTimeout() i18n.Text {
	return i18n.Textf("its log cannot be read; the only evidence is how long it ran")
}

// unitsAndContainers returns a host's systemd units and containers for the given components, or for all.
func unitsAndContainers(h cluster.HostFacts, components ...string) []cluster.Run {
	var out []cluster.Run
	for _, r := range slices.Concat(h.Node.Units.Value, h.Node.Containers.Value) {
		if len(components) == 0 || slices.Contains(components, r.Component) {
			out = append(out, r)
		}
	}
	return out
}

// recentExits returns a host's units and containers whose last run ended recently.
func recentExits(v view.Cluster, host string, components ...string) []cluster.Run {
	h, _ := v.Facts.Host(host)
	now := clockOf(v, h)
	return slices.DeleteFunc(unitsAndContainers(h, components...), func(r cluster.Run) bool {
		return !r.Last.OK || now.Sub(r.Last.Value.Ended) > logMaxAge
	})
}

// describeExit describes how the last run of a unit or container ended.
func describeExit(r cluster.Run) i18n.Text {
	e := r.Last.Value
	how := i18n.Textf("exit code %d", e.Exit)
	switch {
	case e.OutOfMemory():
		how = i18n.Textf("exit code %d, out of memory", e.Exit)
	case e.Killed():
		how = i18n.Textf("exit code %d, SIGKILL from an unknown sender", e.Exit)
	case e.Exit == 2 && r.Component == "etcd":
		how = i18n.Textf("exit code %d, an unknown flag, a panic or a memory fault", e.Exit)
	case e.Exit == 1 && r.Component == "etcd":
		how = i18n.Textf("exit code %d, a fatal error", e.Exit)
	}
	return i18n.Textf("%s: the last run of %s ended at %s after %.1f s with %s (%s); restarted %d {time|times}, now %s", r.Source, r.Component, formatTime(e.Ended), e.Seconds, how,
		e.Reason, r.Restarts, r.State)
}

// lastExitEvidence returns a function that describes how a component last exited on an occurrence's host.
func lastExitEvidence(component string) func(view.Cluster, occurrence) []i18n.Text {
	return func(v view.Cluster, s occurrence) []i18n.Text {
		var out []i18n.Text
		host := HostOf(v, s.subject)
		for _, r := range recentExits(v, host, component) {
			mine := r.Member == "" || r.Member == s.subject || host == s.subject
			if line := describeExit(r); mine && !containsText(s.evidence, line) {
				out = append(out, line)
			}
		}
		return out
	}
}

// runsNow reports whether a unit or container is currently running.
func runsNow(r cluster.Run) bool {
	return strings.HasPrefix(r.State, "running") || strings.HasPrefix(r.State, "active")
}

// justExited reports whether a run ended within logFreshAge.
func justExited(v view.Cluster, h cluster.HostFacts, r cluster.Run) bool {
	return clockOf(v, h).Sub(r.Last.Value.Ended) <= logFreshAge
}

// shortLivedAPIServers finds the API servers that are not ready, have no readable log, and last
// exited with code 1 after running for between from and to seconds.
func shortLivedAPIServers(v view.Cluster, from, to float64) []occurrence {
	var out []occurrence
	for _, k := range kubeHosts(v) {
		if apiReady(v, k.host) || hasLog(v, k.host, "kube-apiserver") {
			continue
		}
		for _, r := range recentExits(v, k.host, "kube-apiserver") {
			e := r.Last.Value
			if e.Exit == 1 && e.Seconds >= from && e.Seconds < to && k.now.Sub(e.Ended) < logFreshAge && !runsNow(r) {
				out = append(out, occurrenceOf(k.host, []any{r.Component, i18n.Textf("exit code 1 after %.1f s", e.Seconds)}, describeExit(r)))
			}
		}
	}
	return out
}

// hasLog reports whether a component's log on a host could be read.
func hasLog(v view.Cluster, host, component string) bool {
	h, _ := v.Facts.Host(host)
	return slices.ContainsFunc(h.Node.Logs, func(l cluster.LogFacts) bool { return l.Component == component && l.Signs.OK && !l.Newest.IsZero() })
}

// rateByRunTime rates an occurrence by its log lines. Without any, the only evidence is how long the
// API server ran, which makes it possible.
func rateByRunTime(against i18n.Text) func(view.Cluster, occurrence) (Confidence, []i18n.Text) {
	return func(v view.Cluster, s occurrence) (Confidence, []i18n.Text) {
		if len(s.logs) == 0 {
			return Possible, []i18n.Text{against}
		}
		return rateByLogAge(v, s)
	}
}
