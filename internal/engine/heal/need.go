// Package heal decides whether a repair may run unattended, and stores what a healer has observed and
// done. It does not perform repairs itself.
package heal

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// Need is a repair that the cluster needs.
type Need struct {
	Repair cluster.Repair `json:"repair,omitempty"`
	// Host is the host that needs the repair, and By is the host whose healer should run it.
	Host string `json:"host,omitempty"`
	By   string `json:"by,omitempty"`
}

// Observation is one healer's assessment of the cluster at one time.
type Observation struct {
	At time.Time `json:"at"`
	Need
	// Down is the host of the only member that is not serving.
	Down string `json:"down,omitempty"`
	// Removed is the name of that member, if it is no longer in etcd's member list.
	Removed string `json:"removed,omitempty"`
	// Term is the raft term, which changes with each election.
	Term uint64 `json:"term,omitempty"`
	// Doubt explains why the problem must be left to an operator.
	Doubt i18n.Text `json:"doubt,omitzero"`
	// Agreed is true if a healer on another host sees the same need.
	Agreed bool `json:"agreed,omitempty"`
}

// Reason is the kind of an Observation's Doubt or a Decision's Call, without its details. Healers
// store and exchange only the message, so the value is the message's ID and must not change.
type Reason string

// The reasons that the healer treats specially.
const (
	// tooFew cannot be explained by a repair in progress.
	tooFew Reason = "heal.too-few"
	// notThereYet and notRepairable are expected while a replacement host is being installed.
	notThereYet   Reason = "heal.ordered"
	notRepairable Reason = "heal.state"
)

// ReasonOf decodes the reason from a stored message. It is empty for the zero Text.
func ReasonOf(t i18n.Text) Reason { return Reason(t.Key) }

// Assess identifies the single repair that the cluster needs, or the reason to leave it to an
// operator. expiring is the first host with certificates that are due for renewal, if any.
func Assess(f cluster.Facts, d diagnose.Diagnosis, expiring string) Observation {
	observed := assessMembers(f, d, expiring)
	need := observed.Need
	if ReasonOf(observed.Doubt) == notRepairable { // this may be a replacement host, so only faults on other hosts count
		need = Need{Repair: cluster.OrderMachine, Host: observed.Down}
		d.Findings = slices.DeleteFunc(slices.Clone(d.Findings), func(x rules.Finding) bool { return concernsHost(f.Config, x, observed.Down) })
	}
	if second := secondFault(f.Config, d, need); !second.IsZero() && need.Repair != "" {
		observed.Doubt = second
	}
	return observed
}

// assessMembers is like Assess, but does not look for a second fault.
func assessMembers(f cluster.Facts, d diagnose.Diagnosis, expiring string) Observation {
	observed := Observation{At: f.At}
	var serving, notServing []diagnose.MemberState
	for _, m := range d.Members {
		facts, _ := f.Member(m.Name)
		if m.State == cluster.StateServing {
			serving, observed.Term = append(serving, m), max(observed.Term, facts.Live.Value.Term)
		} else {
			notServing = append(notServing, m)
		}
	}
	switch {
	case len(notServing) > 1, len(serving) <= len(d.Members)/2:
		observed.Doubt = i18n.New(tooFew,
			"%d of %d {member|members} {1:2:is|are} known to be serving. Run `salvor diagnose`.", len(serving), len(d.Members))
	case d.Level.Data != diagnose.D0, d.Level.Availability != diagnose.T0 && d.Level.Availability != diagnose.T1 && !d.HasQuorum():
		observed.Doubt = i18n.New("heal.level", "The cluster is at level %s. Run `salvor diagnose`.", d.Level)
	case len(notServing) == 1 && !anyMemberList(f, serving): // an operator may have removed the member
		observed.Doubt = i18n.Textf("etcd's member list could not be read")
	case len(notServing) == 1:
		observed.Down = notServing[0].Host
		observed.Need, observed.Doubt = needOf(f, notServing[0], serving[0].Host)
		if isRemoved(f, notServing[0].Name, serving) {
			observed.Removed = notServing[0].Name
		}
	case slices.ContainsFunc(d.Findings, func(x rules.Finding) bool { return x.Code == rules.MembersDisagree }):
		observed.Doubt = i18n.New("heal.disagree", "All members are serving, but they disagree with each other. Run `salvor diagnose`.")
	case d.Scenario == diagnose.NoSpace:
		observed.Need = Need{cluster.ClearSpace, serving[0].Host, serving[0].Host}
	case expiring != "":
		observed.Need = Need{cluster.RenewCertificates, expiring, expiring}
	}
	return observed
}

func anyMemberList(f cluster.Facts, serving []diagnose.MemberState) bool {
	return slices.ContainsFunc(serving, func(m diagnose.MemberState) bool {
		facts, _ := f.Member(m.Name)
		return facts.Live.Value.Members.OK
	})
}

// isRemoved reports whether a member is missing from the member list of a serving member.
// A member that was added but never started is listed by its peer URLs only.
func isRemoved(f cluster.Facts, name string, serving []diagnose.MemberState) bool {
	m, _ := f.Config.Member(name)
	return slices.ContainsFunc(serving, func(other diagnose.MemberState) bool {
		facts, _ := f.Member(other.Name)
		list := facts.Live.Value.Members
		return list.OK && !slices.ContainsFunc(list.Value, m.IsListedAs)
	})
}

// secondFault returns a doubt if any finding is unrelated to the needed repair, and otherwise the
// zero Text.
func secondFault(cfg cluster.Config, d diagnose.Diagnosis, n Need) i18n.Text {
	for _, x := range d.Findings {
		if vetoes(x, n, concernsHost(cfg, x, n.Host)) {
			return i18n.New("heal.also", "There is a second fault: %s (%s). Run `salvor diagnose`.", x.Code, x.Subject)
		}
	}
	return i18n.Text{}
}

