package diagnose

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// view holds the facts and what is derived from them: the state of each member, the cluster that
// they belong to, and whether a quorum is serving. It is computed once and read by every rule.
type view struct {
	facts   cluster.Facts
	members []memberView
	// lineage is the etcd cluster ID that is accepted as the cluster's own.
	lineage cluster.Known[cluster.ID]
	// list is the lineage's most recent member list. It is empty if none could be read.
	list []cluster.MemberEntry
	// removed holds the IDs of members that were removed from the lineage.
	removed map[cluster.ID]bool
	// voters and quorum are counted from list, or from the configuration if list is empty.
	voters, quorum int
	// unconfigured are the voters in list that are missing from salvor.yaml, so nothing is known
	// about them. unstarted are such voters that were added but never started. They have no name,
	// because a member publishes its name when it starts.
	unconfigured, unstarted []cluster.MemberEntry
	// files holds the snapshot files by candidate ID.
	files map[string]cluster.SnapshotFacts
	// newest is the newest intact snapshot of this cluster. Its DB is unknown if there is none.
	newest cluster.SnapshotFacts
	// quorumServing is true if a linearizable read succeeded.
	quorumServing bool
	// behindAPI holds the members that did not respond to Salvor but serve a ready API server.
	behindAPI map[string]bool
}

// memberView is one configured member with its facts and diagnosed state.
type memberView struct {
	cfg   cluster.Member
	facts cluster.MemberFacts
	// now is the time on the member's host, or on the coordinator if that is unknown.
	now     time.Time
	reached bool
	// gone is true if the operator has declared the member's host permanently lost.
	gone bool
	// badClientTLS is true if Salvor's own client certificate, key or CA on the member's host is
	// unusable. A missing response then says nothing about the member.
	badClientTLS bool
	// replaced is true if the data belongs to another Kubernetes cluster, whatever its cluster ID.
	replaced bool
	state    State
	unfit    unfit
}

// viewOfMembers returns a view with only the members and their lineage.
func viewOfMembers(f cluster.Facts) view {
	v := view{facts: f}
	for _, m := range f.Config.Members {
		v.members = append(v.members, viewMember(f, m))
	}
	v.lineage = lineageOf(v.members)
	return v
}

// basicView derives the lineage, the membership and each member's state from the facts.
func basicView(f cluster.Facts) view {
	v := viewOfMembers(f)
	v.inferIdentity()
	v.markReplaced()
	v.readMembership()
	v.quorumServing = slices.ContainsFunc(v.members, func(m memberView) bool { return v.sameLineage(m) && linearizable(m) })
	v.behindAPI = v.servingBehindAPI()
	for i := range v.members {
		v.members[i].state = v.stateOf(v.members[i])
	}
	v.newest, v.files = v.newestSnapshot(), map[string]cluster.SnapshotFacts{}
	for _, h := range f.Hosts {
		for _, s := range h.Snapshots {
			v.files[snapshotID(h.Name, s.Path)] = s
		}
	}
	return v
}

// newView returns the view of the facts, including the states that only a comparison of the members'
// histories shows.
func newView(f cluster.Facts) view {
	v := basicView(f)
	v.markReverted()
	v.markUnfit()
	return v
}

func viewMember(f cluster.Facts, m cluster.Member) memberView {
	mv := memberView{cfg: m, now: f.At, facts: unobservedMember(m.Name)}
	h, ok := f.Host(m.Host)
	if !ok || !h.Reached.OK {
		mv.gone = f.IsGone(m.Host)
		return mv
	}
	mv.reached, mv.badClientTLS = true, h.ClientProblem != ""
	if !h.Reached.Value.Clock.IsZero() {
		mv.now = h.Reached.Value.Clock
	}
	for _, mf := range h.Members {
		if mf.Name == m.Name {
			mv.facts = mf
		}
	}
	return mv
}

// unobservedMember returns the facts of a member about which nothing is known.
func unobservedMember(name string) cluster.MemberFacts {
	return cluster.MemberFacts{
		Name:    name,
		Process: cluster.Unknown[cluster.ProcessFacts]("not observed"),
		Disk:    cluster.Unknown[cluster.DataDir]("not observed"),
		Live:    cluster.Unknown[cluster.LiveMember]("not observed"),
		Space:   cluster.Unknown[cluster.Space]("not observed"),
	}
}

func linearizable(m memberView) bool {
	l := m.facts.Live
	return l.OK && l.Value.Linearizable.OK && l.Value.Linearizable.Value
}

// clusterIDOf returns the cluster ID that a member reports, or else the one on its disk.
func clusterIDOf(m memberView) (cluster.ID, bool) {
	if m.facts.Live.OK {
		return m.facts.Live.Value.ClusterID, true
	}
	if m.facts.Disk.OK && m.facts.Disk.Value.ClusterID.OK {
		return m.facts.Disk.Value.ClusterID.Value, true
	}
	return 0, false
}

