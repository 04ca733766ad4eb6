// Package logscan finds the messages that prove the cause of a failure in the logs of etcd, the
// Kubernetes components, the container runtime and the kernel. It does not read the logs.
package logscan

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/base/substring"
)

const sampleLength = 300

// commandLine marks the line in which etcd logs its arguments.
const commandLine = `"msg":"Running: "`

// Scan counts the known causes in the last run of a log, and stores them in f.
func Scan(f *cluster.LogFacts, b []byte) {
	text := strings.ToValidUTF8(string(b), "?")
	scanLines(f, lastRun(f.Component, strings.Split(text, "\n"), time.Now()), patternsIn(substring.NewIndex(text)))
}

func scanLines(f *cluster.LogFacts, lines []string, table []pattern) {
	matches := map[cluster.Cause]*cluster.LogMatch{}
	times := map[cluster.Cause][]time.Time{}
	var order []cluster.Cause
	lastFatal := ""
	var errs errorTracker
	for _, line := range lines {
		if line == "" {
			continue
		}
		at := timeOf(line)
		if f.Oldest.IsZero() {
			f.Oldest = at
		}
		if at.After(f.Newest) {
			f.Newest = at
		}
		if at.IsZero() {
			at = f.Newest // a line without a timestamp, as in a panic, is as old as the lines before it
		}
		if isFatal(line) {
			lastFatal = line
		}
		causes := causesOf(table, f.Component, line)
		if f.Component == "etcd" {
			errs.add(line, at, len(causes) > 0)
		}
		for _, cause := range causes {
			s := matches[cause]
			if s == nil {
				s = &cluster.LogMatch{Cause: cause}
				matches[cause] = s
				order = append(order, cause)
			}
			s.Count++
			times[cause] = append(times[cause], at)
			s.Sample, s.Names, s.Last = line, cluster.NamesInLogLine(cause, line), at
		}
	}
	signs := []cluster.LogMatch{}
	for _, c := range order {
		s := matches[c]
		s.Sample = sample(s.Sample)
		for _, at := range times[c] {
			if s.Last.Sub(at) > cluster.RecentWindow {
				s.Earlier++
			}
		}
		signs = append(signs, *s)
	}
	f.Signs, f.LastError = cluster.Is(signs), errs.unexplained()
	if lastFatal != "" {
		f.Fatal = sample(lastFatal)
	}
}

// isStartLine reports whether line is one that a component logs at startup. Everything before the
// last such line belongs to an earlier run.
func isStartLine(line string) bool {
	return containsAny(line, "starting etcd\"", commandLine, "etcd Version:", "Starting kubelet.", "starting containerd", "Started kubelet", "Started kubelet.service")
}

func containsAny(line string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(s string) bool { return strings.Contains(line, s) })
}

// crashWithin is how long after its start an etcd in a crash loop may still be running.
const crashWithin = 15 * time.Second

// lastRun returns the lines of a component's last run. If etcd has only just been restarted
// after a fatal error, it returns the run before too, since the error may not have recurred yet.
func lastRun(component string, lines []string, now time.Time) []string {
	if component != "etcd" && component != "kubelet" && component != "containerd" {
		return lines
	}
	lastStart, crashedStart := 0, -1 // where the last run began, and a crashed run just before it, if any
	for i, l := range lines {
		if isStartLine(l) {
			// A run has several first lines, so the fatal one decides where the crashed run began.
			if slices.ContainsFunc(lines[lastStart:i], isFatal) {
				crashedStart = lastStart
			} else if timeOf(l).Sub(timeOf(lines[lastStart])) > crashWithin {
				crashedStart = -1
			}
			lastStart = i
		}
	}
	undecided := !slices.ContainsFunc(lines[lastStart:], func(l string) bool { return isFatal(l) || strings.Contains(l, servingLine) })
	if component == "etcd" && crashedStart >= 0 && undecided && now.Sub(timeOf(lines[lastStart])) < crashWithin {
		return lines[crashedStart:]
	}
	return lines[lastStart:]
}

// isFatal reports whether a line reports a crash.
func isFatal(line string) bool {
	return strings.HasPrefix(line, "panic: ") || containsAny(line, `"level":"fatal"`, `"level":"panic"`, "fatal error: ", "SIGBUS", "level=fatal", " F | ", " C | ")
}

// sample returns a log line redacted and shortened, for use as evidence.
func sample(line string) string {
	line = string(redact.Secrets([]byte(strings.TrimSpace(line))))
	if len(line) > sampleLength {
		line = strings.ToValidUTF8(line[:sampleLength], "") + "…"
	}
	return line
}

// timestampPattern matches the timestamps at the start of CRI, zap and journal lines.
var timestampPattern = regexp.MustCompile(`\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z|[+-]\d\d:?\d\d)?`)

// timeOf returns the first timestamp in a line, or the zero time if there is none.
func timeOf(line string) time.Time {
	text := timestampPattern.FindString(line[:min(len(line), 120)])
	if text == "" {
		return time.Time{}
	}
	text = strings.Replace(strings.Replace(text, " ", "T", 1), ",", ".", 1)
	for _, form := range []string{time.RFC3339Nano, "2006-01-02T15:04:05.999999999-0700", "2006-01-02T15:04:05.999999999"} {
		if t, err := time.Parse(form, text); err == nil {
			return t.UTC()
		}
	}
	return time.Time{}
}
