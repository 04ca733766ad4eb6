package rules

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/host/logscan"
)

// A log line is ignored once it is older than logMaxAge. It makes a cause likely only while it is
// newer than logFreshAge.
const (
	logMaxAge   = 2 * time.Hour
	logFreshAge = 15 * time.Minute
)

// logMatch is a recognized log message, with the host and component that logged it.
type logMatch struct {
	host, subject, component, source string
	// fromEarlierRun is true if an earlier run of the component logged it.
	fromEarlierRun bool
	logged         cluster.LogMatch
	now            time.Time
}

// logMatches returns the recent log messages that indicate any of the given causes.
func logMatches(v view.Cluster, causes ...cluster.Cause) []logMatch {
	var out []logMatch
	for _, h := range v.Facts.Hosts {
		now := clockOf(v, h)
		for _, l := range h.Node.Logs {
			for _, s := range l.Signs.Value {
				if !l.Signs.OK || s.Cleared || !slices.Contains(causes, s.Cause) || (!s.Last.IsZero() && now.Sub(s.Last) > logMaxAge) {
					continue
				}
				subject := h.Name
				if l.Member != "" {
					subject = l.Member
				}
				out = append(out, logMatch{h.Name, subject, l.Component, l.Source, l.Previous, s, now})
			}
		}
	}
	return out
}

// clockOf returns the time on a host, or on the coordinator if that is unknown.
func clockOf(v view.Cluster, h cluster.HostFacts) time.Time {
	if h.Reached.OK && !h.Reached.Value.Clock.IsZero() {
		return h.Reached.Value.Clock
	}
	return v.Facts.At
}

// evidence formats the message with its source, count and last time.
func (s logMatch) evidence() i18n.Text {
	if s.logged.Last.IsZero() {
		return view.Prefixed(s.source, i18n.Verbatim(fmt.Sprintf("%d×: %s", s.logged.Count, s.logged.Sample)))
	}
	return i18n.Textf("%s: %d×, last at %s: %s", s.source, s.logged.Count, formatTime(s.logged.Last), s.logged.Sample)
}

// groupBySubject returns one occurrence for each subject that has log matches.
func groupBySubject(all []logMatch) []occurrence {
	out := make([]occurrence, len(all))
	for i, s := range all {
		out[i] = occurrenceOf(s.subject, []any{s.component, s.message()}, s.evidence())
		out[i].logs = []logMatch{s}
	}
	return mergeBySubject(out)
}

// findInLogs returns a detector for hosts or members whose logs indicate one of the causes.
func findInLogs(causes ...cluster.Cause) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence { return groupBySubject(logMatches(v, causes...)) }
}

// findInKernelLog returns a detector for hosts whose kernel log indicates one of the causes.
func findInKernelLog(causes ...cluster.Cause) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		var out []logMatch
		for _, h := range v.Facts.Hosts {
			now := clockOf(v, h)
			for _, s := range h.Node.Kernel.Value {
				if h.Node.Kernel.OK && slices.Contains(causes, s.Cause) && (s.Last.IsZero() || now.Sub(s.Last) <= logMaxAge) {
					out = append(out, logMatch{h.Name, h.Name, "kernel", "kernel", false, s, now})
				}
			}
		}
		return groupBySubject(out)
	}
}

// rateByLogAge rates a cause that only log lines show. It is likely if they are fresh, and possible
// if they are old or have no timestamp.
func rateByLogAge(_ view.Cluster, s occurrence) (Confidence, []i18n.Text) {
	var newest, now time.Time
	for _, l := range s.logs {
		if l.logged.Last.After(newest) {
			newest, now = l.logged.Last, l.now
		}
	}
	switch {
	case newest.IsZero():
		return Possible, []i18n.Text{i18n.Textf("the log lines have no timestamp and may be old")}
	case now.Sub(newest) > logFreshAge:
		return Possible, []i18n.Text{i18n.Textf("the last matching log line is %s old", now.Sub(newest).Round(time.Minute))}
	}
	return Likely, nil
}

// fromComponents returns the log matches of the named components.
func fromComponents(all []logMatch, names ...string) []logMatch {
	return slices.DeleteFunc(all, func(s logMatch) bool { return !slices.Contains(names, s.component) })
}

// repeatInterval is the longest time between two log lines about an ongoing problem. Informers and
// leader elections retry every few seconds.
const repeatInterval = 2 * time.Minute

// isStale reports whether the message would have been logged again if the problem still existed.
func (s logMatch) isStale() bool {
	return !s.logged.Last.IsZero() && s.now.Sub(s.logged.Last) > repeatInterval
}

// recentCount returns how often the message was logged in the two minutes up to its last line.
func (s logMatch) recentCount() int { return s.logged.Count - s.logged.Earlier }

// isPast reports whether the message is stale or comes from an earlier run.
func (s logMatch) isPast() bool { return s.fromEarlierRun || s.isStale() }

