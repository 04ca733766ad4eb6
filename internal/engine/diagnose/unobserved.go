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
		filesUnread := !m.Facts.Disk.OK && m.State != cluster.StateServing && m.State != cluster.StateLearner || m.HasUnreadDB()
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

// UnreachedNote names the first few of UnreachedNodes. It returns the zero Text if there are none.
func (d Diagnosis) UnreachedNote() i18n.Text {
	if len(d.UnreachedNodes) == 0 {
		return i18n.Text{}
	}
	return i18n.Textf("Not tested: traffic from other nodes to pods on %s. `salvor cluster verify --canary` tests it once, between the nodes in salvor.yaml.", view.FirstFew(d.UnreachedNodes))
}

// HowToObserve says how to find out an entry of Diagnosis.Unknown, or returns the zero Text.
func HowToObserve(unknown i18n.Text) i18n.Text {
	switch unknown.Key {
	case "unknown.client-rights":
		return i18n.Textf("run `salvor diagnose` again as root, or as a user who can read that file")
	case "unknown.client-time", "unknown.process-time", "unknown.disk-time":
		return i18n.Textf("run `salvor diagnose` again with a longer timeout, such as --budget 60s")
	case "unknown.process-rights":
		return i18n.Textf("run `salvor diagnose` again with permission to see other users' processes")
	case "unknown.disk-rights":
		return i18n.Textf("run `salvor diagnose` again with permission to read that directory")
	case "unknown.client":
		return i18n.Textf("correct `client` in salvor.yaml, then run `salvor diagnose`")
	case "unknown.stranger":
		return i18n.Textf("add it to salvor.yaml (hosts and members), then run `salvor diagnose`")
	case "unknown.user":
		return i18n.Textf("set a user with the root role in salvor.yaml (`client.user`, `client.passwordFile`), then run `salvor diagnose`")
	case "unknown.login":
		return unknown.As(i18n.Message{ID: "tell.unknown.login",
			Format: "check the password in %[4]s on the host of %[1]s, and `client.user` in salvor.yaml, then run `salvor diagnose`"})
	case "unknown.hidden":
		return i18n.Textf("run `salvor diagnose --verbose` to see what is missing, then diagnose again with the necessary permissions or timeout (--budget)")
	case "unknown.place":
		return i18n.Textf("mount the missing volume or correct `snapshots` in salvor.yaml, then run `salvor diagnose`")
	case "unknown.vault":
		return i18n.Textf("run `salvor vault ls` on a host that has access to the vault's network, credentials and media")
	case "unknown.target":
		return i18n.Textf("run `salvor vault ls` once it is reachable")
	case "unknown.host":
		return i18n.Textf("bring the host back or fix the connection to it, then run `salvor diagnose`")
	case "unknown.process", "unknown.disk":
		return i18n.Textf("fix that error, then run `salvor diagnose`")
	}
	return i18n.Text{}
}

// unknownClient says that a host's members could not be queried. The ID selects the advice.
func unknownClient(reason cluster.Reason, host string, why i18n.Text) i18n.Text {
	const format = "whether the members on %[1]s are serving: Salvor could not query them (%[2]s)"
	switch reason {
	case cluster.ReasonCutOff, cluster.ReasonSilent:
		return i18n.New("unknown.client-time", format, host, why)
	case cluster.ReasonDenied:
		return i18n.New("unknown.client-rights", format, host, why)
	}
	return i18n.New("unknown.client", format, host, why)
}

// unknownProcess says that a member's process could not be observed. The ID selects the advice.
func unknownProcess(reason cluster.Reason, member string, why i18n.Text) i18n.Text {
	const format = "%[1]s: whether its process is running (%[2]s)"
	switch reason {
	case cluster.ReasonCutOff, cluster.ReasonSilent:
		return i18n.New("unknown.process-time", format, member, why)
	case cluster.ReasonDenied:
		return i18n.New("unknown.process-rights", format, member, why)
	}
	return i18n.New("unknown.process", format, member, why)
}

// unknownDisk says that a member's data dir could not be read. The ID selects the advice.
func unknownDisk(reason cluster.Reason, member string, why i18n.Text) i18n.Text {
	const format = "%[1]s: the contents of its data dir (%[2]s)"
	switch reason {
	case cluster.ReasonCutOff, cluster.ReasonSilent:
		return i18n.New("unknown.disk-time", format, member, why)
	case cluster.ReasonDenied:
		return i18n.New("unknown.disk-rights", format, member, why)
	}
	return i18n.New("unknown.disk", format, member, why)
}