// concernsHost reports whether a finding is about a host or its member.
func concernsHost(cfg cluster.Config, x rules.Finding, host string) bool {
	m, _ := cfg.Member(x.Subject)
	return x.Subject == host || m.Host == host
}

// RecheckJoin returns the reason why a host whose files were just restored must not have its member
// added, or the zero Text if the join can continue.
func RecheckJoin(f cluster.Facts, d diagnose.Diagnosis, n Need) i18n.Text {
	s := assessMembers(f, d, "")
	if !s.Doubt.IsZero() {
		return s.Doubt
	}
	if s.Need != (Need{cluster.ReplaceMember, n.Host, n.By}) {
		return unsteadyText()
	}
	d.Findings = slices.DeleteFunc(slices.Clone(d.Findings), func(x rules.Finding) bool {
		return x.Code == rules.LeftDisabled && concernsHost(f.Config, x, n.Host) // disabled by the plan that restored the files
	})
	return secondFault(f.Config, d, n)
}

// needOf returns the repair for the only member that is not serving, or the reason to leave it to an operator.
func needOf(f cluster.Facts, m diagnose.MemberState, servingHost string) (Need, i18n.Text) {
	h, _ := f.Host(m.Host)
	facts, _ := f.Member(m.Name)
	switch {
	case !h.Reached.OK && len(h.StillListening) == 0: // neither SSH nor etcd nor the API server responds
		return Need{cluster.OrderMachine, m.Host, servingHost}, i18n.Text{}
	case !slices.Contains([]cluster.State{cluster.StateLost, cluster.StateDamaged, cluster.StateOtherCluster, cluster.StateReverted}, m.State):
		return Need{}, notRepairableText(m.Name, m.State) // an operator may have stopped or removed it
	case f.Config.Embedded() && !mayRejoinUnattended(m.State, facts.Start.Value):
		return Need{}, notRepairableText(m.Name, m.State)
	case !facts.Mount.OK:
		return Need{}, mountText(m.Host, "?")
	case len(h.ResetFiles()) > 0:
		return Need{cluster.JoinMachine, m.Host, m.Host}, i18n.Text{}
	}
	return Need{cluster.ReplaceMember, m.Host, m.Host}, i18n.Text{}
}

// mayRejoinUnattended reports whether an embedded member can be replaced without an operator. A server
// that has run as a cluster of its own may have accepted writes, a reset is an operator's doing, and
// a provisioner replaces its own servers.
func mayRejoinUnattended(state cluster.State, start cluster.NextStart) bool {
	ranAlone := state == cluster.StateOtherCluster || start.Server.Datastore != cluster.DatastoreEtcd
	return !ranAlone && len(start.Forced) == 0 && len(start.Server.Obstacles) == 0 && start.Server.ManagedBy == ""
}

// vetoes reports whether a finding is a second fault that rules out the repair. A critical finding
// is, unless it is a known symptom of the fault being repaired. onHost is true if the finding is
// about the host that needs the repair.
func vetoes(x rules.Finding, n Need, onHost bool) bool {
	is := func(codes ...rules.Code) bool { return slices.Contains(codes, x.Code) }
	if n.Repair == cluster.JoinMachine && onHost &&
		is(rules.NodeReset, rules.NodesNotReady, rules.KubeletDown, rules.ManifestMissing, rules.ManifestFiles) {
		return false // expected on a freshly installed host
	}
	// These rule out any repair, whatever their severity or cause.
	if is(rules.DataDirUnmounted, rules.DiskIOError, rules.DiskReadOnly, rules.DiskFull, rules.ClockSkew, rules.LeftDisabled,
		rules.NodeReset, rules.RestoredAlone, rules.DataDirForeign, rules.Diverged, rules.CorruptAlarm,
		rules.VersionsMixed, rules.VoterNotConfigured, rules.VoterUnstarted, rules.LearnerUnstarted, rules.LearnerWaiting,
		rules.KubeletDown, rules.ManifestMissing, rules.RunsOtherFlags, rules.ManifestFiles,
		rules.ManifestBroken, rules.ManifestDuplicate) {
		return true
	}
	if n.Repair == cluster.JoinMachine {
		n.Repair = cluster.ReplaceMember
	}
	if n.Repair == cluster.ReplaceMember && x.Subject == n.Host &&
		is(rules.APIEtcdUnreachable, rules.APIDown, rules.APIHangs, rules.APINotReady, rules.ControllersDown, rules.LeaseLost) {
		return false // these depend on the broken member
	}
	symptoms := map[cluster.Repair][]rules.Code{
		cluster.ReplaceMember: {rules.DataDirLost, rules.DBDamaged, rules.DBTruncated, rules.DBBehindLog, rules.OldMembers, rules.NearQuota,
			rules.Fragmented, rules.WALBehindDB, rules.WALMissing, rules.WALDamaged, rules.WALTornTail, rules.SnapDBMissing,
			rules.SingleMemberBoot, rules.ClusterIDMismatch, rules.WipedRejoin, rules.CannotRejoin, rules.BalancerUnready},
		cluster.ClearSpace:   {rules.NoSpaceAlarm, rules.QuotaFullOfData}, // uncompacted history counts as data in that finding
		cluster.OrderMachine: {rules.HostUnreachable, rules.NodesNotReady},
	}[n.Repair]
	return x.Severity == rules.Critical && len(x.CausedBy) == 0 && !x.Code.AboutBackups() && !is(rules.NoSpareMember, rules.PodsCutOff) && !is(symptoms...)
}
