package plan

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

func statesToReplace() []cluster.State {
	return []cluster.State{cluster.StateLost, cluster.StateDamaged, cluster.StateOtherCluster, cluster.StateRemoved, cluster.StateReverted}
}

func quorumOf(voters int) int { return voters/2 + 1 }

func containsMember(members []cluster.Member, name string) bool {
	return slices.ContainsFunc(members, func(m cluster.Member) bool { return m.Name == name })
}

// liveRepair plans the repair of a cluster that keeps its data and its identity.
type liveRepair struct {
	*builder
	// err is why the repair cannot be planned.
	err error
	// voters is the number of voting members in the live cluster. votersUp is how many of them
	// will be up after the steps added so far.
	voters, votersUp int
}

// repairLive repairs a cluster that keeps its identity. It first starts the members that are only
// stopped, so that later steps have as many voters as possible. It then replaces the members that
// cannot come back, one at a time.
func (b *liveRepair) repairLive() {
	b.plan.Expect.ClusterID = b.diag.ClusterID.Value
	b.countVoters()
	b.rewriteDeletedDBs()
	if err := b.checkCanStart(); err != nil {
		b.err = err
		return
	}
	needs := b.keepDeletedNodes(b.stopBrokenServers())
	if b.err != nil {
		return
	}
	needs = slices.Concat(needs, b.correctStartups(needs...))
	needs = b.startAll(b.readdressSettings(needs))
	needs = b.readdressLive(needs)
	toReplace, toRemove := b.partitionByReset(b.downFirst(b.membersToReplace()))
	if len(toReplace)+len(toRemove)+len(b.failedJoins()) > 0 && b.err == nil {
		needs = b.removeFailedJoins(b.snapshotFirst(needs))
	}
	needs = b.removeResetMembers(toRemove, needs)
	if len(toReplace)+len(b.membersIn(cluster.StateLearner)) > 0 && b.err == nil {
		b.err = cmp.Or(b.checkNoTie(), b.checkCanAddMember(), b.checkCompared())
	}
	for _, m := range toReplace {
		if b.err == nil {
			needs = b.replace(m, needs)
		}
	}
	if b.err == nil {
		needs = b.resetRejectedPasswords(b.promoteAll(needs))
	}
	if b.err == nil && len(b.plan.Steps) == 0 && len(b.reset) > 0 {
		b.err = b.refuseReset()
	}
	if b.err == nil {
		b.enableControlPlane(b.verifyEtcd(b.expectedMembers(), needs), false)
	}
}

// checkCanAddMember refuses a new voter if a possible leader has an incomplete raft log.
func (in *inputs) checkCanAddMember() error {
	for _, m := range in.membersIn(cluster.StateServing) {
		if m.Name != outvotedMember(in.diag) && in.memberFacts(m.Name).Disk.Value.Log.Value.Incomplete {
			return i18n.Errorf("%w: a new member could miss data, because the WAL of %s does not contain all writes in its db; to rebuild all members, run `%s`",
				ErrRefused, m.Name, diagnose.RebuildCommand(in.facts, in.diag))
		}
	}
	return nil
}

// checkCompared refuses to copy a member whose comparison with the others has failed, unless the operator has
// chosen the quorum's data.
func (in *inputs) checkCompared() error {
	for _, m := range in.membersIn(cluster.StateServing) {
		live := in.memberFacts(m.Name).Live.Value
		hasFailed := !live.CommonHash.OK && live.CommonHash.Why != ""
		if hasFailed && in.choices.Source == "" {
			err := i18n.Errorf("%w: a new member would get a copy of data that was not compared: %s: %s", ErrInsufficientFacts, m.Name, live.CommonHash.Explain())
			return i18n.WithHint(err, "allow more time with --budget 10m, or copy the data as it is with --source quorum")
		}
	}
	return nil
}

func (b *liveRepair) countVoters() {
	b.voters = b.listedVoters()
	for _, m := range b.facts.Config.Members {
		if b.hasVote(m) {
			b.votersUp++
		}
	}
}

