package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/history"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// scenario classifies the incident. The order of the cases matters: causes that a restore would not
// fix come before those that it could. It returns "" if the cluster must be rebuilt, because the scenario
// then depends on the source.
func scenario(v view.Cluster, findings []rules.Finding) Scenario {
	switch {
	case selection.MustChooseHistory(v, rules.ConflictsIn(findings)):
		return Rewound
	case v.QuorumServing:
		return scenarioWithQuorum(v, findings)
	case v.QuorumMayBeServing():
		return Degraded // the cluster may be serving, so no plan may stop it
	case rules.Has(findings, rules.CertExpired, rules.CertNotYetValid) && certsBlockQuorum(v):
		return CertsExpired
	case len(v.ServesAPIServer) > 0 && len(v.Replaced()) == 0:
		return Unreachable // a quorum serves the API servers, but could not be queried
	case unmountedCouldFormQuorum(v), quorumBlocked(v, findings):
		return Blocked
	case len(v.IntactVoters()) >= v.Quorum:
		if len(v.InState(cluster.StateNoQuorum)) >= v.Quorum {
			return Blocked // the members run but cannot reach each other
		}
		if wouldReplaceWithoutMemberList(v) {
			return Unreachable
		}
		return Stopped
	case len(v.IntactVoters())+v.UnobservedVoters() >= v.Quorum:
		return Unreachable // the unobserved members could form a quorum, so the loss may not be permanent
	}
	return ""
}

// wouldReplaceWithoutMemberList reports whether a member cannot come back, and no db that could be read lists the
// voters. One of the others may be a learner, so they may never form the quorum that a replacement needs.
func wouldReplaceWithoutMemberList(v view.Cluster) bool {
	isListUnread := len(v.MemberList) == 0 && slices.ContainsFunc(v.IntactVoters(), view.Member.HasUnreadDB)
	return isListUnread && len(v.InState(cluster.StateLost, cluster.StateDamaged, cluster.StateOtherCluster)) > 0
}

// scenarioOfData completes the scenario once the source is chosen.
func scenarioOfData(v view.Cluster, d Diagnosis) Scenario {
	switch s := scenario(v, d.Findings); {
	case d.rebuildsFromProcess(v):
		return DataDamaged
	case s != "":
		return s
	case d.hasCurrentSurvivor() && mostlyWithoutData(v):
		return MajorityLost
	case d.hasCurrentSurvivor():
		return DataDamaged
	case d.hasOvertakenSurvivor():
		return AllLost
	case v.UnobservedVoters() > 0, hasUnreadMemberData(v):
		return Unreachable
	}
	return AllLost
}

// mostlyWithoutData reports whether some voters have lost their data or never started, and no more
// than that have damaged data.
func mostlyWithoutData(v view.Cluster) bool {
	voters := func(states ...cluster.State) int {
		return len(slices.DeleteFunc(v.InState(states...), v.IsListedLearner))
	}
	without := voters(v.Facts.Config.Profile().EmptiedStates...) + len(v.Unstarted)
	return without > 0 && without >= voters(cluster.StateDamaged)
}

func scenarioWithQuorum(v view.Cluster, findings []rules.Finding) Scenario {
	switch {
	case rules.Has(findings, rules.SameIDOtherHistory):
		return Degraded // no plan may start that member or discard the writes that only it has
	case rules.Has(findings, rules.NoSpaceAlarm):
		return NoSpace
	case len(v.InState(cluster.StateOtherCluster)) > 0:
		return OtherCluster
	case len(v.InState(cluster.StateLost, cluster.StateDamaged, cluster.StateRemoved, cluster.StateReverted)) > 0:
		return MemberLost
	case certsBlockMember(v):
		return CertsExpired
	case rules.Has(findings, rules.DataDirUnmounted):
		return Degraded // the volume must be mounted; the member must not be replaced
	case len(v.InState(cluster.StateStopped, cluster.StateStuck)) > 0:
		for _, m := range v.InState(cluster.StateStopped, cluster.StateStuck) {
			if rules.Startable(v, m, findings) {
				return Stopped
			}
		}
		return Degraded // starting them would not help
	case len(v.InState(cluster.StateServing)) == len(v.Members) && !hasCritical(findings) && !failsPods(v):
		if len(rules.PartlyObserved(v)) > 0 {
			return Unreachable // an essential fact could not be read
		}
		return Healthy
	}
	return Degraded
}

func failsPods(v view.Cluster) bool {
	_, nodes := chain.BrokenForPods(v.Chain)
	return len(nodes) > 0
}

// hasUnreadMemberData reports whether a member that runs or belongs to the lineage has files that
// could not be read. Its data may exist, whatever the other members have lost.
func hasUnreadMemberData(v view.Cluster) bool {
	for _, m := range v.Members {
		knownToRun := m.Facts.Live.OK && v.SameLineage(m) || m.Facts.Process.OK && m.Facts.Process.Value.Running
		if m.Reached && !m.Facts.Disk.OK && knownToRun {
			return true
		}
		if m.Reached && m.HasUnreadDB() && v.SameLineage(m) {
			return true
		}
	}
	return false
}

// hasCritical reports whether there is a critical finding that is more than merely possible.
func hasCritical(findings []rules.Finding) bool {
	return slices.ContainsFunc(findings, func(f rules.Finding) bool { return f.Severity == rules.Critical && f.Confidence != rules.Possible })
}

