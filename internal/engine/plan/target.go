package plan

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// targetVersion returns the etcd minor version to write the rebuilt data for: the oldest among the
// members' binaries, or "" if none is known. If any member's version is unknown, the version that
// wrote the source counts too, so that this member is not locked out by a newer cluster version. A
// downgrade uses the version that it returns to.
func (b rebuilder) targetVersion() string {
	if g := b.choices.Downgrade; g != nil && g.Etcd != "" {
		return cluster.Minor(g.Etcd)
	}
	oldest, allKnown := "", true
	for _, m := range b.facts.Config.Members {
		f := b.memberFacts(m.Name)
		version := cluster.OldestMinor(f.Live.Value.Version, f.Process.Value.Version)
		oldest, allKnown = cluster.OldestMinor(oldest, version), allKnown && version != ""
	}
	if allKnown && oldest != "" {
		return oldest
	}
	return cluster.OldestMinor(oldest, b.recordedVersion())
}

// recordedVersion returns the etcd version recorded in the source's db. If it has none, and the source
// is not a snapshot or a copy, it returns the oldest version in any member's db.
func (b rebuilder) recordedVersion() string {
	src := b.plan.Source
	v := sourceDB(b.facts, b.diag, src).EtcdMinorVersion()
	if v != "" || src.Kind == selection.FromSnapshot || src.Kind == selection.FromCopy {
		return v
	}
	oldest := ""
	for _, m := range b.facts.Config.Members {
		oldest = cluster.OldestMinor(oldest, b.memberFacts(m.Name).Disk.Value.DB.Value.EtcdMinorVersion())
	}
	return oldest
}

// memberFacts returns the facts about a member, or the zero value if it was not observed.
func (in *inputs) memberFacts(name string) cluster.MemberFacts {
	f, _ := in.facts.Member(name)
	return f
}
