package diagnose

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// scenario classifies the incident. The order of the cases matters: causes that a restore would not
// fix come before those that it could.
func (v view) scenario(fs []Finding) Scenario {
	switch {
	case v.mustChooseHistory(conflictsIn(fs)):
		return Rewound
	case v.quorumServing:
		return v.scenarioWithQuorum(fs)
	case v.quorumMayBeServing():
		return Degraded // the cluster may be serving, so no plan may stop it
	case (has(fs, CertExpired) || has(fs, CertNotYetValid)) && v.certsBlockQuorum():
		return CertsExpired
	case len(v.behindAPI) > 0 && len(v.replaced()) == 0:
		return Unreachable // a quorum serves the API servers, but could not be queried
	case v.unmountedCouldFormQuorum(), v.quorumBlocked(fs):
		return Blocked
	case len(v.intactVoters()) >= v.quorum:
		if len(v.inState(StateNoQuorum)) >= v.quorum {
			return Blocked // the members run but cannot reach each other
		}
		return Stopped
	case len(v.intactVoters())+v.unobservedVoters() >= v.quorum:
		return Unreachable // the unobserved members could form a quorum, so the loss may not be permanent
	case len(v.usableSurvivors()) > 0 && v.absent() >= len(v.inState(StateDamaged)) && v.absent() > 0:
		return MajorityLost
	case len(v.usableSurvivors()) > 0:
		return DataDamaged
	case v.anyOvertaken():
		return AllLost
	case v.unobservedVoters() > 0, v.hasUnreadMemberData():
		return Unreachable
	}
	return AllLost
}

// absent returns the number of voters without data, because they lost it or never started.
func (v view) absent() int { return len(v.inState(StateLost)) + len(v.unstarted) }

func (v view) scenarioWithQuorum(fs []Finding) Scenario {
	switch {
	case has(fs, SameIDOtherHistory):
		return Degraded // no plan may start that member or discard the writes that only it has
	case has(fs, NoSpaceAlarm):
		return NoSpace
	case len(v.inState(StateOtherCluster)) > 0:
		return OtherCluster
	case len(v.inState(StateLost, StateDamaged, StateRemoved, StateReverted)) > 0:
		return MemberLost
	case v.certsBlockMember():
		return CertsExpired
	case has(fs, DataDirUnmounted):
		return Degraded // the volume must be mounted; the member must not be replaced
	case len(v.inState(StateStopped, StateStuck)) > 0:
		for _, m := range v.inState(StateStopped, StateStuck) {
			if v.startable(m, fs) {
				return Stopped
			}
		}
		return Degraded // starting them would not help
	case len(v.inState(StateServing)) == len(v.members) && !hasCritical(fs):
		if len(v.partlyObserved()) > 0 {
			return Unreachable // an essential fact could not be read
		}
		return Healthy
	}
	return Degraded
}

// partlyObserved returns the hosts and members for which an essential fact could not be read, so a
// fault may have been missed. Logs are not essential: they explain faults but decide nothing.
func (v view) partlyObserved() []string {
	var out []string
	reported := map[string]bool{}
	for _, h := range v.facts.Hosts {
		if h.Reached.OK && len(h.ResetFiles()) > 0 { // a host that was reset has nothing left to read
			reported[h.Name] = true
			for _, m := range h.Members {
				reported[m.Name] = true
			}
		}
	}
	for _, n := range []Need{NeedKubernetes, NeedManifests, NeedKubeCerts, NeedIdentity, NeedKubelet, NeedRuntime, NeedEncryption,
		NeedFileSystems, NeedAddresses, NeedHash, NeedLinearizable, NeedMembers, NeedAlarms, NeedCertificates, NeedSpace, NeedMount} {
		for _, m := range v.missing(n) {
			if !reported[m.subject] {
				reported[m.subject] = true
				out = append(out, m.subject)
			}
		}
	}
	for _, h := range v.facts.Hosts {
		incomplete := slices.Contains(v.hostsWithUnreadCopies(), h.Name)
		for _, a := range h.Node.APIServers {
			incomplete = incomplete || a.Layer == ""
		}
		for _, s := range h.Snapshots {
			incomplete = incomplete || unreadSnapshot(s) && !deadLink(s) && !s.Stray && !v.olderThanRead(s) // it could reveal a newer history
		}
		if incomplete && !reported[h.Name] {
			reported[h.Name] = true
			out = append(out, h.Name)
		}
	}
	return append(out, v.unobservedAPIs(reported)...)
}

// unobservedAPIs returns the hosts that could not read objects from the API, if no other host could
// either, and the URLs that the coordinator could not probe. It skips the names in reported.
func (v view) unobservedAPIs(reported map[string]bool) []string {
	var out []string
	answered := len(v.objects()) > 0
	for _, h := range v.facts.Hosts {
		if h.Reached.OK && !answered && h.Node.Objects.Why != "" && !reported[h.Name] {
			out = append(out, h.Name)
		}
	}
	for _, a := range v.facts.Outside {
		if a.Layer == "" && !reported[a.URL] {
			reported[a.URL] = true
			out = append(out, a.URL)
		}
	}
	return out
}

// hasUnreadMemberData reports whether a member that runs or belongs to the lineage has files that
// could not be read. Its data may exist, whatever the other members have lost.
func (v view) hasUnreadMemberData() bool {
	for _, m := range v.members {
		knownToRun := m.facts.Live.OK && v.sameLineage(m) || m.facts.Process.OK && m.facts.Process.Value.Running
		if m.reached && !m.facts.Disk.OK && knownToRun {
			return true
		}
		if m.reached && unreadDB(m) && v.sameLineage(m) {
			return true
		}
	}
	return false
}

