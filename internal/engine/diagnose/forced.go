package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// forcedAlone returns the member that serves as a single-member cluster because it was started with
// --force-new-cluster. It also returns the former members that still have data, or may. They can
// have acknowledged writes that it lacks.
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

// excludedByForce reports whether another member removed m with --force-new-cluster. Their
// histories have been separate since.
func (v view) excludedByForce(m memberView) bool {
	_, others := v.forcedAlone()
	return slices.ContainsFunc(others, func(o memberView) bool { return o.cfg.Name == m.cfg.Name })
}

// wasForced reports whether a member runs with --force-new-cluster, or would at its next start.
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

// doubtForced marks the loss as unknown if the quorum is a single member that was forced.
func (v view) doubtForced(c *Candidate) {
	if m, others := v.forcedAlone(); len(others) > 0 {
		doubt := i18n.New("candidate.forced", m.cfg.Name, names(others))
		c.Loss.Proven, c.Loss.Doubt = false, &doubt
		c.Loss.Revisions, c.Loss.Objects = cluster.Unknown[int64]("%s", doubt), cluster.Unknown[int64]("%s", doubt)
	}
}

// onlyForceFlagLeft reports whether a leftover --force-new-cluster is the only critical root cause.
func onlyForceFlagLeft(fs []Finding) bool {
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
