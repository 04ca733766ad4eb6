package retention

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// Origin describes how a backup relates to the cluster being recovered. A rehearsal has the same
// name, keys and kube-system UID as the cluster it was restored from, so it can only be
// distinguished by where and when it ran.
type Origin int

const (
	// Own is a backup of the cluster itself.
	Own Origin = iota
	// Moved is a backup from hosts that the cluster has since left.
	Moved
	// Contested is a backup of one of several clusters, any of which may be the right one.
	Contested
	// Foreign is a backup of a rehearsal or of a second cluster.
	Foreign
	// Abandoned is a backup of a restore on the same hosts that was later undone, so that the
	// previous cluster kept running. A rollback causes this.
	Abandoned
)

// Excluded reports whether a backup must never be chosen as the cluster's newest.
func (o Origin) Excluded() bool { return o == Foreign || o == Abandoned }

// Home describes the cluster being recovered. Either field may be unknown.
type Home struct {
	// PeerURLs are those of the configured members.
	PeerURLs []string
	// ClusterID is the etcd cluster ID in the members' data.
	ClusterID string
}

// hasDataOf reports whether the members' data belongs to h.
func (home Home) hasDataOf(h *history) bool {
	return home.ClusterID != "" && home.ClusterID == h.cluster.ID
}

// isHostOf reports whether h is in the members' data or ran at their peer URLs.
func (home Home) isHostOf(h *history) bool { return home.hasDataOf(h) || h.runsAt(home.PeerURLs) }

// settledAfter is how long a cluster on other hosts has to outlive its predecessor to
// count as its successor without being accepted.
const settledAfter = 7 * day

// Origins returns the origin of each backup under one name, by ID. logEnds has the time of
// the last shipped entry of each timeline.
func Origins(entries []catalog.Entry, logEnds map[string]time.Time, home Home, now time.Time) map[string]Origin {
	all := histories(entries, logEnds, now)
	s := succession{home: home}
	for _, h := range all {
		if h.recognized {
			s.add(h)
		}
	}
	s.markMoved()
	origins := map[string]Origin{}
	for _, h := range all {
		origin := h.origin
		mayBeSuperseded := origin == Own && len(s.contenders) > 0
		if mayBeSuperseded || slices.Contains(s.contenders, h) {
			origin = Contested
		}
		for _, id := range h.backups {
			origins[id] = origin
		}
	}
	return origins
}

// succession finds the sequence of histories that were, one after another, the home cluster.
type succession struct {
	home Home
	// line is that sequence, oldest first.
	line []*history
	// contenders are as likely to be the home cluster as the last history in line.
	contenders []*history
}

// add appends the next history to the line if it replaced the last one. If both ran at the same time,
// it decides which of them is the home cluster, and marks the other.
func (s *succession) add(h *history) {
	if len(s.line) == 0 {
		s.line = append(s.line, h)
		return
	}
	last := s.line[len(s.line)-1]
	switch {
	case s.home.isHostOf(last) && !s.home.isHostOf(h) && h.ranApartFrom(last):
		h.origin = Foreign
	case !last.outlived(h):
		s.line = append(s.line, h)
		if s.home.isHostOf(h) || !h.accepted.IsZero() {
			s.contenders = nil
		}
	case s.forkPrevails(h, last):
		last.origin = Foreign
		s.line[len(s.line)-1], s.contenders = h, nil
	default:
		h.origin = Foreign
		if s.isAmbiguous(h, last) {
			s.contenders = append(s.contenders, h)
		} else if !h.ranApartFrom(last) {
			h.origin = Abandoned
		}
	}
}

// forkPrevails reports whether fork is the home cluster even though its parent kept running.
func (s *succession) forkPrevails(fork, parent *history) bool {
	acceptedHere := s.home.isHostOf(fork) && !fork.accepted.IsZero() && !parent.runsAt(s.home.PeerURLs)
	return s.home.hasDataOf(fork) || acceptedHere
}

// isAmbiguous reports whether only the operator can choose between a fork and its parent.
func (s *succession) isAmbiguous(fork, parent *history) bool {
	switch {
	case s.home.hasDataOf(parent), parent.accepted.After(fork.start()):
		return false
	case fork.ranApartFrom(parent):
		// These may be the hosts of an old rehearsal, to which production is now restored.
		return s.home.isHostOf(fork)
	}
	return fork.lastActive.After(parent.lastActive)
}

// markMoved finds the last change of hosts in the line. It is either a move, or a rehearsal
// during which production wrote nothing to the vault.
func (s *succession) markMoved() {
	for i := len(s.line) - 1; i > 0; i-- {
		before, after := s.line[i-1], s.line[i:]
		// Old manifests record no peer URLs, so they may be from the configured hosts.
		perhapsApart := len(before.peers) == 0 && len(after[0].peers) > 0 && len(s.home.PeerURLs) > 0 && !s.home.isHostOf(after[0])
		if !after[0].ranApartFrom(before) && !perhapsApart {
			continue
		}
		confirmed := slices.ContainsFunc(after, func(h *history) bool { return s.home.isHostOf(h) || !h.accepted.IsZero() })
		settled := after[len(after)-1].lastActive.Sub(after[0].began) >= settledAfter
		if !confirmed && !settled && !before.hasLog {
			s.contenders = append(s.contenders, before)
			return
		}
		for _, h := range s.line[:i] {
			h.origin = Moved
		}
		return
	}
}
