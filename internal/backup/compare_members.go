package backup

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

const (
	// compareRounds is how often the members are compared if compactions get in the way.
	compareRounds = 4
	// hashTimeout allows for the largest db on a slow disk.
	hashTimeout = 15 * time.Minute
)

// memberHash is a member with the hash of its data. The hash is unknown if it could not be read.
type memberHash struct {
	source
	hash cluster.Known[datadir.RecordHash]
}

// chooseAgreeingSources is like chooseSources, but compares the members' data. If a majority agrees,
// only its members are returned. The comparison is nil for a single member or stopped ones.
func (j Job) chooseAgreeingSources(ctx context.Context) ([]source, *catalog.Comparison, error) {
	for round := 1; ; round++ {
		sources, err := chooseSources(ctx, j.Fleet)
		if err != nil {
			return nil, nil, err
		}
		voters := countVoters(sources, j.Fleet.Config)
		if sources[0].salvage || voters == 1 {
			return sources, nil, nil
		}
		reference := referenceMember(sources, voters)
		c, settled := tally(j.hashMembers(ctx, sources, reference), reference.Revision, voters)
		if !settled && round < compareRounds {
			continue
		}
		problems := sources[0].problems
		if c.HasMajority() {
			sources = slices.DeleteFunc(sources, func(s source) bool { return !slices.Contains(c.Agreed, s.member.Name) })
		}
		sources[0].problems = problems
		return sources, &c, ctx.Err()
	}
}

// countVoters returns the size of the cluster that the sources belong to.
func countVoters(sources []source, cfg cluster.Config) int {
	for _, s := range sources {
		if s.live.Members.OK {
			voters := slices.DeleteFunc(slices.Clone(s.live.Members.Value), func(m cluster.MemberEntry) bool { return m.Learner })
			return max(len(voters), len(sources))
		}
	}
	return len(cfg.Members)
}

// referenceMember returns the member with the highest revision that a majority has. Without a
// majority, it returns the most advanced one.
func referenceMember(sources []source, voters int) cluster.LiveMember {
	sorted := slices.SortedFunc(slices.Values(sources), func(a, b source) int { return cmp.Compare(b.live.Revision, a.live.Revision) })
	if len(sorted) > voters/2 {
		return sorted[voters/2].live
	}
	return sorted[0].live
}

// hashMembers hashes the members' data at the reference's revision. Each host reads its member's db.
// If it cannot, the member's snapshot is hashed here.
func (j Job) hashMembers(ctx context.Context, sources []source, reference cluster.LiveMember) []memberHash {
	// A member that is cut off does not catch up.
	sources = slices.DeleteFunc(slices.Clone(sources), func(s source) bool { return !s.quorum && s.live.Revision < reference.Revision })
	all := wait.Parallel(sources, func(s source) memberHash {
		if isOutOfStep(s.live, reference) {
			return memberHash{s, cluster.Is(datadir.RecordHash{Damaged: true})}
		}
		ctx, cancel := context.WithTimeout(ctx, hashTimeout)
		defer cancel()
		return memberHash{s, cluster.From(s.host.HashRunning(ctx, j.Fleet.Config, s.member.Name, reference.Revision))}
	})
	for i, m := range all { // one at a time, because each needs free space for a snapshot
		if m.hash.OK {
			continue
		}
		if all[i].hash = cluster.From(j.hashSnapshot(ctx, m.source, reference.Revision)); !all[i].hash.OK {
			j.Say("cannot compare member %s with the others: %s; %s", m.member.Name, m.hash.Explain(), all[i].hash.Explain())
		}
	}
	return all
}

// isOutOfStep reports whether two members have applied the same entries, but reached different revisions.
// Their hashes at the lower one would not show that.
func isOutOfStep(a, b cluster.LiveMember) bool {
	return a.Idle && b.Idle && a.AppliedIndex == b.AppliedIndex && a.Revision != b.Revision
}

func (j Job) hashSnapshot(ctx context.Context, s source, revision int64) (datadir.RecordHash, error) {
	part := catalog.Part{Name: SnapshotPart, Plain: catalog.Digest{Size: s.live.DBSize}}
	scratch, err := newScratch(durable.LargeTempDir(j.ProveIn), part)
	if err != nil {
		return datadir.RecordHash{}, err
	}
	defer scratch.close()
	stream, err := s.host.Snapshot(ctx, j.Fleet.Config, s.member.Name)
	if err != nil {
		return datadir.RecordHash{}, err
	}
	defer stream.Close()
	if err := scratch.store(part, stream); err != nil {
		return datadir.RecordHash{}, err
	}
	return datadir.HashRecords(ctx, scratch.file(), revision)
}

// tally finds the largest group of members with the same hash. settled is false if a compaction kept a
// serving member from being compared.
func tally(all []memberHash, revision int64, voters int) (c catalog.Comparison, settled bool) {
	all = slices.DeleteFunc(slices.Clone(all), func(m memberHash) bool { return !m.hash.OK })
	groups := map[datadir.RecordHash][]string{}
	var best datadir.RecordHash
	for _, m := range all {
		if h := m.hash.Value; !h.Damaged && !h.Compacted {
			if groups[h] = append(groups[h], m.member.Name); len(groups[h]) > len(groups[best]) {
				best = h
			}
		}
	}
	c = catalog.Comparison{Revision: revision, Voters: voters, Agreed: groups[best], Hash: best.Sum, CompactRevision: best.CompactRevision}
	settled = true
	for _, m := range all {
		switch h := m.hash.Value; {
		case h.Damaged:
			c.Differing = append(c.Differing, m.member.Name)
		case h.Compacted || h.CompactRevision != best.CompactRevision:
			settled = settled && !m.quorum
		case h != best:
			c.Differing = append(c.Differing, m.member.Name)
		}
	}
	slices.Sort(c.Agreed)
	slices.Sort(c.Differing)
	return c, settled
}
