package view

import (
	"slices"
	"sort"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// lineage is one etcd cluster ID and the evidence that it is the cluster's own.
type lineage struct {
	id       cluster.ID
	holders  int  // the number of configured members that have this ID
	serving  bool // a linearizable read succeeded and more than one member is listed
	listed   int  // the most configured members that any of its member lists names
	revision int64
	index    uint64
}

// lineageOf returns the ID of the cluster that the members belong to. A cluster that lists several
// configured members wins over one that lists a single member, regardless of health, because a
// member that was bootstrapped again on its own is healthy too.
func lineageOf(members []Member) cluster.Known[cluster.ID] {
	byID := map[cluster.ID]*lineage{}
	for _, m := range members {
		id, ok := m.ClusterID()
		if !ok || m.JoinedWithoutData() {
			continue
		}
		l := byID[id]
		if l == nil {
			l = &lineage{id: id}
			byID[id] = l
		}
		l.add(m, members)
	}
	if len(byID) == 0 {
		return cluster.Unknown[cluster.ID]("no member reports a cluster ID or has one on disk")
	}
	all := make([]*lineage, 0, len(byID))
	for _, l := range byID {
		all = append(all, l)
	}
	sort.Slice(all, func(i, j int) bool { return all[i].outranks(all[j]) })
	return cluster.Is(all[0].id)
}

// add counts the member m, which has this cluster ID, as evidence for the lineage.
func (l *lineage) add(m Member, all []Member) {
	l.holders++
	listed := countListedMembers(m, all)
	l.listed = max(l.listed, listed)
	if m.Linearizable() && listed > 1 {
		l.serving = true
	}
	if m.Facts.Live.OK {
		l.revision = max(l.revision, m.Facts.Live.Value.Revision)
		l.index = max(l.index, m.Facts.Live.Value.Index)
	}
	if d := m.Facts.Disk; d.OK {
		if d.Value.DB.OK {
			l.revision = max(l.revision, d.Value.DB.Value.Revision)
		}
		if d.Value.Log.OK {
			l.index = max(l.index, d.Value.Log.Value.LastIndex)
		}
	}
}

// outranks reports whether l is more likely than o to be the cluster's own lineage.
func (l *lineage) outranks(o *lineage) bool {
	switch {
	case l.serving != o.serving:
		return l.serving
	case l.listed != o.listed:
		return l.listed > o.listed
	case l.holders != o.holders:
		return l.holders > o.holders
	case l.index != o.index:
		return l.index > o.index
	case l.revision != o.revision:
		return l.revision > o.revision
	}
	return l.id < o.id
}

// countListedMembers returns the number of configured members in m's member list.
func countListedMembers(m Member, all []Member) int {
	n := 0
	for _, e := range m.MemberList() {
		if slices.ContainsFunc(all, func(c Member) bool { return c.Config.HasJoinedAs(e) }) {
			n++
		}
	}
	return n
}
