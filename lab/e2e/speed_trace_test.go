package e2e

import (
	"regexp"
	"strings"
	"time"
)

// traceLine matches what --debug logs at the end of a connection attempt or of a call to a host.
var traceLine = regexp.MustCompile(`^time=(\S+) level=DEBUG msg="(connect|rpc) \w+" host=(\S+)(?: method=(\S+))? seconds=(\S+)`)

// splitTraces separates the standard error of `salvor --debug` into the calls to hosts and the messages.
func splitTraces(stderr string) (calls []span, messages string) {
	var rest strings.Builder
	for line := range strings.Lines(stderr) {
		if !strings.Contains(line, " level=DEBUG ") {
			rest.WriteString(line)
		}
		if m := traceLine.FindStringSubmatch(line); m != nil {
			end, timeErr := time.Parse(time.RFC3339, m[1])
			if took, err := time.ParseDuration(m[5] + "s"); err == nil && timeErr == nil {
				calls = append(calls, span{strings.TrimSpace(m[2]+" "+m[4]) + " on " + m[3], end.Add(-took), end})
			}
		}
	}
	return calls, rest.String()
}
