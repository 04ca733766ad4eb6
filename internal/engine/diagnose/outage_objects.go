package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
)

// The functions in this file blame outages on changes to objects in the API.

// ObjectOutage returns the first outage that a change to an object may have caused. It reports false if there is
// none, or if a host has a repair of its own, which comes first.
func (d Diagnosis) ObjectOutage(f cluster.Facts) (Outage, bool) {
	all := d.Outages
	if first, nodes := chain.BrokenForPods(d.Chain); len(all) == 0 && d.Scenario == Degraded && first.Name == cluster.LinkDiscovery {
		all = []Outage{{Host: nodes[0].Host, Link: first}}
	}
	i := slices.IndexFunc(all, func(o Outage) bool { return o.dependsOnObjects(f) })
	if i < 0 || !d.HasQuorum() || slices.ContainsFunc(all, Outage.RepairsHost) {
		return Outage{}, false
	}
	return all[i], true
}

// RepairsHost reports whether the outage has a repair that changes its host, and not objects in the API.
func (o Outage) RepairsHost() bool { return len(o.Repair) > 0 && !o.Link.InAPI && !o.Undoes }

func (o Outage) dependsOnObjects(f cluster.Facts) bool {
	switch h, _ := f.Host(o.Host); o.Link.Name {
	case cluster.LinkEndpoint:
		return o.Link.InAPI && h.Node.Client.Value.Unbound
	case cluster.LinkControllers:
		return true
	default:
		return o.Link.Name.IsForPods() && !o.Link.InAPI
	}
}

// MayBeUndone reports whether an outage is worth an undo. If its link works on other nodes, the objects that
// they share are an unlikely cause, unless an add-on's pod fails.
func (d Diagnosis) MayBeUndone(o Outage) bool {
	return o.Link.InAPI || o.Link.Pod != "" || !chain.AnyWorks(d.Chain, o.Link.Name)
}

// withSuspects adds the changes to objects, and their undo, to the outages of the link that depends on them.
func withSuspects(f cluster.Facts, all []Outage) []Outage {
	s := f.Suspects.Value
	if slices.ContainsFunc(all, Outage.RepairsHost) {
		return all
	}
	for i := range all {
		o := &all[i]
		if o.Link.Name != s.Link || !o.dependsOnObjects(f) {
			continue
		}
		if o.Changes = slices.Concat(s.Changes, o.Changes); !s.Undo.IsZero() {
			o.Repair, o.Undoes, o.Manual, o.Command = append(slices.Clip(o.Repair), s.Undo), true, nil, ""
		} else if len(s.ByHand) > 0 && len(o.Repair) == 0 {
			o.UndoByHand, o.Command, o.Manual = s.ByHand, "", []i18n.Text{i18n.Textf(
				"Salvor does not try to undo this by itself, because that would weaken admission control or bring back an old credential. The next command shows the undo.")}
		}
	}
	return all
}

// hasSuspects reports whether an object on which a link depends has changed.
func hasSuspects(f cluster.Facts, link cluster.LinkName) bool {
	return f.Suspects.Value.Link == link && len(f.Suspects.Value.Changes) > 0
}

// undoHasFailed reports whether an outage was blamed on a change, and its link or an earlier one is broken without
// that change. The error does not matter, because it names pods that have been replaced.
func (d Diagnosis) undoHasFailed(was Outage) bool {
	return was.Undoes && !was.Link.InAPI && slices.ContainsFunc(d.Chain, func(n chain.Node) bool {
		l, broken := n.Broken()
		return broken && n.Host == was.Host && !was.Link.Name.Before(l.Name)
	})
}
