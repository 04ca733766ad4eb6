package plan

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// overrides reports whether the operator's source replaces the data of all members, whatever
// the diagnosis recommends. On a healthy cluster, naming a source is not enough for that.
func (c Choices) overrides(d diagnose.Diagnosis) bool {
	named := cluster.ParseSource(c.Source).ReplacesAll()
	return c.Rewind || c.Takeover != nil || named && d.Scenario != diagnose.Healthy
}

// goesBack reports whether the plan discards writes that the cluster still has.
func (c Choices) goesBack(d diagnose.Diagnosis) bool {
	return c.Rewind || c.Takeover == nil && c.overrides(d) && alive(d)
}

// restoreRefusal returns why the members cannot be rebuilt from a named source: some could
// go on serving the old data, or the new data dirs would not start either.
func restoreRefusal(f cluster.Facts, d diagnose.Diagnosis) error {
	if d.Scenario == diagnose.CertsExpired || d.Scenario == diagnose.Blocked && !curedByRestore(d) {
		return i18n.Errorf("%w: %s", ErrRefused, d.Summary)
	}
	if noQuorumLeft(d) {
		return nil
	}
	for _, m := range d.Members {
		if m.State == diagnose.StateUnknown && !f.GivenUp(m.Host) {
			return i18n.Errorf("%w: member %s cannot be seen, and would keep today's data: reach %s, or switch it off and name it with --gone", ErrUnseen, m.Name, m.Host)
		}
	}
	unlisted := slices.ContainsFunc(d.Findings, func(x diagnose.Finding) bool { return x.Code == diagnose.VoterNotConfigured })
	if unlisted || d.Level.Availability == diagnose.TUnknown || d.Scenario == diagnose.Unreachable && !alive(d) {
		return i18n.Errorf("%w: %s", ErrUnseen, d.Summary)
	}
	return nil
}

// noQuorumLeft reports whether the members that cannot be seen are too few to form a quorum,
// and the others do not serve.
func noQuorumLeft(d diagnose.Diagnosis) bool {
	if d.Scenario == diagnose.Rewound {
		return !alive(d) && d.Level.Availability != diagnose.TUnknown
	}
	return d.Scenario == diagnose.MajorityLost || d.Scenario == diagnose.DataDamaged || d.Scenario == diagnose.AllLost
}

// curedByRestore reports whether what blocks etcd lies in its data dirs, and not on its hosts.
func curedByRestore(d diagnose.Diagnosis) bool {
	inData := []diagnose.Code{diagnose.PeerURLDrift, diagnose.WipedRejoin, diagnose.LogLostEntries, diagnose.AlreadyBootstrapped, diagnose.EtcdOldStore}
	return d.Cause != nil && slices.Contains(inData, d.Cause.Code)
}

// rewind says what going back to a moment costs. A cluster that serves goes on writing
// until it is stopped: no number would hold.
func (b *builder) rewind() {
	b.warn("rewind", b.plan.Source.At.UTC().Format(time.RFC3339))
	if l := &b.plan.Loss; alive(b.diag) {
		if l.Revisions.OK {
			l.Revisions = cluster.Unknown[int64]("%d revisions so far, and the cluster still takes writes", l.Revisions.Value)
		}
		l.Objects, l.Proven = cluster.Unknown[int64]("the cluster still takes writes"), false
	}
}

// warnOfOtherIdentity warns if the source is a snapshot of another cluster than the expected one.
func (b *builder) warnOfOtherIdentity() {
	expected := cmp.Or(b.facts.ExpectedIdentity().KubeSystemUID, diagnose.FoundIdentity(b.facts).KubeSystemUID)
	h, _ := b.facts.Host(b.plan.Source.Host)
	for _, s := range h.Snapshots {
		if uid := s.Hazards.Value.System; s.Path == b.plan.Source.Path && uid != "" && expected != "" && uid != expected {
			b.warn("other-identity", b.facts.Config.AcceptCommand())
		}
	}
}

// RestoresOtherCluster reports whether the plan's source has another kube-system UID than the cluster.
func (p Plan) RestoresOtherCluster() bool {
	return slices.ContainsFunc(p.Warnings, func(t i18n.Text) bool { return t.Key == "warning.other-identity" })
}
