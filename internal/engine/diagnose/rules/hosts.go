package rules

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for hosts that do not respond.
const (
	HostUnreachable Code = "host-unreachable"
	HostGivenUp     Code = "host-given-up"
)

// hostRules detects hosts that do not respond.
func hostRules() []rule {
	return []rule{
		{
			code: HostUnreachable, severity: Warning, needs: []Need{NeedHost},
			find: findUnreachableHosts, params: []string{"why"},
			title:   "Host unreachable",
			finding: "Host {subject} does not respond ({why}). Its data may be intact: unreachable does not mean lost.",
			repair:  "Restore access to the host (power, network, SSH), then run `salvor diagnose` again. Until then, assume nothing about its disks.",
			wrong:   "Restoring a snapshot because hosts do not respond. When they come back with their data, there are two clusters, and the newer writes are on the one that was given up.",
		},
		{
			code: HostGivenUp, severity: Critical, needs: []Need{NeedHost},
			find: findGivenUp, params: []string{"why"},
			title:   "Host marked as gone",
			finding: "Host {subject} does not respond ({why}) and is marked as gone (`--gone`, or `gone` in salvor.yaml). Its data is treated as lost because of that setting, not because Salvor observed a loss.",
			repair:  "Recover without it. When a new host takes its place, remove `gone` from salvor.yaml and run `salvor recover` to add its member back.",
			wrong:   "Marking a host as gone when it is only powered off or disconnected: it may hold writes that no other disk has. Its old member can neither join nor harm the new cluster, but those writes are left behind.",
		},
	}
}

func findUnreachableHosts(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		if !h.Reached.OK && !v.Facts.IsGone(h.Name) {
			out = append(out, occurrenceOf(h.Name, []any{h.Reached.Explain()}, h.Reached.Explain()))
		}
	}
	return out
}

// findGivenUp reports the hosts that the operator has marked as gone, unless there is evidence that
// they are still up.
func findGivenUp(v view.Cluster) []occurrence {
	var out []occurrence
	for _, h := range v.Facts.Hosts {
		if v.Facts.IsGone(h.Name) {
			out = append(out, occurrenceOf(h.Name, []any{h.Reached.Explain()}, i18n.Textf("marked as gone by the operator; %s", h.Reached.Explain())))
		}
	}
	return out
}