// listedVoters returns the number of voters in the member list, or else in the configuration.
func (in *inputs) listedVoters() (n int) {
	for _, e := range in.memberList() {
		if !e.Learner {
			n++
		}
	}
	return cmp.Or(n, len(in.facts.Config.Members))
}

// hasVote reports whether a member is a running voter, with or without a leader.
func (in *inputs) hasVote(m cluster.Member) bool {
	return in.isServingVoter(in.memberFacts(m.Name)) || in.state(m.Name) == cluster.StateNoQuorum
}

// promoteAll promotes the learners that an earlier attempt left behind.
func (b *liveRepair) promoteAll(needs []StepID) []StepID {
	for _, m := range b.membersIn(cluster.StateLearner) {
		through := b.contactMember()
		if b.err != nil {
			return nil
		}
		needs = []StepID{b.add(m.Host, m.Name, action.PromoteLearner{Through: through.Name, Name: m.Name, PeerURLs: m.PeerURLs}, needs...)}
	}
	return needs
}

// isServingVoter reports whether a member is a voter of this lineage and has a leader, whatever the
// state of its disk.
func (in *inputs) isServingVoter(f cluster.MemberFacts) bool {
	live := f.Live.Value
	sameLineage := live.ClusterID == in.diag.ClusterID.Value && in.state(f.Name) != cluster.StateOtherCluster
	return f.Live.OK && sameLineage && !live.Learner && live.Leader != 0
}

// membersToReplace returns the members that must join again with an empty data dir: those in one of
// statesToReplace, and then those whose files look intact but whose data differs from the quorum's.
func (in *inputs) membersToReplace() []cluster.Member {
	out := in.membersIn(statesToReplace()...)
	for _, m := range in.membersIn(cluster.StateStopped, cluster.StateStuck) {
		if in.isKnownCorrupt(m) {
			out = append(out, m)
		}
	}
	for _, m := range in.membersIn(cluster.StateHeld) {
		if slices.Contains(membersWithExtraWrites(in.diag), m.Name) {
			out = append(out, m)
		}
	}
	if m, ok := in.facts.Config.Member(outvotedMember(in.diag)); ok && in.choices.Source == "quorum" {
		out = append(out, m)
	}
	return out
}

// startSequentially starts members one at a time, each once the previous one responds to its peers.
// With --initial-corrupt-check, which kubeadm and kubespray set, a starting member asks every peer
// for its hash before it answers any request. Members that start together therefore wait for each
// other until the request times out, which takes 15s per peer with kubespray's election timeout
// (etcdserver/corrupt.go, InitialCheck). If a member fails, the rest are still started as long as a
// quorum is possible.
//
// If initialCluster is not empty, it is written to the static pod manifests. kubeadm leaves
// its first member's manifest with only that member and the state "new", so the member would
// bootstrap a separate cluster if it ever lost its disk.
func (b *builder) startSequentially(members []cluster.Member, needs []StepID, initialCluster string) []StepID {
	apiDisabled := needs
	for _, m := range members {
		apiDisabled = append(slices.Clone(apiDisabled), b.disableLocalAPIServer(m, needs)...)
	}
	apiDisabled = unique(apiDisabled)
	var started []StepID
	for _, m := range members {
		started = append(started, b.addOptional(m.Host, m.Name, b.startAction(m, initialCluster), slices.Concat(apiDisabled, started)...))
	}
	return started
}

