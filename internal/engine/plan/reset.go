package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// withoutReset returns the facts with every reset host marked as unreachable, and the set of those
// hosts. A reset host lacks what a member needs to run, so the plan proceeds without it.
func withoutReset(f cluster.Facts) (cluster.Facts, map[string]bool) {
	reset := map[string]bool{}
	f.Hosts = slices.Clone(f.Hosts)
	for i, h := range f.Hosts {
		if h.Reached.OK && len(h.ResetFiles()) > 0 {
			reset[h.Name] = true
			f.Hosts[i].Reached = cluster.Unknown[cluster.HostInfo]("its keys and manifests are missing")
		}
	}
	return f, reset
}

func (b *builder) warnLeftOut(m cluster.Member) {
	if b.reset[m.Host] {
		b.mark(hostReset,
			"%s is excluded because the keys and manifests on %s are missing, as they are after a reset or an uninstall. The other members can run without it.", m.Name, m.Host)
	} else {
		b.mark(memberLeftOut,
			"%s is excluded because its host %s is unreachable. Keep it stopped until it has rejoined: it must not run on its old data alongside the new cluster.", m.Name, m.Host)
	}
}

// partitionByReset splits members into those that can be replaced, and those on reset hosts that are
// still in the member list.
func (b *liveRepair) partitionByReset(all []cluster.Member) (replaceable, toRemove []cluster.Member) {
	for _, m := range all {
		_, listed := b.entryOf(m, b.memberFacts(m.Name))
		if !b.reset[m.Host] {
			replaceable = append(replaceable, m)
		} else if listed {
			toRemove = append(toRemove, m)
		}
	}
	return replaceable, toRemove
}

// removeResetMembers removes the members on reset hosts from the member list. They count as absent
// voters, and a host that rejoined under its old entry would vote without the log that it had
// acknowledged.
func (b *liveRepair) removeResetMembers(members []cluster.Member, needs []StepID) []StepID {
	for _, m := range members {
		through := b.contactMember()
		if b.err != nil {
			return nil
		}
		e, _ := b.entryOf(m, b.memberFacts(m.Name))
		needs = []StepID{b.add(through.Host, m.Name, action.RemoveMember{Through: through.Name, ID: e.ID, Name: m.Name}, needs...)}
		if !e.Learner {
			b.voters--
		}
	}
	return needs
}

// refuseReset returns an error that points the operator to what a reset host needs first.
func (in *inputs) refuseReset() error {
	for _, f := range in.diag.Findings {
		if f.Code == rules.NodeReset {
			return i18n.Errorf("%w: %s There is nothing else for Salvor to repair; see `salvor explain %s`", ErrRefused, f.Text, f.Code)
		}
	}
	return ErrHealthy
}
