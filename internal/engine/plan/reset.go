package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// withoutReset gives the facts as if the machines could not be reached that were rid of
// all that a member needs: nothing can be done there, and the others do without.
func withoutReset(f cluster.Facts) (cluster.Facts, map[string]bool) {
	reset := map[string]bool{}
	f.Hosts = slices.Clone(f.Hosts)
	for i, h := range f.Hosts {
		if h.Reached.OK && len(h.Reset()) > 0 {
			reset[h.Name] = true
			f.Hosts[i].Reached = cluster.Unknown[cluster.HostInfo]("its keys and manifests are gone")
		}
	}
	return f, reset
}

// leaveOut says why a member takes no part.
func (b *builder) leaveOut(m cluster.Member) {
	if b.reset[m.Host] {
		b.warn("reset", m.Name, m.Host)
	} else {
		b.warn("left-out", m.Name, m.Host)
	}
}

// parted tells the members that can be replaced from those whose machine was reset and
// that the cluster still lists.
func (b *builder) parted(all []cluster.Member) (here, unlisted []cluster.Member) {
	for _, m := range all {
		f, _ := b.facts.Member(m.Name)
		if _, listed := b.entryOf(m, f); !b.reset[m.Host] {
			here = append(here, m)
		} else if listed {
			unlisted = append(unlisted, m)
		}
	}
	return here, unlisted
}

// unlist takes members out of the cluster's list whose machines were reset. They count
// as voters that are away, and under its old entry a machine that joins anew would vote
// as one that knew more.
func (b *builder) unlist(members []cluster.Member, needs []StepID) []StepID {
	for _, m := range members {
		through := b.voice()
		if b.err != nil {
			return nil
		}
		f, _ := b.facts.Member(m.Name)
		e, _ := b.entryOf(m, f)
		needs = []StepID{b.add(through.Host, m.Name, action.RemoveMember{Through: through.Name, ID: e.ID, Name: m.Name}, needs...)}
		if !e.Learner {
			b.voters--
		}
	}
	return needs
}

// refuseReset says what has to be done by others before there is a plan again.
func (b *builder) refuseReset() error {
	for _, f := range b.diag.Findings {
		if f.Code == diagnose.NodeReset {
			return i18n.Errorf("%w: %s Nothing is left to do here: `salvor explain %s`", ErrRefused, f.Text, f.Code)
		}
	}
	return ErrHealthy
}