// warmUp is how long an API server may take after its start to load RBAC roles and fill its caches.
// It rejects clients until then.
const warmUp = time.Minute

// loggedDuringWarmUp reports whether a message was last logged before an API server had warmed up:
// either the one on the same host, or one that is now ready. It compares ages instead of times,
// because the hosts' clocks may differ.
func loggedDuringWarmUp(v view.Cluster, s logMatch) bool {
	return !s.logged.Last.IsZero() && slices.ContainsFunc(kubeHosts(v), func(k kubeHost) bool {
		since := k.facts.Running.Value["kube-apiserver"].Since
		ageAtLastLine := k.now.Sub(since) - s.now.Sub(s.logged.Last) // of the API server
		return !since.IsZero() && (k.host == s.host || apiReady(v, k.host)) && ageAtLastLine < warmUp
	})
}

// loggedAtStartBeforeOutage is loggedDuringWarmUp for an outage in which the host's API server has exited.
// Its start time is then unknown, so the start of its log, of the client or of the client's log is used.
func loggedAtStartBeforeOutage(v view.Cluster, s logMatch) bool {
	k, ok := kubeHostNamed(v, s.host)
	if !ok || s.logged.Last.IsZero() || apiResponds(v, s.host) {
		return false
	}
	if slices.ContainsFunc(kubeHosts(v), func(other kubeHost) bool { return apiReady(v, other.host) }) {
		return false // that one may still be rejecting the client
	}
	starts := []time.Time{k.facts.Running.Value[s.component].Since}
	for _, l := range k.node.Logs {
		if l.Component == "kube-apiserver" || l.Component == s.component {
			starts = append(starts, l.Oldest)
		}
	}
	return s.logged.Last.Sub(slices.MaxFunc(starts, time.Time.Compare)) < warmUp
}

// startedSince reports whether the component is running and was started after it logged s.
func startedSince(v view.Cluster, s logMatch) bool {
	k, _ := kubeHostNamed(v, s.host)
	return !s.logged.Last.IsZero() && k.facts.Running.Value[s.component].Since.After(s.logged.Last)
}

// startupTime is longer than a process runs if it fails during startup.
const startupTime = time.Minute

// laterRunSucceeded reports whether a later run of the same component got past its startup. The
// error s is then not the reason why the component is down now.
func laterRunSucceeded(v view.Cluster, s logMatch) bool { return laterRunLasted(v, s, startupTime) }

func laterRunLasted(v view.Cluster, s logMatch, atLeast time.Duration) bool {
	h, _ := v.Facts.Host(s.host)
	return !s.logged.Last.IsZero() && slices.ContainsFunc(h.Node.Logs, func(l cluster.LogFacts) bool {
		return l.Component == s.component && (l.Member == "" || l.Member == s.subject) && l.Oldest.After(s.logged.Last) && l.Newest.Sub(l.Oldest) > atLeast
	})
}

// findRepeated returns a detector for a cause that is logged repeatedly for as long as it lasts.
func findRepeated(cause cluster.Cause) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		return groupBySubject(slices.DeleteFunc(logMatches(v, cause), logMatch.isStale))
	}
}

// ongoingErrors returns the errors that API clients have logged at least minCount times and that have not
// stopped. A client that is still rejected logs the error again, so a later observation finds it.
func ongoingErrors(v view.Cluster, cause cluster.Cause, minCount int) []logMatch {
	return slices.DeleteFunc(logMatches(v, cause), func(s logMatch) bool {
		return s.recentCount() < minCount || s.isStale() || loggedDuringWarmUp(v, s) || loggedAtStartBeforeOutage(v, s) || startedSince(v, s)
	})
}

// mergeBySubject combines occurrences that have the same subject.
func mergeBySubject(all []occurrence) []occurrence {
	var out []occurrence
	at := map[string]int{}
	for _, s := range all {
		if i, ok := at[s.subject]; ok {
			o := &out[i]
			o.evidence, o.logs, o.confidence = append(o.evidence, s.evidence...), append(o.logs, s.logs...), cmp.Or(o.confidence, s.confidence)
			continue
		}
		at[s.subject] = len(out)
		out = append(out, s)
	}
	return out
}

// How often a message must be logged to count. Each of them is normal in small numbers.
const (
	minConflicts      = 50 // update conflicts between controllers
	minRegressions    = 5  // a client that is ahead of the API server; a cache that lags briefly logs it once
	minRejections     = 3  // a rejected client
	minLateHeartbeats = 5  // a late heartbeat
	minRejectedTokens = 10 // rejected tokens; fewer may be a single user's old token
)

// loggedAtLeast returns the log matches with a count of minCount or more.
func loggedAtLeast(all []logMatch, minCount int) []logMatch {
	return slices.DeleteFunc(all, func(s logMatch) bool { return s.logged.Count < minCount })
}

// message returns the log line for use in a sentence. The evidence keeps the whole line.
func (s logMatch) message() string { return logscan.Message(s.logged.Sample) }
