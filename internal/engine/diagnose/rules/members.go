package rules

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for members that are not serving.
const (
	MemberStuck    Code = "etcd-member-not-answering"
	MemberStopped  Code = "etcd-member-stopped"
	MemberIsolated Code = "etcd-member-isolated"
)

// memberRules detects members that are not serving.
func memberRules() []rule {
	return []rule{
		{
			code: MemberStuck, severity: Critical, needs: []Need{NeedProcess, NeedLive},
			causes: append(noResponseCauses(), SameIDOtherHistory, DiskSlow),
			find:   findStuckMembers, params: []string{"pid", "why"},
			extraEvidence: exitAndHealthEvidence, rate: rateStuck,
			title:   "Member is running but does not respond",
			finding: "{subject}: its process is running (PID {pid}) but does not respond: {why}.",
			repair:  "Read the end of its log to see whether it has panicked or is still replaying its WAL. Restart it only while the other members have a quorum.",
			wrong:   "Deleting its data.",
		},
		{
			code: MemberStopped, severity: Critical, needs: []Need{NeedProcess},
			causes: append(noResponseCauses(), StartFailed),
			find:   findStoppedMembers, params: []string{"dir"},
			extraEvidence: exitAndErrorEvidence,
			title:         "Member is stopped",
			finding:       "{subject} is not running; its files in {dir} are intact.",
			repair:        "Start it, or let `salvor recover` do it.",
			wrong:         "Restoring or replacing a member whose files are intact.",
		},
		{
			code: MemberIsolated, severity: Critical, needs: []Need{NeedLive, NeedLinearizable},
			causes: partitionCauses(),
			find:   findIsolated, params: []string{"others"},
			extraEvidence: healthEvidence,
			title:         "Member cannot reach the other members",
			finding:       "{subject} has no leader, although {others} are serving. Packets between the peer ports are lost, perhaps in one direction only.",
			repair:        "Check the network path between the peer ports (2380) in both directions: firewall, routes, MTU, network policy. The member catches up by itself.",
			wrong:         "Removing the member or wiping its data: the cluster loses its redundancy. Using --force-new-cluster on it: that creates a second cluster.",
			messages:      []string{"etcdserver: no leader", "is starting a new election at term", "lost TCP streaming connection with remote peer"},
		},
	}
}

// startCauses returns the findings that explain why etcd cannot start.
func startCauses() []Code {
	return []Code{DataDirUnmounted, WALMissing, WALDamaged, DBDamaged, DBTruncated, SnapDBMissing, DBBehindLog, WALBehindDB, WALOfOtherHistory, OldMembers, DiskReverted, AlreadyBootstrapped,
		WipedRejoin, LogLostEntries, MemberNameUnknown, PortInUse, EtcdBadFlag, EtcdPermission, EtcdTLSFile, EtcdDowngrade, EtcdOldStore, EtcdTooManyLearners, TooManyOpenFiles, AddressNotHere, AddressOutdated,
		MemberRemoved, DirOfOtherMember, RestoredBeside, VersionSkipped, ResetUnfinished, NewerFiles, TokenMissing, TokenWrong, DBLocked}
}

// noResponseCauses returns the findings that explain why etcd cannot start or respond.
func noResponseCauses() []Code {
	return slices.Concat([]Code{Defragmenting, PortUnreachable}, startCauses(), []Code{LeftDisabled, CertExpired, CertNotYetValid, CertWrongName, EtcdCADiffers, DiskFull, DiskReadOnly, DiskIOError, KubeletDown,
		RuntimeDown, ManifestBroken, ManifestMissing, ManifestDuplicate, ManifestFiles, ImageMissing, KubeletCertExpired})
}

// partitionCauses returns the findings that explain why running members cannot reach each other.
func partitionCauses() []Code {
	return []Code{PortUnreachable, CertExpired, CertNotYetValid, CertWrongName, EtcdCADiffers, CertNotIssuedByCA, ClockSkew, PeerURLDrift, DiskSlow}
}

