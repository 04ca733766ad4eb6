package diagnose

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// view is the facts seen from one angle: the members side by side, the
// identity they share, and whether a quorum of it is alive. It is computed
// once; every rule reads it.
type view struct {
	facts   cluster.Facts
	members []memberView
	// lineage is the cluster that the members belong to.
	lineage cluster.Known[cluster.ID]
	// list is the newest member list of the lineage; empty when none could be
	// read.
	list []cluster.MemberEntry
	// removed are the members that the lineage has taken out for ever.
	removed map[cluster.ID]bool
	// voters and quorum are counted from the list, or from the configuration
	// where no list could be read.
	voters, quorum int
	// strangers are voters of the list that salvor.yaml does not name: nothing
	// is known of them. ghosts are those of them that were added and have never
	// started: a member gives its name when it starts.
	strangers, ghosts []cluster.MemberEntry
	// table are the rules, kubeViews the Kubernetes of each host, restore the
	// data that a recovery would put back: made once, since many rules ask.
	table     []rule
	kubeViews []kubeView
	restore   []hazardous
	// files are the snapshots by the ID of their candidate.
	files map[string]cluster.SnapshotFacts
	// passers are the stored candidates that come before every survivor, by their IDs.
	passers map[string]bool
	// newest is the newest sound snapshot of this cluster; its DB is unknown where
	// there is none.
	newest cluster.SnapshotFacts
	// alive is true when a linearizable read succeeded: a quorum serves.
	alive bool
	// behindAPI are the members that did not answer Salvor and serve an API server.
	behindAPI map[string]bool
}

// memberView is one configured member with its facts and the verdict on it.
type memberView struct {
	cfg   cluster.Member
	facts cluster.MemberFacts
	// now is the clock of the member's host, the coordinator's when unknown.
	now     time.Time
	reached bool
	// gone tells that the operator gave the member's host up for ever.
	gone bool
	// blind tells that Salvor's own certificate, key or authority is wrong on
	// the member's host: silence then says nothing about the member.
	blind bool
	// replaced tells that its data is another Kubernetes cluster's, whatever its cluster ID.
	replaced bool
	state    State
	unfit    unfit
}

func newView(f cluster.Facts) view {
	v := view{facts: f}
	for _, m := range f.Config.Members {
		v.members = append(v.members, viewMember(f, m))
	}
	v.lineage = lineageOf(v.members)
	v.inferIdentity()
	v.markReplaced()
	v.readMembership()
	for _, m := range v.members {
		if v.sameLineage(m) && linearizable(m) {
			v.alive = true
		}
	}
	v.behindAPI = v.servingBehindAPI()
	for i := range v.members {
		v.members[i].state = v.stateOf(v.members[i])
	}
	v.markReverted()
	v.markUnfit()
	v.newest, v.files = v.newestKept(), map[string]cluster.SnapshotFacts{}
	for _, h := range f.Hosts {
		for _, s := range h.Snapshots {
			v.files[snapshotID(h.Name, s.Path)] = s
		}
	}
	v.passers = v.findPassers()
	v.table, v.kubeViews = rules(), v.findKubes()
	v.restore = v.findRestore()
	return v
}

func viewMember(f cluster.Facts, m cluster.Member) memberView {
	mv := memberView{cfg: m, now: f.At, facts: unseen(m.Name)}
	h, ok := f.Host(m.Host)
	if !ok || !h.Reached.OK {
		mv.gone = f.GivenUp(m.Host)
		return mv
	}
	mv.reached, mv.blind = true, h.ClientProblem != ""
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

// unseen is the facts of a member about which nothing is known.
func unseen(name string) cluster.MemberFacts {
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

// identity gives the cluster ID that a member shows: alive or on disk.
func identity(m memberView) (cluster.ID, bool) {
	if m.facts.Live.OK {
		return m.facts.Live.Value.ClusterID, true
	}
	if m.facts.Disk.OK && m.facts.Disk.Value.ClusterID.OK {
		return m.facts.Disk.Value.ClusterID.Value, true
	}
	return 0, false
}

func (v view) sameLineage(m memberView) bool {
	id, ok := identity(m)
	return ok && !m.replaced && v.lineage.OK && id == v.lineage.Value
}

// foreign tells whether a member shows another identity than the lineage.
func (v view) foreign(m memberView) bool {
	id, ok := identity(m)
	differs := ok && v.lineage.OK && id != v.lineage.Value
	return m.replaced || differs
}

// readMembership takes the list of the member that has applied most: an older
// one may still hold whom the cluster has removed since.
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
		if list := memberList(m); len(list) > 0 && (v.list == nil || applied(m) > newest) {
			v.list, newest = list, applied(m)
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
			v.ghosts = append(v.ghosts, e)
		default:
			v.strangers = append(v.strangers, e)
		}
	}
	if v.voters == 0 {
		v.voters = len(v.members)
	}
	v.quorum = v.voters/2 + 1
}

