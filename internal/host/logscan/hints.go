package logscan

import (
	"regexp"
	"strconv"
	"strings"
)

// The functions in this file tell a repair what a program's errors point at. Unlike a cause, that is no proof.

var (
	tlsError           = regexp.MustCompile(`(?i)x509|tls:|certificate|private key|\bPEM\b|Unauthorized`)
	wrongIssuer        = regexp.MustCompile(`unknown (certificate )?authority|bad certificate|certificate required`)
	wrongName          = regexp.MustCompile(`certificate is valid for .*, not ([\w.:-]*\w)`)
	lineNumber         = regexp.MustCompile(`\b(?:line|row) (\d+)`)
	rejectedCheckpoint = regexp.MustCompile(`delete the \w+ manager checkpoint file \\?"(/[\w./-]+_manager_state)`)
)

// IsAboutTLS reports whether an error may come from a certificate or a key.
func IsAboutTLS(message string) bool { return tlsError.MatchString(message) }

// RejectsIssuer reports whether one side of a connection did not trust the other's CA.
func RejectsIssuer(message string) bool { return wrongIssuer.MatchString(message) }

// MissingName returns the name or address that a server's certificate lacks, or "".
func MissingName(message string) string { return firstGroup(wrongName, message) }

// RejectedCheckpoint returns the path of a checkpoint that the kubelet asks to have deleted, or "".
func RejectedCheckpoint(message string) string { return firstGroup(rejectedCheckpoint, message) }

// FailsToDecrypt reports whether an API server could not decrypt stored data.
func FailsToDecrypt(message string) bool { return strings.Contains(message, "transform") }

// FailsAtProxy reports whether a request failed at an HTTP proxy.
func FailsAtProxy(message string) bool { return strings.Contains(message, "proxyconnect") }

// LineNumbers returns the lines of a file that errors name.
func LineNumbers(message string) (lines []int) {
	for _, m := range lineNumber.FindAllStringSubmatch(message, -1) {
		if line, err := strconv.Atoi(m[1]); err == nil {
			lines = append(lines, line)
		}
	}
	return lines
}

func firstGroup(pattern *regexp.Regexp, message string) string {
	if m := pattern.FindStringSubmatch(message); m != nil {
		return m[1]
	}
	return ""
}