func findStuckMembers(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.InState(cluster.StateStuck) {
		pid, why := m.Facts.Process.Value.PID, m.Facts.Live.Explain()
		evidence := i18n.Textf("process %d is running; %s", pid, why)
		if m.Facts.Process.Value.Frozen {
			evidence = i18n.Textf("a signal or a debugger has stopped process %d (state T); %s", pid, why)
			why = i18n.Textf("%s; a signal or a debugger has stopped it (state T), and `kill -CONT %d` resumes it", why, pid)
		}
		out = append(out, occurrenceOf(m.Config.Name, []any{pid, why}, evidence))
	}
	return out
}

// rateStuck is less certain of a member on an overloaded host.
func rateStuck(v view.Cluster, s occurrence) (Confidence, []i18n.Text) {
	if why := overloadEvidence(v, v.Member(s.subject)); len(why) > 0 {
		return Likely, append([]i18n.Text{i18n.Textf("its host is so busy that the member may only be slow, and need no restart")}, why...)
	}
	return Certain, nil
}

func findStoppedMembers(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.InState(cluster.StateStopped) {
		evidence := []i18n.Text{i18n.Textf("no process is using %s", m.Config.DataDir)}
		if m.HasData() {
			evidence = append(evidence, i18n.Textf("its files are intact"))
		}
		out = append(out, occurrenceOf(m.Config.Name, []any{m.Config.DataDir}, evidence...))
	}
	return out
}

// findIsolated finds members that respond to Salvor but have no leader, while the others are serving.
// They are cut off from their peers.
func findIsolated(v view.Cluster) []occurrence {
	var out []occurrence
	if !v.QuorumServing {
		return nil
	}
	for _, m := range v.InState(cluster.StateNoQuorum) {
		serve := view.Names(v.InState(cluster.StateServing))
		out = append(out, occurrenceOf(m.Config.Name, []any{serve},
			i18n.Textf("%[1]s responds{ at %[2]s} but has no leader{: %[3]s}", m.Config.Name, m.Facts.Live.Value.Endpoint, m.Facts.Live.Value.Linearizable.Explain()), i18n.Textf("%s are serving with a quorum", serve)))
	}
	return out
}

// healthFailures returns the failures that a member's health endpoints report. A healthy result is
// ignored, because learners and clusters that reject all clients also report as healthy.
func healthFailures(m view.Member) []i18n.Text {
	var out []i18n.Text
	for _, h := range m.Facts.Health {
		a := h.Health
		switch {
		case !a.OK || a.Value.OK:
		case a.Value.Reason == "":
			out = append(out, i18n.Textf("%s/health: not healthy", h.URL))
		default:
			out = append(out, i18n.Textf("%s/health: not healthy %s", h.URL, strings.TrimSpace(a.Value.Reason)))
		}
		if r := h.Ready; r.OK && len(r.Value.Failed) > 0 {
			out = append(out, i18n.Textf("%s/readyz: failed: %s", h.URL, strings.Join(r.Value.Failed, ", ")))
		}
		if l := h.Live; l.OK && len(l.Value.Failed) > 0 {
			out = append(out, i18n.Textf("%s/livez: failed: %s", h.URL, strings.Join(l.Value.Failed, ", ")))
		}
	}
	return out
}

// healthEvidence returns the health failures of the members that an occurrence is about.
func healthEvidence(v view.Cluster, s occurrence) []i18n.Text {
	var out []i18n.Text
	for _, m := range v.Members {
		if m.Config.Name == s.subject || s.subject == "etcd" {
			out = append(out, healthFailures(m)...)
		}
	}
	return out
}

// exitAndHealthEvidence returns the extra evidence for a member that runs but does not respond.
func exitAndHealthEvidence(v view.Cluster, s occurrence) []i18n.Text {
	return append(exitAndErrorEvidence(v, s), healthEvidence(v, s)...)
}

// exitAndErrorEvidence returns how a member last exited, and its last error.
func exitAndErrorEvidence(v view.Cluster, s occurrence) []i18n.Text {
	return append(lastExitEvidence("etcd")(v, s), QuoteLastError(v, v.Member(s.subject))...)
}