// applied is how far the state goes from which memberList was read.
func applied(m memberView) uint64 {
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

// memberID is the ID that a member carries, alive or on disk.
func memberID(m memberView) cluster.Known[cluster.ID] {
	if m.facts.Live.OK {
		return cluster.Is(m.facts.Live.Value.MemberID)
	}
	if m.facts.Disk.OK {
		return m.facts.Disk.Value.MemberID
	}
	return cluster.Unknown[cluster.ID]("not observed")
}

// votes tells whether a member has a vote as far as can be known: a learner
// has none, nor has one that was removed.
func (v view) votes(m memberView) bool {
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

// expelled tells that a member's files belong to a membership that has ended.
func (v view) expelled(m memberView) bool {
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
	return len(v.list) > 0 && v.alive
}

// memberList is the membership as one member sees it, alive or on disk.
func memberList(m memberView) []cluster.MemberEntry {
	if m.facts.Live.OK && m.facts.Live.Value.Members.OK {
		return m.facts.Live.Value.Members.Value
	}
	if m.facts.Disk.OK && m.facts.Disk.Value.DB.OK {
		return m.facts.Disk.Value.DB.Value.Members
	}
	return nil
}

// with gives the members in any of these states.
func (v view) with(states ...State) []memberView {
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

// dirGone tells a data dir that is certainly not there, or holds nothing.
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
	mayHaveJoined := mayServeUnobserved(m) && (m.blind || m.facts.Live.Reason != cluster.ReasonRejected)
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

// crippled tells a data dir with which etcd cannot start.
func crippled(m memberView) bool {
	if !m.facts.Disk.OK || m.facts.Disk.Value.State != cluster.DirData {
		return false
	}
	for _, d := range m.facts.Disk.Value.Damage {
		if d.Kind == cluster.DamageOldMembers && readsOldMembers(m) {
			continue
		}
		if d.Kind != cluster.DamageTornTail {
			return true
		}
	}
	return olderThanLog(m)
}

// lostItsLog reports whether a db has applied entries that the log beside it lacks. etcd
// starts on such a data dir and hangs, so a restart does not help.
func lostItsLog(m memberView) bool {
	d := m.facts.Disk.Value
	return d.DB.Value.ConsistentIndex > 0 && slices.ContainsFunc(d.Damage, func(x cluster.Damage) bool {
		return x.Kind == cluster.DamageBehind || x.Kind == cluster.DamageWALMissing
	})
}

// readsOldMembers tells an etcd that takes its members from beside the db: up to 3.5
// (server/etcdserver/api/membership/cluster.go, Recover).
func readsOldMembers(m memberView) bool {
	n, ok := parseVersion(m.facts.Process.Value.Version)
	return ok && n[0] == 3 && n[1] <= 5
}

// olderThanLog tells a db that ends before the snapshot record from which its log
// goes on: etcd refuses it.
func olderThanLog(m memberView) bool {
	d := m.facts.Disk.Value
	return d.Log.OK && d.DB.OK && !m.facts.Live.OK && d.DB.Value.ConsistentIndex < d.Log.Value.SnapshotIndex
}

func (v view) stateOf(m memberView) State {
	switch {
	case m.gone && !v.alive:
		return StateLost // a living quorum has no need to give anything up
	case !m.reached:
		return StateUnknown
	case v.foreign(m):
		return StateOtherCluster
	case m.facts.Live.OK:
		return v.liveState(m)
	case unmounted(m), perhapsUnmounted(m):
		return StateUnknown // what is seen is not, or may not be, the data dir
	case dirGone(m):
		return StateLost
	case v.expelled(m):
		return StateRemoved
	case v.behindAPI[m.cfg.Name]:
		return StateUnknown // it serves an API server, whatever kept it from answering us
	case mayServeUnobserved(m):
		return StateUnknown
	case m.facts.Process.OK && m.facts.Process.Value.Running && !lostItsLog(m):
		return StateStuck
	case !m.facts.Disk.OK || !m.facts.Process.OK:
		return StateUnknown
	case crippled(m):
		return StateDamaged
	}
	return StateStopped
}

func (v view) liveState(m memberView) State {
	switch {
	case dirGone(m):
		return StateLost // it lives on deleted files: the next restart ends it
	case m.facts.Live.Value.Learner:
		return StateLearner
	case linearizable(m):
		return StateServing
	case v.alive && m.facts.Live.Value.Leader != 0:
		return StateServing
	}
	return StateNoQuorum
}

// mayServeUnobserved reports whether a member that gave no status may be serving anyway: it is
// running, and Salvor could not query it or was rejected.
func mayServeUnobserved(m memberView) bool {
	return m.facts.Process.OK && m.facts.Process.Value.Running && !barred(m) && (m.blind || !hangs(m.facts))
}

// hangs tells the silence of a member that hangs or has no open port from all else
// that keeps Salvor from asking it: what has another reason, or one that nobody
// knows, may be serving.
func hangs(m cluster.MemberFacts) bool {
	return m.Live.Reason == cluster.ReasonRefused || m.Live.Reason == cluster.ReasonSilent
}

// Unasked tells that a member's etcd runs and may be serving although it could not
// be asked: it does not want to talk to Salvor, or nobody knows what stood between.
func Unasked(m cluster.MemberFacts) bool {
	return m.Process.OK && m.Process.Value.Running && !m.Live.OK && !hangs(m) && m.Live.Reason != cluster.ReasonCutOff
}

// named gives a member by its name; nothing is known of one that there is not.
func (v view) named(name string) memberView {
	for _, m := range v.members {
		if m.cfg.Name == name {
			return m
		}
	}
	return memberView{}
}
