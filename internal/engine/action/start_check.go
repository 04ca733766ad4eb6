package action

import "github.com/salvor-project/salvor/internal/base/cluster"

// Reach says which members on its host an action can start as a side effect, unless they are disabled.
type Reach int

// The values of Reach.
const (
	// NoMembers is for an action that starts neither a kubelet nor any other supervisor of etcd.
	NoMembers Reach = iota
	// KubeletMembers are those that start with the kubelet: static pods and embedded members.
	KubeletMembers
	// AllMembers includes those that systemd or Docker supervises.
	AllMembers
)

// CanStart reports whether an action on a member's host can start that member.
func CanStart(a Action, m cluster.Member, disabled bool) bool {
	if start, ok := a.(StartMember); ok && start.Member == m.Name {
		return true
	}
	reach := a.Traits().MayStart
	startsWithKubelet := m.Run.StaticPod != "" || m.Embedded()
	return !disabled && (reach == AllMembers || reach == KubeletMembers && startsWithKubelet)
}

// SettingsFor returns the settings with which an action starts a member whose files have those in next.
func SettingsFor(a Action, next cluster.NextStart) cluster.NextStart {
	if start, ok := a.(StartMember); ok && (start.InitialCluster != "" || len(start.Clients) > 0) {
		next.Forced = nil // the member list replaces all bootstrap flags
	}
	return next
}
