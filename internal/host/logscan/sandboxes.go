package logscan

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

var (
	sandboxLine = regexp.MustCompile(`"Failed to create sandbox for pod" err=("(?:[^"\\]|\\.)*").* pod="([^"]+)"`)
	// sandboxWrapper is what the kubelet and the runtime put before the cause.
	sandboxWrapper = regexp.MustCompile(`^.*?rpc error: code = \w+ desc = | ?"[0-9a-f]{64}"`)
	// passingSandbox matches the failures of a pod that was deleted or retried meanwhile.
	passingSandbox = regexp.MustCompile(`failed to reserve|context canceled`)
	// podNetwork matches the failures of a network plugin, and ownNetwork those of what only one pod has asked it for.
	podNetwork = regexp.MustCompile(`(?i)set ?up network|network ?plugin|pod network`)
	ownNetwork = regexp.MustCompile(`(?i)network-?attachment|annotation|host ?port|bandwidth`)

	// plainError matches an error in a log without levels that parseLine knows.
	plainError = regexp.MustCompile(`\[(?:ERROR|FATAL)\]|[Ff]ailed to (?:list|watch)`)
	apiAccess  = regexp.MustCompile(`Unauthorized|asked for the client to provide credentials|x509: `)

	staleBridge         = regexp.MustCompile(`"([\w.-]+)" already has an IP address different from`)
	failedPlugin        = regexp.MustCompile(`plugin type="([\w.-]+)".* failed \(add\)`)
	missingPlugin       = regexp.MustCompile(`failed to find plugin "([\w.-]+)" in path \[(/[^\] ]+)`)
	exhaustedRange      = regexp.MustCompile(`no IP addresses available in range set: ([\da-f.:]+)-([\da-f.:]*[\da-f])`)
	missingSandboxImage = regexp.MustCompile(`failed to (?:get sandbox|pull) image "([^"]+)"`)
	lostSnapshot        = regexp.MustCompile(`(?:parent snapshot|missing parent|snapshot \S+ does not exist).*not found|snapshots/\d+\S*: no such file|target snapshot \S+ already exists`)
)

// SandboxFailures returns one failure for each time that a kubelet's log says it could not create a sandbox.
func SandboxFailures(kubeletLog []byte, node string) (all []cluster.SandboxFailure) {
	for line := range strings.Lines(string(kubeletLog)) {
		if m := sandboxLine.FindStringSubmatch(line); m != nil {
			message, _ := strconv.Unquote(m[1]) // the pattern matches a quoted string
			at := timeOf(line)
			all = append(all, cluster.SandboxFailure{Node: node, Pod: m[2], Error: message, Attempts: 1, First: at, Last: at})
		}
	}
	return all
}

// SandboxCause returns the cause in the error of a sandbox, without secrets. It is empty for a failure that passes by itself.
func SandboxCause(message string) string {
	if passingSandbox.MatchString(message) {
		return ""
	}
	return shorten(sandboxWrapper.ReplaceAllString(message, ""))
}

// IsPodNetworkFailure reports whether a sandbox failed because of the network that all pods use.
func IsPodNetworkFailure(message string) bool {
	return podNetwork.MatchString(message) && !ownNetwork.MatchString(message)
}

// MissingPlugin returns the CNI plugin that an error says is missing, and the directory that should have it.
func MissingPlugin(message string) (name, dir string) {
	if m := missingPlugin.FindStringSubmatch(message); m != nil {
		return m[1], m[2]
	}
	return "", ""
}

// MissingPluginError returns the error with which a runtime fails if none of its directories has a CNI plugin.
func MissingPluginError(name string, dirs []string) string {
	return fmt.Sprintf("failed to find plugin %q in path %s", name, dirs)
}

// FailedPlugin returns the type of the CNI plugin that cannot add a pod, or "".
func FailedPlugin(message string) string {
	return cmp.Or(firstGroup(failedPlugin, message), firstGroup(missingPlugin, message))
}

// MissingSandboxImage returns the image that the error of a sandbox says containerd cannot pull, or "".
func MissingSandboxImage(message string) string { return firstGroup(missingSandboxImage, message) }

// StaleBridge returns the bridge that still has an address from an earlier pod network, or "".
func StaleBridge(message string) string { return firstGroup(staleBridge, message) }

// FailsAtAPI reports whether a pod and the API server do not accept each other's credentials.
func FailsAtAPI(message string) bool { return apiAccess.MatchString(message) }

// ExhaustedRange returns the range in which the host-local IPAM plugin has no free address. Its ends are not valid if there is none.
func ExhaustedRange(message string) (first, last netip.Addr) {
	if m := exhaustedRange.FindStringSubmatch(message); m != nil {
		first, _ = netip.ParseAddr(m[1])
		last, _ = netip.ParseAddr(m[2])
	}
	return first, last
}

// HasLostSnapshots reports whether containerd's snapshotter lacks layers that its metadata lists.
func HasLostSnapshots(message string) bool { return lostSnapshot.MatchString(message) }

// lastWords is the number of lines in which a program that exits says why.
const lastWords = 5

var complaint = regexp.MustCompile(`(?i)error|fail|invalid|unknown|cannot|unable`)

// LastPodError returns the error that a container's log ends with. The log is as the API serves it with timestamps.
// If the container has exited, it falls back to one of the last lines.
func LastPodError(log string, exited bool, now time.Time) string {
	lines := strings.Split(strings.TrimSpace(log), "\n")
	for i := len(lines) - 1; i >= 0; i-- {
		stamp, message, _ := strings.Cut(lines[i], " ")
		text, level := parseLine(stamp + " stdout F " + message)
		isError := (level == "error" || level == "fatal" || plainError.MatchString(text)) && !strings.Contains(text, " HINFO: ") // CoreDNS's test for loops
		if isError && (exited || now.Sub(timeOf(stamp)) < 2*time.Minute) {
			return shorten(text)
		}
	}
	// The last line need not be the reason, because the runtime reads stdout and stderr in any order.
	last := lines[len(lines)-1]
	for _, line := range lines[max(0, len(lines)-lastWords):] {
		if complaint.MatchString(line) {
			last = line
		}
	}
	// A line without a time is the kubelet's, which says that the log is gone.
	if stamp, message, _ := strings.Cut(last, " "); exited && !timeOf(stamp).IsZero() {
		return shorten(message)
	}
	return ""
}

// SameError reports whether two messages differ only in IDs and numbers.
func SameError(a, b string) bool {
	return varying.ReplaceAllString(a, "") == varying.ReplaceAllString(b, "")
}
