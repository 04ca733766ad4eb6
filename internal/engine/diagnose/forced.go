package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// forcedAlone finds the member that serves as a cluster of its own because it was
// started with --force-new-cluster, and those of its former cluster that still have
// data, or may: what they acknowledged without it, it does not know.
func (v view) forcedAlone() (alone memberView, others []memberView) {
	for _, m := range v.members {
		if !linearizable(m) || !v.sameLineage(m) || len(v.members) < 2 || len(memberList(m)) != 1 || !m.wasForced() {
			continue
		}
		for _, o := range v.members {
			if o.cfg.Name != m.cfg.Name && !v.foreign(o) && !dirGone(o) && !o.gone {
				others = append(others, o)
			}
		}
		return m, others
	}
	return memberView{}, nil
}

// apart tells a member that another one has thrown out by force: the two have gone
// their own ways since.
func (v view) apart(m memberView) bool {
	_, others := v.forcedAlone()
	return slices.ContainsFunc(others, func(o memberView) bool { return o.cfg.Name == m.cfg.Name })
}

// wasForced tells a member that runs with --force-new-cluster, or would again.
func (m memberView) wasForced() bool {
	if len(m.facts.Start.Value.Forced) > 0 {
		return true
	}
	for _, a := range m.facts.Process.Value.Command {
		if name, value, _ := strings.Cut(strings.TrimLeft(a, "-"), "="); strings.HasPrefix(a, "-") && name == "force-new-cluster" && value != "false" {
			return true
		}
	}
	return false
}

// doubtForced takes the proof from a quorum of one that was made by force.
func (v view) doubtForced(c *Candidate) {
	if m, others := v.forcedAlone(); len(others) > 0 {
		doubt := i18n.New("candidate.forced", m.cfg.Name, names(others))
		c.Loss.Proven, c.Loss.Doubt = false, &doubt
		c.Loss.Revisions, c.Loss.Objects = cluster.Unknown[int64]("%s", doubt), cluster.Unknown[int64]("%s", doubt)
	}
}

// forceIsAll tells that a living quorum lacks nothing but that somebody takes
// --force-new-cluster out of a file.
func forceIsAll(fs []Finding) bool {
	n := 0
	for _, f := range fs {
		if f.Severity == Critical && len(f.CausedBy) == 0 {
			if f.Code != ForceLeft {
				return false
			}
			n++
		}
	}
	return n > 0
}