// startAll starts the stopped members one at a time. It then restarts the unresponsive ones, also one
// at a time, and only if the quorum does not depend on them.
func (b *liveRepair) startAll(needs []StepID) []StepID {
	stopped := slices.DeleteFunc(b.membersIn(cluster.StateStopped), b.startsLater)
	b.sortByLogPosition(stopped)
	started := b.startStopped(stopped, needs)
	b.votersUp += len(stopped)
	stuck := slices.DeleteFunc(b.membersIn(cluster.StateStuck), b.startsLater)
	if len(stuck) == 0 {
		return started
	}
	if b.diag.HasQuorum() && b.votersUp < quorumOf(b.voters) {
		b.err = i18n.Errorf("%w: the cluster has a quorum, but only %d of its %d {voter|voters} {2:3:responds|respond} to Salvor; the others may be healthy but unreachable (check clientURLs and firewalls)",
			ErrInsufficientFacts, b.votersUp, b.voters)
		return nil
	}
	for _, m := range stuck {
		err := b.checkRestartable(m)
		switch {
		case err != nil && len(stopped) > 0 && !b.diag.HasQuorum():
			b.votersUp++ // etcd serves no client until it has had a quorum, which the stopped members restore
			continue
		case len(b.oldPeerURLs(m)) > 0:
			continue // the leader cannot reach it until readdressLive has updated the member list
		case err != nil:
			b.err = err
			return nil
		}
		stop := b.add(m.Host, m.Name, action.StopMember{Member: m.Name}, b.disableLocalAPIServer(m, started)...)
		started = []StepID{b.add(m.Host, m.Name, action.StartMember{Member: m.Name}, b.prepareServer(m, action.PrepareServer{}, b.keepData(m, stop))...)}
		b.votersUp++
	}
	return started
}

// startupTimeout is how long a member may take to load its files before it is considered hung.
const startupTimeout = 3 * time.Minute

// checkRestartable refuses to restart a member that was started only recently, or that may just have
// been slow to respond while the others are serving.
func (in *inputs) checkRestartable(m cluster.Member) error {
	if len(in.serverStart(m).Obstacles) > 0 { // waiting would not help
		return nil
	}
	for _, x := range in.diag.Findings {
		if x.Subject == m.Name && in.outlastsRestart(x) {
			return i18n.Errorf("%w: %s", ErrRefused, x.Text)
		}
		if x.Code == rules.MemberStuck && x.Subject == m.Name && x.Confidence != rules.Certain && in.diag.HasQuorum() {
			return i18n.Errorf("%w: %s does not respond, but may not be hung: %s", ErrInsufficientFacts, m.Name, i18n.Join(x.ExplainAgainst(), "; "))
		}
	}
	since := in.memberFacts(m.Name).Process.Value.Since
	if since.IsZero() || in.facts.At.Sub(since) >= startupTimeout {
		return nil
	}
	return i18n.Errorf("%w: %s was started %s ago and does not respond yet; it may still be loading its data, so diagnose again in a few minutes",
		ErrInsufficientFacts, m.Name, in.facts.At.Sub(since).Round(time.Second))
}

// outlastsRestart reports whether a finding would keep a restarted member from responding too.
func (in *inputs) outlastsRestart(f rules.Finding) bool {
	stalls := f.Code == rules.DiskSlow && rules.ExplainsCritical(in.diag.Findings, f)
	return stalls || f.Code == rules.DBLocked
}

// downFirst sorts the members that are not serving first. Replacing them restores a voter before the
// plan stops a member that is still serving from deleted files.
func (in *inputs) downFirst(ms []cluster.Member) []cluster.Member {
	var dead, serving []cluster.Member
	for _, m := range ms {
		if in.isServingVoter(in.memberFacts(m.Name)) {
			serving = append(serving, m)
		} else {
			dead = append(dead, m)
		}
	}
	return append(dead, serving...)
}

// expectedMembers returns the members that the cluster should have after the plan: those on reachable
// hosts. It adds a warning for each of the others.
func (b *builder) expectedMembers() []cluster.Member {
	var out []cluster.Member
	for _, m := range b.facts.Config.Members {
		if b.reached(m.Host) {
			out = append(out, m)
		} else {
			b.warnLeftOut(m)
		}
	}
	return out
}

// snapshotFirst waits for a quorum and takes a snapshot, because a membership change cannot be undone.
func (b *liveRepair) snapshotFirst(needs []StepID) []StepID {
	through := b.contactMember()
	if b.err != nil {
		return nil
	}
	if len(needs) > 0 {
		needs = []StepID{b.add(through.Host, through.Name+"-quorum", action.AwaitQuorum{Member: through.Name, Voters: quorumOf(b.voters)}, needs...)}
	}
	return []StepID{b.add(through.Host, through.Name, action.SaveSnapshot{Member: through.Name, Out: b.caseFile(through.Host, "before.db")}, needs...)}
}

