package diagnose

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// unreachableMembers returns the members on hosts that are unreachable and not declared gone.
func (v view) unreachableMembers() []string {
	var out []string
	for _, m := range v.inState(StateUnknown) {
		if !m.reached && !m.gone {
			out = append(out, m.cfg.Name)
		}
	}
	return out
}

// unreachableHosts returns the hosts of the unreachable members.
func (v view) unreachableHosts() (hosts []string) {
	for _, name := range v.unreachableMembers() {
		if host := v.member(name).cfg.Host; !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// entryNames returns the names of member list entries. A member that was added but never started has
// no name yet, so its peer URL is used.
func entryNames(list ...cluster.MemberEntry) []string {
	var out []string
	for _, e := range list {
		if e.Name == "" && len(e.PeerURLs) > 0 {
			out = append(out, e.PeerURLs[0])
		} else {
			out = append(out, cmp.Or(e.Name, e.ID.String()))
		}
	}
	return out
}

// unreadableMembers returns the members on reachable hosts whose essential facts could not be read,
// because of missing permissions, a timeout or a rejected certificate.
func (v view) unreadableMembers() []string {
	var out []string
	for _, m := range v.members {
		filesUnread := !m.facts.Disk.OK && m.state != StateServing && m.state != StateLearner || unreadDB(m)
		if m.reached && !unmounted(m) && (m.state == StateUnknown || filesUnread && !v.quorumServing) {
			out = append(out, m.cfg.Name)
		}
	}
	return out
}

// authErrors returns the errors, by member name, of serving members that withhold information from
// Salvor because it is not an authorized etcd user.
func (v view) authErrors() map[string]i18n.Text {
	out := map[string]i18n.Text{}
	for _, m := range v.members {
		if l := m.facts.Live.Value.Linearizable; l.Value && l.Reason == cluster.ReasonLogin {
			out[m.cfg.Name] = l.Explain()
		}
	}
	return out
}

// needsRoot reports whether an essential fact on the local host could not be read, but root could
// read it.
func (v view) needsRoot() bool {
	for _, m := range v.members {
		h, _ := v.facts.Config.Host(m.cfg.Host)
		if !m.reached || h.Via == cluster.ViaSSH {
			continue
		}
		facts, _ := v.facts.Host(m.cfg.Host)
		if m.facts.Process.Reason == cluster.ReasonDenied || !m.facts.Live.OK && m.facts.Disk.Reason == cluster.ReasonDenied || facts.ClientReason == cluster.ReasonDenied {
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
