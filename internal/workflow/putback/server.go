package putback

import (
	"slices"

	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// IsServer reports whether one process runs the host's whole control plane.
func (l *Line) IsServer() bool { return l.bundle.Server != nil }

// InServerDir reports whether a file is among those that the host's server generates for its cluster.
func (l *Line) InServerDir(path string) bool { return l.bundle.InServerDir(path) }

// evaluateServer finds the files that a new cluster or a new installation has put in place of those in
// the backup. A server that has lost its directory generates new keys and a new token within seconds.
// Nothing is superseded on a host that still has one of the files that identify the cluster.
func (l *Line) evaluateServer() {
	s := l.bundle.Server
	if s == nil || l.hasAny(s.Identity, isIntact) {
		return
	}
	if l.OtherCluster = l.hasAny(s.Identity, hostfiles.State.OtherContent); l.OtherCluster {
		l.superseded = []string{s.Dir}
	}
	if reinstalled := !l.hasAny(s.NodeIdentity, isIntact); reinstalled {
		l.superseded = slices.Concat(l.superseded, s.Settings, s.NodeIdentity)
	}
}

// isIntact is also true for a file that could not be compared.
func isIntact(s hostfiles.State) bool { return !s.Lost() && !s.OtherContent() }

func (l *Line) hasAny(paths []string, is func(hostfiles.State) bool) bool {
	return slices.ContainsFunc(l.Files, func(s hostfiles.State) bool { return slices.Contains(paths, s.Path) && is(s) })
}