func (v view) sameLineage(m memberView) bool {
	id, ok := clusterIDOf(m)
	return ok && !m.replaced && v.lineage.OK && id == v.lineage.Value
}

// foreign reports whether a member belongs to a different cluster than the lineage.
func (v view) foreign(m memberView) bool {
	id, ok := clusterIDOf(m)
	differs := ok && v.lineage.OK && id != v.lineage.Value
	return m.replaced || differs
}

// readMembership takes the member list from the member with the highest applied index, because an
// older list may include members that have since been removed.
func (v *view) readMembership() {
	v.removed = map[cluster.ID]bool{}
	var newest uint64
	for _, m := range v.members {
		if !v.sameLineage(m) {
			continue
		}
		if d := m.facts.Disk; d.OK && d.Value.DB.OK {
			for _, id := range d.Value.DB.Value.RemovedMembers {
				v.removed[id] = true
			}
		}
		if list := memberList(m); len(list) > 0 && (v.list == nil || appliedIndex(m) > newest) {
			v.list, newest = list, appliedIndex(m)
		}
	}
	for _, e := range v.list {
		if e.Learner {
			continue
		}
		v.voters++
		switch {
		case v.configured(e):
		case e.Name == "":
			v.unstarted = append(v.unstarted, e)
		default:
			v.unconfigured = append(v.unconfigured, e)
		}
	}
	if v.voters == 0 {
		v.voters = len(v.members)
	}
	v.quorum = v.voters/2 + 1
}

// appliedIndex returns the applied index of the state that memberList reads.
func appliedIndex(m memberView) uint64 {
	if m.facts.Live.OK {
		return m.facts.Live.Value.AppliedIndex
	}
	return m.facts.Disk.Value.DB.Value.ConsistentIndex
}

func (v view) configured(e cluster.MemberEntry) bool {
	for _, m := range v.members {
		if id := memberID(m); id.OK && id.Value == e.ID || e.Name == m.cfg.Name || cluster.SharesURL(e.PeerURLs, m.cfg.PeerURLs) {
			return true
		}
	}
	return false
}

// memberID returns the ID that a member reports, or else the one on its disk.
func memberID(m memberView) cluster.Known[cluster.ID] {
	if m.facts.Live.OK {
		return cluster.Is(m.facts.Live.Value.MemberID)
	}
	if m.facts.Disk.OK {
		return m.facts.Disk.Value.MemberID
	}
	return cluster.Unknown[cluster.ID]("not observed")
}

// isVoter reports whether a member can vote. Learners and removed members cannot. A member is
// assumed to be a voter if its ID or the member list is unknown.
func (v view) isVoter(m memberView) bool {
	id := memberID(m)
	if !id.OK || len(v.list) == 0 {
		return true
	}
	for _, e := range v.list {
		if e.ID == id.Value {
			return !e.Learner
		}
	}
	return false
}

// wasRemoved reports whether a member's files belong to a member that was removed from the cluster.
func (v view) wasRemoved(m memberView) bool {
	id := memberID(m)
	if !id.OK || !v.sameLineage(m) || m.facts.Live.OK {
		return false
	}
	if v.removed[id.Value] {
		return true
	}
	for _, e := range v.list {
		if e.ID == id.Value {
			return false
		}
	}
	return len(v.list) > 0 && v.quorumServing
}

// memberList returns the member list that a member reports, or else the one in its db.
func memberList(m memberView) []cluster.MemberEntry {
	if m.facts.Live.OK && m.facts.Live.Value.Members.OK {
		return m.facts.Live.Value.Members.Value
	}
	if m.facts.Disk.OK && m.facts.Disk.Value.DB.OK {
		return m.facts.Disk.Value.DB.Value.Members
	}
	return nil
}

// inState returns the members that are in any of the given states.
func (v view) inState(states ...State) []memberView {
	var out []memberView
	for _, m := range v.members {
		for _, s := range states {
			if m.state == s {
				out = append(out, m)
			}
		}
	}
	return out
}

// dirGone reports whether a member's data dir is known to be missing or empty.
func dirGone(m memberView) bool {
	d := m.facts.Disk
	return d.OK && (d.Value.State != cluster.DirData || hasOnlyBlankDB(m))
}

// hasOnlyBlankDB reports whether a data dir holds only what etcd leaves when it fails to start on
// an empty directory. Such a data dir counts as empty, not as damaged. That also holds while a
// supervisor keeps restarting the member, unless it may have joined since the directory was read.
func hasOnlyBlankDB(m memberView) bool {
	d := m.facts.Disk.Value
	// etcd listens before it fails to start, so a crash loop also resets connections.
	mayHaveJoined := mayServeUnobserved(m) && (m.badClientTLS || m.facts.Live.Reason != cluster.ReasonRejected)
	if !m.facts.Disk.OK || m.facts.Live.OK || mayHaveJoined || d.ClusterID.OK || !d.DB.OK ||
		d.DB.Value.ConsistentIndex != 0 || d.DB.Value.Revision > 1 || len(d.DB.Value.Members) > 0 {
		return false
	}
	for _, x := range d.Damage {
		if x.Kind == cluster.DamageWALMissing {
			return true
		}
	}
	return false
}

