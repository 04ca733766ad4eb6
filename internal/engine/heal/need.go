// Package heal decides whether a repair may be made without a person, and keeps what a healer
// has seen and done. It repairs nothing itself.
package heal

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// Need is a repair that the cluster needs.
type Need struct {
	Repair cluster.Repair `json:"repair,omitempty"`
	// Host is the machine in need, By the one whose healer is to act.
	Host string `json:"host,omitempty"`
	By   string `json:"by,omitempty"`
}

// Sight is one look of one healer.
type Sight struct {
	At time.Time `json:"at"`
	Need
	// Down is the machine of the only member that does not serve.
	Down string `json:"down,omitempty"`
	// Removed is the name of that member, if it is no longer in etcd's member list.
	Removed string `json:"removed,omitempty"`
	// Term is raft's: it moves with each election.
	Term uint64 `json:"term,omitempty"`
	// Doubt says why this is for a person.
	Doubt i18n.Text `json:"doubt,omitzero"`
	// Agreed tells that a healer on another machine sees the same need.
	Agreed bool `json:"agreed,omitempty"`
}

// Doubts that say more than that a person is needed.
const (
	// tooFew is what no repair under way accounts for.
	tooFew = "heal.too-few"
	// notThereYet and notRepairable are what an ordered machine gives until it is installed.
	notThereYet   = "heal.ordered"
	notRepairable = "heal.state"
)

// See finds the one thing that is wrong, or the reason to leave it to a person. Expiring is
// the first machine with certificates that are due, if any.
func See(f cluster.Facts, d diagnose.Diagnosis, expiring string) Sight {
	s := count(f, d, expiring)
	need := s.Need
	if s.Doubt.Key == notRepairable { // it may be an ordered machine, which is waited for: the others are not
		need = Need{Repair: cluster.OrderMachine, Host: s.Down}
		d.Findings = slices.DeleteFunc(slices.Clone(d.Findings), func(x diagnose.Finding) bool { return isOf(f.Config, x, s.Down) })
	}
	if second := secondFault(f.Config, d, need); second.Key != "" && need.Repair != "" {
		s.Doubt = second
	}
	return s
}

// count goes by the members and the level alone.
func count(f cluster.Facts, d diagnose.Diagnosis, expiring string) Sight {
	s := Sight{At: f.At}
	var serving, others []diagnose.MemberState
	for _, m := range d.Members {
		if facts, _ := f.Member(m.Name); m.State == diagnose.StateServing {
			serving, s.Term = append(serving, m), max(s.Term, facts.Live.Value.Term)
		} else {
			others = append(others, m)
		}
	}
	switch {
	case len(others) > 1, len(serving) <= len(d.Members)/2:
		s.Doubt = i18n.New(tooFew, len(serving), len(d.Members))
	case d.Level.Data != diagnose.D0, d.Level.Availability != diagnose.T0 && d.Level.Availability != diagnose.T1:
		s.Doubt = i18n.New("heal.level", d.Level)
	case len(others) == 1:
		s.Down = others[0].Host
		s.Need, s.Doubt = needOf(f, others[0], serving[0].Host)
		if removed(f, others[0].Name, serving) {
			s.Removed = others[0].Name
		}
	case slices.ContainsFunc(d.Findings, func(x diagnose.Finding) bool { return x.Code == diagnose.MembersDisagree }):
		s.Doubt = i18n.New("heal.disagree")
	case d.Scenario == diagnose.NoSpace:
		s.Need = Need{cluster.ClearSpace, serving[0].Host, serving[0].Host}
	case expiring != "":
		s.Need = Need{cluster.RenewCertificates, expiring, expiring}
	}
	return s
}

// removed reports whether a member is missing from the member list of a serving member.
// A member that was added but never started is listed by its peer URLs only.
func removed(f cluster.Facts, name string, serving []diagnose.MemberState) bool {
	m, _ := f.Config.Member(name)
	isMember := func(e cluster.MemberEntry) bool { return e.Name == name || cluster.SharesURL(e.PeerURLs, m.PeerURLs) }
	return slices.ContainsFunc(serving, func(other diagnose.MemberState) bool {
		facts, _ := f.Member(other.Name)
		list := facts.Live.Value.Members
		return list.OK && !slices.ContainsFunc(list.Value, isMember)
	})
}

