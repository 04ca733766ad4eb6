package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// oldPeerURLs returns the peer URLs that the member list still has for a member that has
// moved. The member's own flags must agree with salvor.yaml, or a typo there would
// cut a healthy member off.
func (v view) oldPeerURLs(m memberView) []string {
	id, moves := memberID(m), v.facts.Config.Moves
	advertised := slices.ContainsFunc(m.facts.Start.Value.PeerURLs, func(u string) bool { return slices.Contains(m.cfg.PeerURLs, moves.Replace(u)) })
	if !id.OK || !advertised || !v.isOnlyHolder(m) {
		return nil
	}
	for _, e := range v.list {
		if e.ID == id.Value && !cluster.SharesURL(e.PeerURLs, m.cfg.PeerURLs) && cluster.OtherOwner(e, m.cfg, v.facts.Config.Members) == "" {
			return e.PeerURLs
		}
	}
	return nil
}

// isOnlyHolder reports whether a member belongs to this cluster, and no other has its ID, as a
// copy of its data dir would.
func (v view) isOnlyHolder(m memberView) bool {
	return v.sameLineage(m) && !slices.ContainsFunc(v.members, func(o memberView) bool {
		return o.cfg.Name != m.cfg.Name && v.sameLineage(o) && cluster.Equal(memberID(o), memberID(m))
	})
}

func (v view) hasMoved(m memberView) bool { return len(v.oldPeerURLs(m)) > 0 }

// tooManyMoved reports whether too few members are at their listed peer URLs to form a quorum.
// Only a quorum can change that list, so the cluster must be rebuilt.
func (v view) tooManyMoved() bool {
	intact := v.intactVoters()
	inPlace := len(slices.DeleteFunc(slices.Clone(intact), v.hasMoved))
	return !v.quorumServing && v.quorum > 1 && inPlace < len(intact) && inPlace+v.unobservedVoters() < v.quorum
}

// withMoves returns Readdressed instead of a scenario, if changed addresses are what a plan
// has to repair. Plans for lost members and lost data repair them too.
func (v view) withMoves(s Scenario, fs []Finding) Scenario {
	changed := has(fs, AddressOutdated) || slices.ContainsFunc(v.members, v.hasMoved)
	if !changed || has(fs, AddressNotHere, DataDirUnmounted) || conflictsIn(fs).DataMayDiffer() {
		return s
	}
	if slices.ContainsFunc(v.inState(StateStopped, StateStuck), func(m memberView) bool { return !v.startable(m, fs) }) {
		return s
	}
	serves := v.quorumServing && (s == Healthy || s == Degraded || s == Unreachable)
	partitioned := s == Blocked && !v.unmountedCouldFormQuorum() && !v.quorumBlocked(fs)
	if serves || partitioned || s == Stopped {
		return Readdressed
	}
	return s
}

// movedNames returns the members that have moved, or else the hosts with outdated files.
func (v view) movedNames(fs []Finding) (out []string) {
	for _, m := range v.members {
		if v.hasMoved(m) {
			out = append(out, m.cfg.Name)
		}
	}
	if len(out) > 0 {
		return out
	}
	for _, f := range fs {
		if f.Code == AddressOutdated {
			out = append(out, f.Subject)
		}
	}
	return out
}