// hasFatalDamage reports whether a data dir is so damaged that etcd cannot start from it.
func hasFatalDamage(m memberView) bool {
	if !m.facts.Disk.OK || m.facts.Disk.Value.State != cluster.DirData {
		return false
	}
	for _, d := range m.facts.Disk.Value.Damage {
		if d.Kind == cluster.DamageOldMembers && readsV2Members(m) {
			continue
		}
		if d.Kind != cluster.DamageTornTail {
			return true
		}
	}
	return dbOlderThanWAL(m)
}

// walBehindDB reports whether a db has applied entries that its WAL lacks. etcd
// starts on such a data dir and hangs, so a restart does not help.
func walBehindDB(m memberView) bool {
	d := m.facts.Disk.Value
	return d.DB.Value.ConsistentIndex > 0 && slices.ContainsFunc(d.Damage, func(x cluster.Damage) bool {
		return x.Kind == cluster.DamageBehind || x.Kind == cluster.DamageWALMissing
	})
}

// readsV2Members reports whether the member's etcd reads its member list from the v2 store instead
// of the db, as versions up to 3.5 do
// (server/etcdserver/api/membership/cluster.go, Recover).
func readsV2Members(m memberView) bool {
	n, ok := parseVersion(m.facts.Process.Value.Version)
	return ok && n[0] == 3 && n[1] <= 5
}

// dbOlderThanWAL reports whether a db ends before the snapshot record at which its WAL starts.
// etcd refuses to start from such a data dir.
func dbOlderThanWAL(m memberView) bool {
	d := m.facts.Disk.Value
	return d.Log.OK && d.DB.OK && !m.facts.Live.OK && d.DB.Value.ConsistentIndex < d.Log.Value.SnapshotIndex
}

func (v view) stateOf(m memberView) State {
	switch {
	case m.gone && !v.quorumServing:
		return StateLost // while a quorum serves, no host needs to be given up
	case !m.reached:
		return StateUnknown
	case v.foreign(m):
		return StateOtherCluster
	case m.facts.Live.OK:
		return v.liveState(m)
	case unmounted(m), mayBeUnmounted(m):
		return StateUnknown // the visible directory may only be the empty mount point
	case dirGone(m):
		return StateLost
	case v.wasRemoved(m):
		return StateRemoved
	case v.behindAPI[m.cfg.Name]:
		return StateUnknown // it serves an API server, although it did not respond to Salvor
	case mayServeUnobserved(m):
		return StateUnknown
	case m.facts.Process.OK && m.facts.Process.Value.Running && !walBehindDB(m):
		return StateStuck
	case !m.facts.Disk.OK || !m.facts.Process.OK:
		return StateUnknown
	case hasFatalDamage(m):
		return StateDamaged
	}
	return StateStopped
}

func (v view) liveState(m memberView) State {
	switch {
	case dirGone(m):
		return StateLost // it runs on deleted files and will not survive a restart
	case m.facts.Live.Value.Learner:
		return StateLearner
	case linearizable(m):
		return StateServing
	case v.quorumServing && m.facts.Live.Value.Leader != 0:
		return StateServing
	}
	return StateNoQuorum
}

// mayServeUnobserved reports whether a member that gave no status may be serving anyway: it is
// running, and Salvor could not query it or was rejected.
func mayServeUnobserved(m memberView) bool {
	return m.facts.Process.OK && m.facts.Process.Value.Running && !hasInvalidCert(m) && (m.badClientTLS || !unresponsive(m.facts))
}

// unresponsive reports whether a member refused the connection or timed out. If the query failed
// for any other reason, or for an unknown one, the member may still be serving.
func unresponsive(m cluster.MemberFacts) bool {
	return m.Live.Reason == cluster.ReasonRefused || m.Live.Reason == cluster.ReasonSilent
}

// MayServeUnqueried reports whether a member's etcd is running and may be serving, although it could not be
// queried: it rejected Salvor, or the query failed for an unknown reason.
func MayServeUnqueried(m cluster.MemberFacts) bool {
	return m.Process.OK && m.Process.Value.Running && !m.Live.OK && !unresponsive(m) && m.Live.Reason != cluster.ReasonCutOff
}

// member returns the member with the given name, or the zero memberView if there is none.
func (v view) member(name string) memberView {
	for _, m := range v.members {
		if m.cfg.Name == name {
			return m
		}
	}
	return memberView{}
}