// failedJoins returns the members that were added but never started, unless salvor.yaml lists them.
// They have no data. As a voter, such a member raises the quorum size; as a learner, it prevents any
// other member from joining.
func (in *inputs) failedJoins() []cluster.MemberEntry {
	return slices.DeleteFunc(slices.Clone(in.memberList()), func(e cluster.MemberEntry) bool {
		mayHaveStarted := e.Name != "" || !in.diag.FailedJoin() // a db may lack the names
		return mayHaveStarted || slices.ContainsFunc(in.facts.Config.Members, func(m cluster.Member) bool { return cluster.SharesURL(e.PeerURLs, m.PeerURLs) })
	})
}

func (b *liveRepair) removeFailedJoins(needs []StepID) []StepID {
	for _, e := range b.failedJoins() {
		through, urls := b.contactMember(), strings.Join(e.PeerURLs, ",")
		needs = []StepID{b.add(through.Host, e.ID.String(), action.RemoveMember{Through: through.Name, ID: e.ID, Name: urls, OnlyUnstarted: true}, needs...)}
		b.warn("warning.failed-join",
			"The member at %s was added but has not started, and will be removed. If that node is joining right now, wait for it instead.", urls)
		if !e.Learner {
			b.voters--
		}
	}
	return needs
}

// contactMember returns the member that the plan sends its requests to. It is never one that the plan
// replaces. If there is none, contactMember sets b.err.
func (b *liveRepair) contactMember() cluster.Member {
	for _, s := range []cluster.State{cluster.StateServing, cluster.StateStopped, cluster.StateStuck, cluster.StateNoQuorum} {
		for _, m := range b.membersIn(s) {
			if m.Name != outvotedMember(b.diag) {
				return m
			}
		}
	}
	b.err = ErrNoCandidate
	return cluster.Member{}
}

// replace removes a member, adds it again as a learner with an empty data dir, and promotes it. It
// sets b.err if the other members would have no quorum while m is stopped.
func (b *liveRepair) replace(m cluster.Member, needs []StepID) []StepID {
	through := b.contactMember()
	if b.err != nil {
		return nil
	}
	if b.isServingVoter(b.memberFacts(m.Name)) {
		b.votersUp--
	}
	if b.votersUp < quorumOf(b.voters) {
		b.err = i18n.Errorf("%w: replacing %s would leave %d of %d {voter|voters}, fewer than a quorum; bring another member back first", ErrRefused, m.Name, b.votersUp, b.voters)
		return nil
	}
	for _, e := range b.memberList() {
		// The member's own learner entry, left by an interrupted attempt, is replaced below.
		isFailedJoin := slices.ContainsFunc(b.failedJoins(), func(j cluster.MemberEntry) bool { return j.ID == e.ID })
		if e.Learner && !cluster.SharesURL(e.PeerURLs, m.PeerURLs) && !isFailedJoin {
			b.err = i18n.Errorf("%w: member %s is already a learner, and etcd allows only one; run `etcdctl member promote %[2]s` or `etcdctl member remove %[2]s` first", ErrRefused, e.ID)
			return nil
		}
	}
	if m.Embedded() {
		return b.rejoin(m, through, needs)
	}
	stop := b.add(m.Host, m.Name, action.StopMember{Member: m.Name}, b.disableLocalAPIServer(m, needs)...)
	after := []StepID{stop}
	var oldID cluster.ID
	if e, ok := b.entryOf(m, b.memberFacts(m.Name)); ok {
		oldID = e.ID
		after = append(after, b.add(through.Host, m.Name, action.RemoveMember{Through: through.Name, ID: e.ID, Name: m.Name}, stop))
	}
	after = append(after, b.setAside(m, stop)...)
	learner := b.add(through.Host, m.Name, action.AddLearner{Through: through.Name, Name: m.Name, PeerURLs: m.PeerURLs, NotID: oldID}, after...)
	start := b.add(m.Host, m.Name, action.StartMember{Member: m.Name, Clients: b.clientURLs()}, learner)
	b.votersUp++
	return []StepID{b.add(m.Host, m.Name, action.PromoteLearner{Through: through.Name, Name: m.Name, PeerURLs: m.PeerURLs}, start)}
}

