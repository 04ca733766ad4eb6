package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// replacesAllData reports whether the data of all members is replaced, whatever the diagnosis recommends.
// That is so for `salvor restore` (Rewind), for a failover to the standby (Takeover), and for
// `salvor recover --source` unless the cluster is healthy.
func (c Choices) replacesAllData(d diagnose.Diagnosis) bool {
	named := cluster.ParseSource(c.Source).ReplacesAll()
	namedAfterFailure := named && d.Scenario != diagnose.Healthy
	return c.Rewind || c.Takeover != nil || namedAfterFailure
}

// discardsWrites reports whether the plan discards writes that the cluster still has.
func (c Choices) discardsWrites(d diagnose.Diagnosis) bool {
	// A takeover does not count, because the standby's own data is disposable.
	replacesLiveData := c.Takeover == nil && c.replacesAllData(d) && d.HasQuorum()
	return c.Rewind || replacesLiveData
}

// checkRestorable returns an error if the members cannot be rebuilt from a named source: either some
// could keep serving the old data, or etcd would not start on the new data dirs either.
func checkRestorable(f cluster.Facts, d diagnose.Diagnosis, c Choices) error {
	blockedByHost := d.Scenario == diagnose.Blocked && !curedByRestore(d) && !c.curedByDowngrade(d)
	if d.Scenario == diagnose.CertsExpired || blockedByHost {
		return WithSummary(ErrRefused, d)
	}
	if noQuorumLeft(d) {
		return nil
	}
	lacksOnlyWALs := false
	for _, m := range d.Members {
		if m.UnknownButSilent { // its files are set aside like any others
			lacksOnlyWALs = true
		} else if m.State == cluster.StateUnknown && !f.IsGone(m.Host) {
			return i18n.Errorf("%w: member %s is unreachable and would keep the current data; restore access to %s, or power it off and pass it to --gone", ErrInsufficientFacts, m.Name, m.Host)
		}
	}
	unlisted := slices.ContainsFunc(d.Findings, func(x rules.Finding) bool { return x.Code == rules.VoterNotConfigured })
	// A quorum that Salvor cannot see would keep serving the old data.
	hiddenQuorumPossible := d.Level.Availability == diagnose.TUnknown || d.Scenario == diagnose.Unreachable && !d.HasQuorum()
	if unlisted || hiddenQuorumPossible && !lacksOnlyWALs {
		return WithSummary(ErrInsufficientFacts, d)
	}
	return nil
}

// noQuorumLeft reports whether the unreachable members are too few to form a quorum, and the others
// are not serving.
func noQuorumLeft(d diagnose.Diagnosis) bool {
	if d.Scenario == diagnose.Rewound {
		return !d.HasQuorum() && d.Level.Availability != diagnose.TUnknown
	}
	return d.Scenario == diagnose.MajorityLost || d.Scenario == diagnose.DataDamaged || d.Scenario == diagnose.AllLost
}

// curedByRestore reports whether etcd may be blocked by its data dirs, and not by its hosts.
func curedByRestore(d diagnose.Diagnosis) bool {
	inData := []rules.Code{rules.PeerURLDrift, rules.WipedRejoin, rules.LogLostEntries, rules.AlreadyBootstrapped, rules.EtcdOldStore, rules.StartFailed}
	return d.Cause != nil && slices.Contains(inData, d.Cause.Code)
}

// warnOfRewind adds the warning for restoring an earlier state. It marks the loss as unknown if the
// cluster is serving, because writes continue until the cluster is stopped.
func (b *builder) warnOfRewind() {
	if rules.Has(b.diag.Findings, rules.EtcdOldStore) {
		b.warn("warning.v2-keys", "The keys of the v2 API are not carried over. They remain only in the old data dirs.")
	}
	if isRepair := b.diag.Scenario == diagnose.Blocked && b.plan.Source.ID == b.diag.Step.Source && b.plan.Loss.None(); isRepair {
		b.mark(replacesRejected, "etcd rejects its files, so all members get new ones with the same data.")
		return
	}
	b.mark(rewinds,
		"The whole cluster will be rewound to this source, dated %s. Every write that the source does not contain is undone, in all namespaces. To restore individual objects without undoing anything, use `salvor undelete`.",
		b.plan.Source.At.UTC().Format(time.RFC3339))
	if b.diag.HasQuorum() {
		b.plan.Loss = b.plan.Loss.WhileServing()
	}
}

func (b rebuilder) warnOfOtherIdentity() {
	expected := cmp.Or(b.facts.ExpectedIdentity().KubeSystemUID, selection.FoundIdentity(b.facts).KubeSystemUID)
	h, _ := b.facts.Host(b.plan.Source.Host)
	for _, s := range h.Snapshots {
		uid := s.Hazards.Value.System // of the kube-system namespace
		if s.Path == b.plan.Source.Path && uid != "" && expected != "" && uid != expected {
			b.mark(otherIdentity,
				"This data belongs to another cluster (its kube-system UID differs). After the restore, run `%s`; otherwise a later recovery will return to the cluster that this one replaces.",
				b.facts.Config.AcceptCommand())
		}
	}
}
