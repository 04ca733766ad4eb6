package cluster

import "strings"

// NamesInLogLine returns the names that a diagnosis needs from a log line with the given cause: the
// webhook that failed, or the control plane pods whose image is missing. They are stored in
// LogMatch.Names.
func NamesInLogLine(c Cause, line string) []string {
	var out []string
	switch c {
	case CauseWebhook:
		_, rest, _ := strings.Cut(strings.ReplaceAll(line, `\"`, `"`), `failed calling webhook "`)
		if name, _, ends := strings.Cut(rest, `"`); ends {
			out = append(out, name)
		}
	case CauseImage:
		for _, r := range append([]Role{"etcd"}, Roles()...) {
			if strings.Contains(line, string(r)) {
				out = append(out, string(r))
			}
		}
	}
	return out
}
