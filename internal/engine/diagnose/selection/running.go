package selection

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// inPlace returns the data with which the members can continue as they are, if there is any.
func inPlace(v view.Cluster) []Candidate {
	if v.QuorumServing {
		return []Candidate{quorumCandidate(v)}
	}
	if c, ok := disksCandidate(v); ok {
		return []Candidate{c}
	}
	return nil
}

// quorumCandidate returns the serving quorum as a candidate, represented by its most advanced member.
func quorumCandidate(v view.Cluster) Candidate {
	c := Candidate{ID: "quorum", Kind: FromQuorum, Integrity: Intact, At: v.Facts.At}
	for _, m := range v.Members {
		if live, responds := m.Facts.Live.Get(); responds && v.SameLineage(m) && m.Linearizable() && live.Revision >= c.Reached() {
			c.Revision = cluster.Is(live.Revision)
			c.LastTerm, c.LastIndex = live.Term, live.Index
			c.Member, c.Host = m.Config.Name, m.Config.Host
		}
	}
	return c
}

// disksCandidate returns the members' own disks as a candidate, if enough of them are intact to
// form a quorum when they are started.
func disksCandidate(v view.Cluster) (Candidate, bool) {
	if len(v.IntactVoters()) < v.Quorum || v.TooManyMoved() {
		return Candidate{}, false
	}
	if _, two := history.TwoHistories(v); two {
		return Candidate{}, false
	}
	c := Candidate{ID: "disks", Kind: FromDisks, Integrity: Intact}
	for _, m := range v.IntactVoters() {
		p := m.Position()
		if c.Member == "" || c.position().Less(p) {
			c.Member, c.Host = m.Config.Name, m.Config.Host
			c.LastTerm, c.LastIndex = p.Term, p.Index
			own := survivor(v, m)
			c.Revision, c.MinRevision = own.Revision, own.MinRevision
		}
		if at := modTime(m.Facts.Disk); at.After(c.At) {
			c.At = at
		}
	}
	return c, true
}