// unmountedCouldFormQuorum reports whether the data dirs on unmounted volumes could complete a
// quorum. If so, nothing is lost yet.
func unmountedCouldFormQuorum(v view.Cluster) bool {
	unmounted := 0
	for _, m := range v.Members {
		if m.Unmounted() && v.IsVoter(m) {
			unmounted++
		}
	}
	return unmounted > 0 && len(v.IntactVoters())+unmounted >= v.Quorum
}

// quorumBlocked reports whether so many members cannot start, for reasons that a restore would not
// fix, that no quorum can form.
func quorumBlocked(v view.Cluster, findings []rules.Finding) bool {
	intact, startable := v.IntactVoters(), 0
	for _, m := range intact {
		if rules.Startable(v, m, findings) {
			startable++
		}
	}
	if len(intact) >= v.Quorum {
		return startable < v.Quorum
	}
	return rules.Has(findings, rules.DiskFull, rules.DiskReadOnly) && len(intact)+countDamagedOnBlockedDisks(v) >= v.Quorum
}

// countDamagedOnBlockedDisks returns the number of members with damaged files on a full or read-only disk. They
// may repair themselves once they can write.
func countDamagedOnBlockedDisks(v view.Cluster) int {
	n := 0
	for _, m := range v.InState(cluster.StateDamaged) {
		if rules.DiskBlocksStart(m) {
			n++
		}
	}
	return n
}

// cannotStart reports whether starting or restarting a member with intact files would not help.
func cannotStart(v view.Cluster, m view.Member, findings []rules.Finding) bool {
	if m.State == cluster.StateStuck {
		return slices.ContainsFunc(findings, func(f rules.Finding) bool { return f.Code == rules.SameIDOtherHistory && f.Subject == m.Config.Name })
	}
	return m.State == cluster.StateStopped && !rules.Startable(v, m, findings)
}

// certsBlockQuorum reports whether so many members have invalid certificates that no quorum can form.
func certsBlockQuorum(v view.Cluster) bool {
	invalid := 0
	for _, m := range v.Members {
		if m.NeedsNewCert() {
			invalid++
		}
	}
	return v.Voters-invalid < v.Quorum
}

// certsBlockMember reports whether a member that is not serving has an invalid certificate.
func certsBlockMember(v view.Cluster) bool {
	return slices.ContainsFunc(v.InState(cluster.StateStopped, cluster.StateStuck, cluster.StateNoQuorum), view.Member.NeedsNewCert)
}

// scenarioWithMoves returns Readdressed instead of a scenario, if changed addresses are what a plan
// has to repair. Plans for lost members and lost data repair them too.
func scenarioWithMoves(v view.Cluster, scenario Scenario, findings []rules.Finding) Scenario {
	changed := rules.Has(findings, rules.AddressOutdated) || slices.ContainsFunc(v.Members, v.HasMoved)
	if !changed || rules.Has(findings, rules.AddressNotHere, rules.DataDirUnmounted) || rules.ConflictsIn(findings).DataMayDiffer() {
		return scenario
	}
	if slices.ContainsFunc(v.InState(cluster.StateStopped, cluster.StateStuck), func(m view.Member) bool { return !rules.Startable(v, m, findings) }) {
		return scenario
	}
	serves := v.QuorumServing && (scenario == Healthy || scenario == Degraded || scenario == Unreachable)
	partitioned := scenario == Blocked && !unmountedCouldFormQuorum(v) && !quorumBlocked(v, findings)
	if serves || partitioned || scenario == Stopped {
		return Readdressed
	}
	return scenario
}

func availability(v view.Cluster, d Diagnosis) Availability {
	switch {
	case d.Scenario == Healthy:
		return T0
	case v.QuorumServing && (chain.NoneWorks(d.Chain, cluster.LinkAPIServer) || chain.NoneWorks(d.Chain, cluster.LinkEndpoint)):
		return T3
	case v.QuorumServing:
		return T1
	case v.QuorumMayBeServing(), v.UnobservedVoters() >= v.Quorum:
		return TUnknown
	case len(v.InState(cluster.StateNoQuorum)) > 0:
		return T2
	}
	return T3
}

// copiesMayDiffer reports whether each copy of the data may have writes that the others lack.
func copiesMayDiffer(v view.Cluster, d Diagnosis) bool {
	_, forcedOut := history.ForcedAlone(v)
	return d.Scenario == Rewound || rules.ConflictsIn(d.Findings).DataMayDiffer() || len(forcedOut) > 0
}

// dataLevel returns the data level: where the most recent data can still be found.
func dataLevel(v view.Cluster, d Diagnosis) Data {
	switch {
	case copiesMayDiffer(v, d):
		return DUnknown
	case d.rebuildsFromProcess(v):
		return D1
	case v.QuorumServing, len(v.IntactVoters()) >= v.Quorum:
		return D0
	case d.Scenario == Blocked, d.Scenario == Unreachable, v.QuorumMayBeServing():
		return DUnknown
	case d.hasCurrentSurvivor(), d.choseDBWithoutWAL():
		return D1
	case d.hasOvertakenSurvivor():
		return D2
	case v.UnobservedVoters() > 0, hasUnreadMemberData(v):
		return DUnknown // unread data is not lost data
	}
	if c, ok := d.Chosen(); ok && (c.Stored() || c.NeedsPageRecovery) {
		return D2
	}
	if selection.VaultMayHideBackups(v) || v.MayHaveUnreadSnapshots() {
		return DUnknown // unreachable backups are not lost
	}
	return D3
}
