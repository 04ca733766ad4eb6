package view

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Server returns the next start of an embedded member's server.
func (m Member) Server() cluster.ServerStart { return m.Facts.Start.Value.Server }

// OnSQLite reports whether a member's server has started on SQLite instead of etcd.
func (m Member) OnSQLite() bool {
	return m.Server().Datastore == cluster.DatastoreSQLite && m.Server().DatastorePath != ""
}

// ServerOn returns the embedded member on a host.
func (v Cluster) ServerOn(host string) (Member, bool) {
	for i := range v.Members { // by index, because a Member is large
		if c := &v.Members[i].Config; c.Host == host && c.Embedded() {
			return v.Members[i], true
		}
	}
	return Member{}, false
}

// HasStrayServer reports whether the server on a host has lost the cluster's data. It may have
// created other CAs and objects, which say nothing about the cluster.
func (v Cluster) HasStrayServer(host string) bool {
	m, ok := v.ServerOn(host)
	return ok && (m.State == cluster.StateLost || m.State == cluster.StateOtherCluster)
}

// ResetPending reports whether a server was reset and has not served clients since.
func (m Member) ResetPending() bool {
	return len(m.Server().PathsOf(cluster.ObstacleReset)) > 0 && !m.Facts.Live.OK
}

// OnlyResetWrote reports whether a pending reset explains a member's n writes as a cluster of one. A reset
// runs without the API server and writes a few keys. More show that it served after an earlier reset.
func (m Member) OnlyResetWrote(n int64) bool {
	const maxResetWrites = 50
	return m.ResetPending() && n <= maxResetWrites
}

// ResetByHand reports whether an embedded member lists only itself because of a cluster reset.
func (m Member) ResetByHand() bool {
	log := m.Facts.Disk.Value.Log.Value
	return m.Config.Embedded() && len(m.MemberList()) == 1 && (m.ResetPending() || len(log.Forced) > 0 || log.Restored > 0)
}

// markSeparate finds embedded members that have become a cluster of one. Their cluster ID does not
// show that: a reset keeps it, and the first server computes the same one when it starts empty.
func markSeparate(v *Cluster) {
	for i, m := range v.Members {
		if m.Config.Embedded() && v.SameLineage(m) && len(m.MemberList()) == 1 {
			v.Members[i].Separate = slices.ContainsFunc(v.Members, func(o Member) bool {
				return v.SameLineage(o) && len(o.MemberList()) > 1 && prevails(*v, o, m)
			})
		}
	}
}

// prevails reports whether m, which lists several members, holds the cluster rather than a member that
// lists only itself. Otherwise m may merely have missed its own removal.
func prevails(v Cluster, m, alone Member) bool {
	own, _ := DataUID(alone)
	other, _ := DataUID(m)
	switch {
	case own != "" && other != "" && own != other:
		return own != v.Facts.ExpectedIdentity().KubeSystemUID
	case m.Linearizable():
		return true
	case alone.ResetByHand():
		// A quorum of the old members has every write that was acknowledged before the reset.
		return alone.ResetPending() && hasIntactQuorum(v, m.MemberList())
	}
	return alone.appliedIndex() < m.appliedIndex()
}

// hasIntactQuorum reports whether a quorum of the voters in list have intact files, and still list several members.
func hasIntactQuorum(v Cluster, list []cluster.MemberEntry) bool {
	voters := slices.DeleteFunc(slices.Clone(list), func(e cluster.MemberEntry) bool { return e.Learner })
	intact := 0
	for _, e := range voters {
		if slices.ContainsFunc(v.Members, func(m Member) bool {
			return v.SameLineage(m) && m.ID().Value == e.ID && len(m.MemberList()) > 1 && m.WALIntact() && !m.HasFatalDamage()
		}) {
			intact++
		}
	}
	return intact > len(voters)/2
}

// etcdRuns reports whether a member's etcd is running. A server also runs without its etcd, as it
// does for a moment in every round of a crash loop.
func (m Member) etcdRuns() bool {
	onlyServerRuns := m.Config.Embedded() && (m.Facts.Live.Reason == cluster.ReasonRefused || m.HasFatalDamage())
	return m.Facts.Process.OK && m.Facts.Process.Value.Running && !onlyServerRuns
}

// NeedsNewCert reports whether a member has an invalid certificate that a recovery would not fix.
// A server renews expired certificates when it starts, except for its CAs.
func (m Member) NeedsNewCert() bool {
	failsHandshakes := m.State == cluster.StateStuck && !Unresponsive(m.Facts)
	keepsRunning := failsHandshakes || m.State == cluster.StateServing || m.State == cluster.StateNoQuorum || m.State == cluster.StateUnknown
	if !m.Config.Embedded() || keepsRunning {
		return m.HasInvalidCert()
	}
	return slices.ContainsFunc(m.Facts.Certificates, func(c cluster.Known[cluster.Certificate]) bool {
		return c.OK && (NotYetValid(c.Value, m.Now) || c.Value.Use == "ca" && Expired(c.Value, m.Now))
	})
}
