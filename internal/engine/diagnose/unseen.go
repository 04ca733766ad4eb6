package diagnose

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// awayNames are the members on machines that were not reached and not given up:
// somebody has to bring them into sight.
func (v view) awayNames() []string {
	var out []string
	for _, m := range v.with(StateUnknown) {
		if !m.reached && !m.gone {
			out = append(out, m.cfg.Name)
		}
	}
	return out
}

// awayHosts returns the hosts of those members.
func (v view) awayHosts() (hosts []string) {
	for _, name := range v.awayNames() {
		if host := v.named(name).cfg.Host; !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// called is what members are named by: one that was added and never started has no
// name yet, but an address.
func called(list ...cluster.MemberEntry) []string {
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

// opaqueNames are the members on machines that were reached, of which what
// decides could not be read: for want of rights, of time, or of a certificate
// that is accepted.
func (v view) opaqueNames() []string {
	var out []string
	for _, m := range v.members {
		shut := !m.facts.Disk.OK && m.state != StateServing && m.state != StateLearner || unreadDB(m)
		if m.reached && !unmounted(m) && (m.state == StateUnknown || shut && !v.alive) {
			out = append(out, m.cfg.Name)
		}
	}
	return out
}

// strangeTo are the members that serve and do not tell Salvor everything, since their
// etcd wants a user who may, with what they say.
func (v view) strangeTo() map[string]string {
	out := map[string]string{}
	for _, m := range v.members {
		if l := m.facts.Live.Value.Linearizable; l.Value && l.Reason == cluster.ReasonLogin {
			out[m.cfg.Name] = l.Why
		}
	}
	return out
}

// rightsMissing tells that something which decides could not be read on the
// machine that salvor was started on, and that root could read it.
func (v view) rightsMissing() bool {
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

// forWantOf gives the ending of the key that says what would tell: other rights,
// or more time.
func forWantOf(why cluster.Reason) string {
	switch why {
	case cluster.ReasonCutOff, cluster.ReasonSilent:
		return "-time"
	case cluster.ReasonDenied:
		return "-rights"
	}
	return ""
}
