package logscan

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Proves reports whether a message of a component shows a cause.
func Proves(cause cluster.Cause, component, message string) bool {
	return slices.Contains(causesOf(patterns(), component, message), cause)
}

// The messages of spf13/pflag, of package flag, of k8s.io/component-base/featuregate and of k8s.io/apiserver.
const (
	unknownPflag = "unknown flag: --"
	unknownFlag  = "flag provided but not defined"
	unknownGate  = "unrecognized feature gate"
	invalidValue = "invalid value "
	addressInUse = "bind: address already in use"
)

var (
	rejectedFlag  = regexp.MustCompile(`(?:` + unknownPflag + `|` + unknownFlag + `: --?)([\w.-]+)`)
	rejectedValue = regexp.MustCompile(unknownGate + `: (\w+)|cannot set feature gate (\w+) to|admission-plugins plugin \\?"(\w+)\\?" is unknown`)
	busyAddress   = regexp.MustCompile(`listen tcp\d? (\S*)(:\d+): ` + addressInUse)
	failedLookup  = regexp.MustCompile(`\blookup ([\w.-]+)`)
	// notExecuted matches the errors of Go's os/exec, of containerd and of systemd.
	notExecuted = regexp.MustCompile(`exec: \\*"([\w./+-]+)\\*": (?:executable file not found|permission denied)|binary not installed \\*"([\w./+-]+)|` +
		`(?:fork/exec|Failed to locate executable|Failed to execute|spawning) (/[\w./+-]+): [Pp]ermission denied`)
)

// RejectedFlag returns the name of the flag that a program does not know, or "".
func RejectedFlag(message string) string { return firstName(rejectedFlag, message) }

// RejectedValues returns the feature gates and admission plugins that a program does not accept.
func RejectedValues(message string) []string { return names(rejectedValue, message) }

// UnresolvedName returns the host name whose lookup failed, or "".
func UnresolvedName(message string) string { return firstName(failedLookup, message) }

// NotExecuted returns the names or paths of the programs that could not be executed.
func NotExecuted(message string) []string { return names(notExecuted, message) }

// BusyAddress returns the address at which a program could not listen, because another one does.
func BusyAddress(message string) (netip.AddrPort, bool) {
	m := busyAddress.FindStringSubmatch(message)
	if m == nil {
		return netip.AddrPort{}, false
	}
	at, err := netip.ParseAddrPort(cmp.Or(m[1], "0.0.0.0") + m[2])
	return at, err == nil
}

// names returns the group that has matched, for each distinct match.
func names(pattern *regexp.Regexp, message string) (all []string) {
	for _, m := range pattern.FindAllStringSubmatch(message, -1) {
		if name := cmp.Or(m[1:]...); !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

func firstName(pattern *regexp.Regexp, message string) string {
	return cmp.Or(names(pattern, message)...)
}
