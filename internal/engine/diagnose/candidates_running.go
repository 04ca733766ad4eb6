package diagnose

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
)

func (v view) quorumCandidate() Candidate {
	c := Candidate{ID: "quorum", Kind: FromQuorum, Integrity: Intact, At: v.facts.At,
		Loss: Loss{Revisions: cluster.Is(int64(0)), Objects: cluster.Is(int64(0)), Proven: true}}
	for _, m := range v.members {
		if v.sameLineage(m) && linearizable(m) && m.facts.Live.Value.Revision >= c.Revision.Value {
			c.Revision = cluster.Is(m.facts.Live.Value.Revision)
			c.LastTerm, c.LastIndex = m.facts.Live.Value.Term, m.facts.Live.Value.Index
			c.Member, c.Host = m.cfg.Name, m.cfg.Host
		}
	}
	v.doubtForced(&c)
	return c
}

// disksCandidate returns the members' own disks as a candidate, if enough of them are intact to
// form a quorum when they are started.
func (v view) disksCandidate() (Candidate, bool) {
	if v.quorumServing || len(v.intactVoters()) < v.quorum || v.tooManyMoved() {
		return Candidate{}, false
	}
	if _, two := v.twoHistories(); two {
		return Candidate{}, false
	}
	c := Candidate{ID: "disks", Kind: FromDisks, Integrity: Intact, Loss: v.lossOfDisks()}
	for _, m := range v.intactVoters() {
		p := positionOf(m)
		if c.Member == "" || c.position().less(p) {
			c.Member, c.Host = m.cfg.Name, m.cfg.Host
			c.LastTerm, c.LastIndex = p.term, p.index
			c.Revision = revisionOf(m)
		}
		if at := modified(m); at.After(c.At) {
			c.At = at
		}
	}
	seen := int64(0)
	v.noteNewerRevisions(v.ownRevision(), func(r int64, _ string) { seen = max(seen, r) })
	if seen > 0 {
		c.Loss.Revisions, c.Loss.Proven = cluster.Is(seen-v.ownRevision()), false
		c.Loss.Objects = cluster.Unknown[int64]("not compared")
	}
	return c, true
}

// intactVoters returns the voters of the lineage whose files etcd can start from.
func (v view) intactVoters() []memberView {
	var out []memberView
	for _, m := range v.members {
		if v.isIntactVoter(m) {
			out = append(out, m)
		}
	}
	return out
}

func (v view) isIntactVoter(m memberView) bool {
	stateKnownAndCurrent := m.state != StateUnknown && m.state != StateReverted
	filesUsable := m.unfit.reason == fit && !dirGone(m) && !hasFatalDamage(m)
	observed := m.facts.Disk.OK || m.facts.Live.OK // a response shows that the files work
	return v.sameLineage(m) && v.isVoter(m) && stateKnownAndCurrent && filesUsable && observed
}