// setAside moves a member's directories aside, so that it can join with none.
func (b *builder) setAside(m cluster.Member, after ...StepID) []StepID {
	data, wal := b.dirSwaps(m)
	steps := []StepID{b.add(m.Host, m.Name, action.SetAside{From: data.live, To: data.aside}, after...)}
	if wal != nil {
		steps = append(steps, b.add(m.Host, m.Name+"-wal", action.SetAside{From: wal.live, To: wal.aside}, after...))
	}
	return steps
}

// entryOf returns a member's entry in the member list. The member ID on its disk is used only if the
// disk belongs to this cluster.
func (in *inputs) entryOf(m cluster.Member, f cluster.MemberFacts) (cluster.MemberEntry, bool) {
	id := f.Disk.Value.MemberID
	if !in.isOfLineage(f.Disk) {
		id = cluster.Unknown[cluster.ID]("the data dir does not belong to this cluster")
	}
	return cluster.FindEntry(in.memberList(), m, id, in.facts.Config.Members)
}

// isOfLineage reports whether a data dir is known to belong to this cluster.
func (in *inputs) isOfLineage(d cluster.Known[cluster.DataDir]) bool {
	return d.OK && d.Value.ClusterID.OK && d.Value.ClusterID.Value == in.diag.ClusterID.Value
}

// memberList returns the lineage's member list from a live member if there is one. Otherwise it uses
// the db with the highest consistent index, because the others may still list removed members.
func (in *inputs) memberList() []cluster.MemberEntry {
	var newest cluster.DB
	for _, h := range in.facts.Hosts {
		for _, m := range h.Members {
			if in.state(m.Name) == cluster.StateOtherCluster { // it can have the lineage's ID
				continue
			}
			if m.Live.OK && m.Live.Value.ClusterID == in.diag.ClusterID.Value && m.Live.Value.Members.OK {
				return m.Live.Value.Members.Value
			}
			db := m.Disk.Value.DB
			// The first db is always used. Another replaces it only if it is newer and lists members.
			isNewer := len(db.Value.Members) > 0 && db.Value.ConsistentIndex > newest.ConsistentIndex
			if db.OK && in.isOfLineage(m.Disk) && (newest.Members == nil || isNewer) {
				newest = db.Value
			}
		}
	}
	return newest.Members
}

// clearQuotaAlarm clears a NOSPACE alarm. It takes a snapshot, compacts, defragments one member at a
// time with the leader last, and only then disarms the alarm.
func (b *liveRepair) clearQuotaAlarm() {
	b.plan.Expect.ClusterID = b.diag.ClusterID.Value
	b.countVoters()
	b.rewriteDeletedDBs()
	through := b.contactMember()
	if b.err != nil {
		return
	}
	var revision int64
	var followers, leaders []cluster.Member
	for _, m := range b.facts.Config.Members {
		f := b.memberFacts(m.Name)
		if !b.isServingVoter(f) {
			continue
		}
		revision = max(revision, f.Live.Value.Revision)
		if f.Live.Value.Leader == f.Live.Value.MemberID {
			leaders = append(leaders, m)
		} else {
			followers = append(followers, m)
		}
	}
	last := b.add(through.Host, through.Name, action.SaveSnapshot{Member: through.Name, Out: b.caseFile(through.Host, "before.db")}, b.correctStartups()...)
	last = b.add(through.Host, through.Name, action.Compact{Through: through.Name, Revision: revision}, last)
	for _, m := range append(followers, leaders...) {
		last = b.add(m.Host, m.Name, action.Defragment{Member: m.Name}, last)
	}
	last = b.add(through.Host, through.Name, action.DisarmAlarm{Through: through.Name, Type: "NOSPACE"}, last)
	b.warn("warning.history-compacted",
		"The history below revision %d will be compacted, so clients with older watches must relist. Current values are kept.", revision)
	b.enableControlPlane(b.verifyEtcd(b.expectedMembers(), []StepID{last}), false)
}
