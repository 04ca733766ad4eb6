package logscan

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Repeat is the last of several errors of one kind.
type Repeat struct {
	Message     string
	Count       int
	First, Last time.Time
}

// add counts an error. Another one than the last starts a new count.
func (r *Repeat) add(message string, at time.Time) {
	message = shorten(message)
	if !SameError(message, r.Message) {
		*r = Repeat{First: at}
	}
	r.Message, r.Last, r.Count = message, at, r.Count+1
}

var (
	// varying matches the IDs and numbers in a message, which differ from one attempt to the next.
	varying = regexp.MustCompile(`[0-9a-f]{8,}|\d+`)
	// staticUID matches the UID of a static pod, which unlike others has no dashes.
	staticUID = regexp.MustCompile(`UID[=:] ?\\*"?[0-9a-f]{32}\b`)
	// temporary matches the errors of a program that waits for another one, or for a slow runtime.
	temporary = regexp.MustCompile(`deadline exceeded|connection refused|PostStartHook|failed to reserve|KillPod|KillContainer`)
)

// IsTemporary reports whether an error can end without any change to the program that has it.
func IsTemporary(program, message string) bool {
	proves := func(c cluster.Cause) bool { return Proves(c, program, message) }
	return temporary.MatchString(message) || slices.ContainsFunc([]cluster.Cause{cluster.CausePortInUse, cluster.CauseEtcdUnreachable, cluster.CauseLeaseLost}, proves)
}

// PodErrors returns the last error since a time with which the kubelet failed to start a program's static pod.
// The program's own crashes are not among them.
func PodErrors(kubeletLog []byte, program string, since time.Time) (r Repeat) {
	pod := regexp.MustCompile(`(?:kube-system/|pod \\*")` + regexp.QuoteMeta(program) + `-`)
	for line := range strings.Lines(string(kubeletLog)) {
		if !containsAny(line, "Error syncing pod", "MountVolume.SetUp failed") || !pod.MatchString(line) || !staticUID.MatchString(line) || timeOf(line).Before(since) {
			continue
		}
		if text, level := parseLine(strings.TrimSpace(line)); level == "error" && !isNoise(text) {
			r.add(text, timeOf(line))
		}
	}
	return r
}

// Exits returns the last fatal error since a time, and how often in a row the program has exited with it.
func Exits(log []byte, since time.Time) (r Repeat) {
	for line := range strings.Lines(string(log)) {
		text, level := parseLine(strings.TrimSpace(line))
		at := timeOf(line)
		sameExit := r.Count > 0 && at.Sub(r.Last) <= exitTime
		if level != "fatal" || at.Before(since) || sameExit {
			continue
		}
		r.add(text, at)
	}
	return r
}
