package logscan

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/redact"
)

// Errors is what the end of a program's log says about its failure.
type Errors struct {
	// Fatal is the last message with which it exited, at FatalAt.
	Fatal   string
	FatalAt time.Time
	// Ended is true if the log ends with that exit.
	Ended bool
	// Recent has the distinct other errors of the last minute, newest first.
	Recent []string
}

var (
	// sourcePrefix is what a container runtime or the journal puts before a line.
	sourcePrefix = regexp.MustCompile(`^\d{4}-\d\d-\d\dT\S+ (?:(?:stdout|stderr) [FP]|\S+ (\S+?)(?:\[\d+\])?:) ?`)
	klogLevel    = regexp.MustCompile(`^([IWEF])\d{4} [\d:.]+ +\d+ \S+:\d+\] `)
	logrusLine   = regexp.MustCompile(`^time="[^"]*" level=(\w+) msg=`)
	// exitLine matches what programs print when they exit before, or instead of, logging.
	exitLine = regexp.MustCompile(`^(?:[Ee]rror|containerd|panic|fatal error|failed to start daemon|Incorrect Usage): |^` + unknownFlag + `|^unable to configure the Docker|^\[ALERT\]|^(?:stat|open) /|^invalid `)
	// exitMessage matches the klog errors after which a Kubernetes program exits.
	exitMessage = regexp.MustCompile(`^"(?:command failed|Failed to (?:run kubelet|load kubelet config file|parse kubelet flag|start ContainerManager|start cAdvisor))"`)
	errorField  = regexp.MustCompile(`^("(?:[^"\\]|\\.)*")(?:.*? err(?:or)?=("(?:[^"\\]|\\.)*"))?`)
	// aboutLease matches the errors of a controller that has really lost its lease.
	aboutLease = regexp.MustCompile(`(?i)\bleases?\b|\block\b|leaderelection|cancel|deadline|timeout|timed out|refused`)
	// noise matches harmless errors, most of which the kubelet logs all the time while the API server is down.
	noise = regexp.MustCompile(`https://\S+/apis?/.*(?:connection refused|EOF|reset by peer|imeout|deadline exceeded)|node \\?"\S+ not found|CrashLoopBackOff|[Ee]viction manager|mirror pod|Nameserver limits|ttrpc: closed|removing old endpoints|[Cc]ontainer stats|ContainerStatus (?:from runtime|for )|is empty, ignoring`)
)

const (
	maxErrors = 6
	// exitTime is how long a program may go on logging after its fatal error.
	exitTime = 2 * time.Second
	// shutdownTime is how soon after a fatal error a controller gives up its lease, which is the last thing that it logs.
	shutdownTime = 100 * time.Millisecond
)

// LastErrors reads the end of a journal or a container's log. The messages have no prefixes and no secrets.
func LastErrors(log []byte, now time.Time) (e Errors) {
	var newest, leaseEnded time.Time
	for _, line := range slices.Backward(strings.Split(strings.ToValidUTF8(string(log), "?"), "\n")) {
		at := timeOf(line)
		text, level := parseLine(line)
		if text == "" || at.IsZero() {
			continue
		}
		newest = cmp.Or(newest, at)
		if newest.Sub(at) > time.Minute {
			break
		}
		if level == "error" && at.Equal(newest) && strings.Contains(strings.ToLower(text), "leaderelection lost") {
			leaseEnded = at
		}
		endsLease := level == "error" && !leaseEnded.IsZero() && leaseEnded.Sub(at) < shutdownTime && !aboutLease.MatchString(text) && !isNoise(text)
		if (level == "fatal" || endsLease) && e.Fatal == "" {
			e.Fatal, e.FatalAt, e.Ended = shorten(text), at, newest.Sub(at) <= exitTime
		}
		current := e.Ended || e.Fatal == "" && now.Sub(at) < time.Minute
		if level == "error" && current && len(e.Recent) < maxErrors && !isNoise(text) && !slices.Contains(e.Recent, shorten(text)) {
			e.Recent = append(e.Recent, shorten(text))
		}
	}
	return e
}

// parseLine returns a line's message, and "fatal", "error" or another level. It skips systemd's routine messages.
func parseLine(line string) (text, level string) {
	prefix := sourcePrefix.FindStringSubmatch(line)
	if prefix == nil {
		return "", ""
	}
	text = line[len(prefix[0]):]
	if prefix[1] == "systemd" || strings.HasPrefix(prefix[1], "(") {
		if containsAny(text, "Failed at step", "Failed to load environment files", "Refusing") {
			return text, "fatal"
		}
		return "", ""
	}
	if m := klogLevel.FindStringSubmatch(text); m != nil {
		text, level = text[len(m[0]):], map[string]string{"E": "error", "F": "fatal"}[m[1]]
		if level == "error" && exitMessage.MatchString(text) {
			level = "fatal"
		}
		if _, why, isDial := strings.Cut(text, "Err: connection error: desc = "); isDial && !strings.Contains(why, "cancel") { // to etcd
			return withoutFields(why), "error"
		}
		return withoutFields(text), level
	}
	if m := logrusLine.FindStringSubmatch(text); m != nil {
		if strings.Contains(text, "failed to load plugin") && strings.Contains(text, ".cri") { // containerd goes on without it
			m[1] = "error"
		}
		return withoutFields(text[len(m[0]):]), m[1]
	}
	var zap struct{ Level, Msg, Error string }
	if json.Unmarshal([]byte(text), &zap) == nil && zap.Msg != "" {
		if zap.Level == "panic" || zap.Msg == "failed to verify flags" {
			zap.Level = "fatal"
		}
		return strings.TrimSuffix(zap.Msg+": "+zap.Error, ": "), zap.Level
	}
	if exitLine.MatchString(text) {
		return strings.TrimPrefix(text, "Error: "), "fatal"
	}
	return text, ""
}

// withoutFields reduces a structured message to its text and its error.
func withoutFields(text string) string {
	m := errorField.FindStringSubmatch(text)
	if m == nil {
		return text
	}
	message, _ := strconv.Unquote(m[1])
	cause, _ := strconv.Unquote(m[2])
	if cause != "" && slices.Contains([]string{"command failed", "Unhandled Error", "Error syncing pod, skipping"}, message) {
		return strings.ReplaceAll(cause, `\"`, `"`)
	}
	return strings.TrimSuffix(message+": "+cause, ": ")
}

// shorten redacts a message and keeps both its ends, because a wrapped error has its cause last.
func shorten(text string) string {
	const head, tail = 140, 220
	text = strings.Join(strings.Fields(strings.ToValidUTF8(string(redact.Secrets([]byte(text))), "?")), " ")
	if len(text) <= head+tail {
		return text
	}
	return strings.ToValidUTF8(text[:head]+" … "+text[len(text)-tail:], "")
}

// isNoise reports whether an error is harmless. A failed lookup or proxy is not, even if it quotes a refused connection.
func isNoise(text string) bool {
	return strings.HasPrefix(text, "Authorization error") || noise.MatchString(text) && UnresolvedName(text) == "" && !FailsAtProxy(text)
}