// unreadDB reports whether a member's db exists but could not be read, because of a timeout or
// missing permissions. That does not count as damage.
func unreadDB(m memberView) bool {
	d := m.facts.Disk
	return d.OK && d.Value.State == cluster.DirData && !d.Value.DB.OK && !slices.ContainsFunc(d.Value.Damage, affectsDB)
}

// hasCritical reports whether there is a critical finding that is more than merely possible.
func hasCritical(fs []Finding) bool {
	for _, f := range fs {
		if f.Severity == Critical && f.Confidence != Possible {
			return true
		}
	}
	return false
}

// unmountedCouldFormQuorum reports whether the data dirs on unmounted volumes could complete a
// quorum. If so, nothing is lost yet.
func (v view) unmountedCouldFormQuorum() bool {
	n := 0
	for _, m := range v.members {
		if unmounted(m) && v.isVoter(m) {
			n++
		}
	}
	return n > 0 && len(v.intactVoters())+n >= v.quorum
}

// quorumBlocked reports whether so many members cannot start, for reasons that a restore would not
// fix, that no quorum can form.
func (v view) quorumBlocked(fs []Finding) bool {
	intact, startable := v.intactVoters(), 0
	for _, m := range intact {
		if v.startable(m, fs) {
			startable++
		}
	}
	if len(intact) >= v.quorum {
		return startable < v.quorum
	}
	return has(fs, DiskFull, DiskReadOnly) && len(intact)+v.blockedDamaged() >= v.quorum
}

// blockedDamaged returns the number of members with damaged files on a full or read-only disk. They
// may repair themselves once they can write.
func (v view) blockedDamaged() int {
	n := 0
	for _, m := range v.inState(StateDamaged) {
		if diskBlocksStart(m) {
			n++
		}
	}
	return n
}

// cannotStart reports whether starting or restarting a member with intact files would not help.
func (v view) cannotStart(m memberView, fs []Finding) bool {
	if m.state == StateStuck {
		return slices.ContainsFunc(fs, func(f Finding) bool { return f.Code == SameIDOtherHistory && f.Subject == m.cfg.Name })
	}
	return m.state == StateStopped && !v.startable(m, fs)
}

// startable reports whether a member with intact files could be started: its disk is writable, and
// no finding on its host prevents the start.
func (v view) startable(m memberView, fs []Finding) bool {
	if diskBlocksStart(m) {
		return false
	}
	for _, f := range fs {
		ofNeighbor := f.Subject != m.cfg.Name && f.Subject != m.cfg.Host && v.member(f.Subject).cfg.Name != ""
		if v.hostOf(f.Subject) != m.cfg.Host || ofNeighbor || f.Confidence == Possible {
			continue
		}
		switch f.Code {
		case DataDirUnmounted, WipedRejoin, LogLostEntries, AlreadyBootstrapped, EtcdBadFlag, EtcdDowngrade, PortInUse, EtcdPermission, EtcdTLSFile, AddressNotHere, SameIDOtherHistory, EtcdOldStore, Defragmenting:
			return false
		case KubeletDown:
			if m.cfg.Run.StaticPod != "" && !v.kubeletIdle(m.cfg.Host) {
				return false
			}
		case RuntimeDown, ManifestBroken, ManifestMissing, ManifestDuplicate, ManifestFiles, NodeDiskFull:
			if m.cfg.Run.StaticPod != "" {
				return false
			}
		case ImageMissing:
			if m.cfg.Run.StaticPod != "" && v.mayLackImage(m) {
				return false
			}
		}
	}
	return true
}

// kubeletIdle reports whether a host's kubelet is stopped but can be started, because it has neither
// failed nor been masked. A plan that starts a static pod also starts the kubelet.
func (v view) kubeletIdle(host string) bool {
	for _, k := range v.kubes() {
		if s := k.facts.Kubelet; k.host == host && s.OK {
			return s.Value.Active == "inactive" && (s.Value.Load == "" || s.Value.Load == "loaded")
		}
	}
	return false
}

// unobservedVoters returns the number of voters about which nothing is known. A voter that never
// started has no data, so it counts only if another voter is unobserved: that one may have seen it
// start.
func (v view) unobservedVoters() int {
	n := len(v.unconfigured)
	for _, m := range v.inState(StateUnknown) {
		if v.isVoter(m) {
			n++
		}
	}
	if n > 0 {
		n += len(v.unstarted)
	}
	return n
}

// quorumMayBeServing reports whether a member may be part of a quorum, although authentication or an
// alarm prevented the linearizable read that would prove it.
func (v view) quorumMayBeServing() bool {
	if v.quorumServing {
		return false
	}
	for _, m := range v.members {
		if lockedOut(m) && v.sameLineage(m) {
			return true // it responds, but requires authentication
		}
		if l := m.facts.Live; l.OK && v.sameLineage(m) && l.Value.Leader != 0 && !l.Value.Linearizable.OK {
			return true
		}
	}
	return false
}

// lockedOut reports whether a running member rejects Salvor because it requires authentication.
func lockedOut(m memberView) bool {
	return !m.facts.Live.OK && m.facts.Process.OK && m.facts.Process.Value.Running && m.facts.Live.Reason == cluster.ReasonLogin
}

// usableSurvivors returns the survivors that a salvage could start from.
func (v view) usableSurvivors() []Candidate {
	current, _ := v.splitSurvivors(v.backupsNewerThanSurvivor())
	return slices.DeleteFunc(current, func(c Candidate) bool { return c.Integrity == Unusable })
}
