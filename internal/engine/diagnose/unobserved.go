package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// unreachableMembers returns the members on hosts that are unreachable and not declared gone.
func unreachableMembers(v view.Cluster) []string {
	var out []string
	for _, m := range v.InState(cluster.StateUnknown) {
		if !m.Reached && !m.HostGone {
			out = append(out, m.Config.Name)
		}
	}
	return out
}

// unreachableHosts returns the hosts of the unreachable members.
func unreachableHosts(v view.Cluster) (hosts []string) {
	for _, name := range unreachableMembers(v) {
		if host := v.Member(name).Config.Host; !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// unreadableMembers returns the members on reachable hosts whose essential facts could not be read,
// because of missing permissions, a timeout or a rejected certificate.
func unreadableMembers(v view.Cluster) []string {
	var out []string
	for _, m := range v.Members {
		filesUnread := !m.Facts.Disk.OK && m.State != cluster.StateServing && m.State != cluster.StateLearner || hasUnreadDB(m)
		if m.Reached && !m.Unmounted() && (m.State == cluster.StateUnknown || filesUnread && !v.QuorumServing) {
			out = append(out, m.Config.Name)
		}
	}
	return out
}

// authErrors returns the errors, by member name, of serving members that withhold information from
// Salvor because it is not an authorized etcd user.
func authErrors(v view.Cluster) map[string]i18n.Text {
	out := map[string]i18n.Text{}
	for _, m := range v.Members {
		if l := m.Facts.Live.Value.Linearizable; l.Value && l.Reason == cluster.ReasonLogin {
			out[m.Config.Name] = l.Explain()
		}
	}
	return out
}

// needsRoot reports whether an essential fact on the local host could not be read, but root could
// read it.
func needsRoot(v view.Cluster) bool {
	for _, m := range v.Members {
		h, _ := v.Facts.Config.Host(m.Config.Host)
		if !m.Reached || h.Via == cluster.ViaSSH {
			continue
		}
		facts, _ := v.Facts.Host(m.Config.Host)
		diskDenied := !m.Facts.Live.OK && m.Facts.Disk.Reason == cluster.ReasonDenied // a status would make up for it
		if m.Facts.Process.Reason == cluster.ReasonDenied || diskDenied || facts.ClientReason == cluster.ReasonDenied {
			return true
		}
	}
	return false
}

// remedySuffix returns the suffix of the message ID that suggests more time or more permissions.
func remedySuffix(why cluster.Reason) string {
	switch why {
	case cluster.ReasonCutOff, cluster.ReasonSilent:
		return "-time"
	case cluster.ReasonDenied:
		return "-rights"
	}
	return ""
}
