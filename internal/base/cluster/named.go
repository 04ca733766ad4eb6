package cluster

import "strings"

// Named gives what a log line that names a cause names beside it, as far as
// somebody decides by that: the webhook that could not be asked, or the control
// plane's pods whose image is missing. It is for who reads the log; a Sign keeps it.
func Named(c Cause, line string) []string {
	var out []string
	switch c {
	case SaidWebhook:
		_, rest, _ := strings.Cut(strings.ReplaceAll(line, `\"`, `"`), `failed calling webhook "`)
		if name, _, ends := strings.Cut(rest, `"`); ends {
			out = append(out, name)
		}
	case SaidImage:
		for _, r := range append([]Role{"etcd"}, Roles()...) {
			if strings.Contains(line, string(r)) {
				out = append(out, string(r))
			}
		}
	}
	return out
}