// secondFault names a finding that is not the fault for which a repair is needed; mostly empty.
func secondFault(cfg cluster.Config, d diagnose.Diagnosis, n Need) i18n.Text {
	for _, x := range d.Findings {
		if vetoes(x, n, isOf(cfg, x, n.Host)) {
			return i18n.New("heal.also", x.Code, x.Subject)
		}
	}
	return i18n.Text{}
}

// isOf tells a finding of a machine, or of its member.
func isOf(cfg cluster.Config, x diagnose.Finding, host string) bool {
	m, _ := cfg.Member(x.Subject)
	return x.Subject == host || m.Host == host
}

// StillJoins says why a machine that has got its files back must not be given its member; mostly empty.
func StillJoins(f cluster.Facts, d diagnose.Diagnosis, n Need) i18n.Text {
	s := count(f, d, "")
	if s.Doubt.Key == "" && s.Need != (Need{cluster.ReplaceMember, n.Host, n.By}) {
		return i18n.New("heal.unsteady")
	} else if s.Doubt.Key != "" {
		return s.Doubt
	}
	d.Findings = slices.DeleteFunc(slices.Clone(d.Findings), func(x diagnose.Finding) bool {
		return x.Code == diagnose.LeftDisabled && isOf(f.Config, x, n.Host) // by the first plan
	})
	return secondFault(f.Config, d, n)
}

func needOf(f cluster.Facts, m diagnose.MemberState, well string) (Need, i18n.Text) {
	h, _ := f.Host(m.Host)
	facts, _ := f.Member(m.Name)
	switch {
	case !h.Reached.OK && len(h.Heard) == 0:
		return Need{cluster.OrderMachine, m.Host, well}, i18n.Text{}
	case !slices.Contains([]diagnose.State{diagnose.StateLost, diagnose.StateDamaged, diagnose.StateOtherCluster, diagnose.StateReverted}, m.State):
		return Need{}, i18n.New(notRepairable, m.Name, m.State) // somebody may have stopped or removed it
	case !facts.Mount.OK:
		return Need{}, i18n.New("heal.mount", m.Host, "?")
	case len(h.Reset()) > 0:
		return Need{cluster.JoinMachine, m.Host, m.Host}, i18n.Text{}
	}
	return Need{cluster.ReplaceMember, m.Host, m.Host}, i18n.Text{}
}

// vetoes tells a finding that is a second fault. A critical one is, unless it is known to be
// the fault itself. there tells that it is of the machine in need.
func vetoes(x diagnose.Finding, n Need, there bool) bool {
	is := func(prefixes string) bool {
		return slices.ContainsFunc(strings.Fields(prefixes), func(p string) bool { return strings.HasPrefix(string(x.Code), p) })
	}
	if n.Repair == cluster.JoinMachine && there && is("node-reset node-not-ready kubelet-down static-pod-manifest-missing static-pod-file-missing") {
		return false // it is bare
	}
	if is("data-dir-unmounted disk-io-error disk-read-only disk-full clock-skew held-back-by-salvor node-reset etcd-restored-alone etcd-data-dir-foreign " +
		"etcd-members-diverged etcd-corrupt-alarm etcd-versions-mixed etcd-voter- etcd-learner- kubelet-down static-pod-") {
		return true
	}
	if n.Repair == cluster.JoinMachine {
		n.Repair = cluster.ReplaceMember
	}
	if n.Repair == cluster.ReplaceMember && x.Subject == n.Host && is("apiserver-etcd-unreachable apiserver-down apiserver-hangs apiserver-not-ready controller-processes-down leader-election-lost") {
		return false // they stand on that member
	}
	return x.Severity == diagnose.Critical && len(x.CausedBy) == 0 && !is("backup- etcd-no-spare-member "+map[cluster.Repair]string{
		cluster.ReplaceMember: "etcd-data-dir-lost etcd-db- etcd-wal- etcd-snap-db-missing etcd-silent-rebootstrap etcd-cluster-id-mismatch etcd-wiped-member-rejoined load-balancer-sends-to-unready",
		cluster.ClearSpace:    "etcd-nospace-alarm etcd-quota-full-of-data", // history counts as data there
		cluster.OrderMachine:  "host-unreachable node-not-ready",
	}[n.Repair])
}
