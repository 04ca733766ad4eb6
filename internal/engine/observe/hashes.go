package observe

import (
	"context"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Hashes selects when members are asked for the hash of their data, which shows whether they all have
// the same data. A member accepts no writes while it computes the hash.
type Hashes string

// The values of Hashes.
const (
	// HashSmall asks if every member's data is small enough for the pause to go unnoticed, or if a
	// member has failed etcd's corruption check. If a member is missing, it hashes the files of larger ones.
	// The zero value means the same.
	HashSmall Hashes = "small"
	// HashAll always asks.
	HashAll Hashes = "all"
	// HashNone never asks. It is for callers that observe repeatedly.
	HashNone Hashes = "none"
)

// maxQuickHashSize is how many bytes a member can hash in a fraction of a second.
const maxQuickHashSize = 256 << 20

// hashTimeout is how long one member may take, unless the operator asked for the hashes.
const hashTimeout = 5 * time.Second

// collectHashes asks every responding member for its hash at the lowest of their revisions. Hashes at
// each member's latest revision would be comparable only if there were no writes. The members are
// asked one at a time, so that at most one of them is slowed down.
func collectHashes(ctx context.Context, cfg cluster.Config, hosts []Target, f *cluster.Facts, wanted Hashes) {
	lowestRevision, members, largestSize := int64(0), 0, int64(0)
	id := mostCommonClusterID(f)
	canHash := func(host int, m *cluster.MemberFacts) bool {
		live := m.Live.Value
		return hosts[host].Asker != nil && m.Live.OK && live.ClusterID == id && !live.Learner && live.Revision > 0
	}
	eachMember(f, func(host int, m *cluster.MemberFacts) {
		if !canHash(host, m) {
			return
		}
		members++
		if l := m.Live.Value; lowestRevision == 0 || l.Revision < lowestRevision {
			lowestRevision = l.Revision
		}
		largestSize = max(largestSize, bytesToHash(m.Live.Value))
	})
	if members < 2 {
		return
	}
	if wanted != HashNone && anyStoppedByCorruptionCheck(f) {
		wanted = HashAll // the repair depends on whether the serving members agree
	}
	skipReason := wanted.skipReason(largestSize)
	if skipReason.IsZero() && askMembers(ctx, cfg, hosts, f, lowestRevision, canHash, wanted) {
		return
	}
	if mayBeCopied := members < len(cfg.Members); mayBeCopied && wanted != HashNone {
		hashFiles(ctx, cfg, hosts, f, lowestRevision, canHash)
		return
	}
	eachMember(f, func(host int, m *cluster.MemberFacts) {
		if canHash(host, m) && !skipReason.IsZero() {
			m.Live.Value.HashSkipped, m.Live.Value.HashSkippedText = i18n.Record(skipReason)
		}
	})
}

// askMembers requests the hashes from etcd. It returns false if a member has declined, as it does for a compacted revision.
func askMembers(ctx context.Context, cfg cluster.Config, hosts []Target, f *cluster.Facts, revision int64, canHash func(int, *cluster.MemberFacts) bool, wanted Hashes) bool {
	hasDeclined := false
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()
	eachMember(f, func(host int, m *cluster.MemberFacts) {
		switch {
		case !canHash(host, m):
		case ctx.Err() != nil: // the previous member may still be hashing, so do not start another
			m.Live.Value.CommonHash = cluster.WithReason(cluster.ReasonCutOff, cluster.Unknown[cluster.HashKV]("no time left to request the hash"))
		default:
			memberCtx := ctx
			if wanted != HashAll {
				var cancel context.CancelFunc
				memberCtx, cancel = context.WithTimeout(ctx, hashTimeout)
				defer cancel()
			}
			m.Live.Value.CommonHash = cluster.From(hosts[host].Asker.HashAt(memberCtx, cfg, m.Name, revision))
			if memberCtx.Err() != nil {
				giveUp()
			} else if !m.Live.Value.CommonHash.OK {
				hasDeclined = true
			}
		}
	})
	return !hasDeclined
}

// mostCommonClusterID returns the cluster that most responding members belong to. Any other member will be replaced.
func mostCommonClusterID(f *cluster.Facts) (id cluster.ID) {
	count := map[cluster.ID]int{}
	eachMember(f, func(_ int, m *cluster.MemberFacts) {
		if own := m.Live.Value.ClusterID; m.Live.OK {
			if count[own]++; count[own] > count[id] {
				id = own
			}
		}
	})
	return id
}

// FileHasher is an Asker that can hash a running member's db without delaying its writes. Its
// hashes can be compared only with each other.
type FileHasher interface {
	HashFile(ctx context.Context, cfg cluster.Config, member string, revision int64) (cluster.HashKV, error)
}

// hashFiles compares members without etcd's help when one is missing, because its replacement would get a copy of the
// leader's data, and could give a damaged value the majority.
func hashFiles(ctx context.Context, cfg cluster.Config, hosts []Target, f *cluster.Facts, revision int64, canHash func(int, *cluster.MemberFacts) bool) {
	var wg sync.WaitGroup
	eachMember(f, func(host int, m *cluster.MemberFacts) {
		if hasher, ok := hosts[host].Asker.(FileHasher); ok && canHash(host, m) {
			wg.Go(func() { m.Live.Value.CommonHash = cluster.From(hasher.HashFile(ctx, cfg, m.Name, revision)) })
		}
	})
	wg.Wait()
}

// skipReason returns why the members are not asked, given the size of the largest in bytes. It
// returns the zero Text if they are to be asked.
func (h Hashes) skipReason(largest int64) i18n.Text {
	switch {
	case h == HashNone:
		return i18n.Textf("skipped during repeated observation, because hashing blocks writes")
	case h == HashAll || largest <= maxQuickHashSize:
		return i18n.Text{}
	}
	return i18n.Textf("skipped because a member has %d MiB of data, and hashing it blocks writes (use diagnose --hash to force it)", largest>>20)
}

// bytesToHash returns how many bytes a member has to hash. For an old etcd that does not report the size in
// use, it returns the size of the whole db.
func bytesToHash(l cluster.LiveMember) int64 {
	if l.DBInUse > 0 {
		return l.DBInUse
	}
	return l.DBSize
}
