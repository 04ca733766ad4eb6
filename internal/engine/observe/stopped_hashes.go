package observe

import (
	"context"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// DBHasher is an Asker that can hash the db of a stopped member at its newest revision.
type DBHasher interface {
	HashDB(ctx context.Context, cfg cluster.Config, member string) (cluster.Known[cluster.HashKV], error)
}

// compareStoppedHashes compares each member that failed etcd's corruption check with the serving
// members, if those differ from each other. The result shows which of them is damaged.
func compareStoppedHashes(ctx context.Context, cfg cluster.Config, hosts []Target, f *cluster.Facts) {
	differ, failure := servingHashesDiffer(f)
	eachMember(f, func(host int, stopped *cluster.MemberFacts) {
		hasher, ok := hosts[host].Asker.(DBHasher)
		switch {
		case !ok || !stoppedByCorruptionCheck(f, stopped):
		case !failure.IsZero():
			stopped.HashComparison = failedComparison(failure)
		case differ:
			db, err := hasher.HashDB(ctx, cfg, stopped.Name)
			if err != nil {
				db = cluster.From(db.Value, err)
			}
			stopped.HashComparison = compareWithServing(ctx, hosts, f, db)
		}
	})
}

// compareWithServing sorts the serving members by whether they have the hash of a stopped member's db,
// at that db's revision.
func compareWithServing(ctx context.Context, hosts []Target, f *cluster.Facts, db cluster.Known[cluster.HashKV]) *cluster.HashComparison {
	if db.Reason == cluster.ReasonInUse {
		return &cluster.HashComparison{} // the member is starting again, and may pass this time
	}
	if !db.OK {
		return failedComparison(i18n.Textf("hash the stopped member's db: %s", db.Explain()))
	}
	var c cluster.HashComparison
	eachMember(f, func(host int, m *cluster.MemberFacts) {
		if !m.Live.Value.CommonHash.OK {
			return
		}
		h, err := hosts[host].Asker.HashAt(ctx, f.Config, m.Name, db.Value.Revision)
		switch {
		case err != nil && !isRevisionUnavailable(err):
			if c.Error == "" {
				c.Error, c.ErrorText = i18n.Record(i18n.Textf("hash %s: %s", m.Name, err))
			}
		case err != nil || h.CompactRevision != db.Value.CompactRevision: // etcd's check skips this peer too
		case h.Hash == db.Value.Hash:
			c.Same = append(c.Same, m.Name)
		default:
			c.Different = append(c.Different, m.Name)
		}
	})
	return &c
}

func failedComparison(why i18n.Text) *cluster.HashComparison {
	return &cluster.HashComparison{Error: why.String(), ErrorText: why}
}

// isRevisionUnavailable matches by text, because an error from another host has lost its type.
func isRevisionUnavailable(err error) bool {
	return strings.Contains(err.Error(), rpctypes.ErrCompacted.Error()) || strings.Contains(err.Error(), rpctypes.ErrFutureRev.Error())
}

// servingHashesDiffer reports whether the serving members differ, or why their comparison failed.
func servingHashesDiffer(f *cluster.Facts) (differ bool, failure i18n.Text) {
	var failures []i18n.Text
	var first cluster.Known[cluster.HashKV]
	eachMember(f, func(_ int, m *cluster.MemberFacts) {
		h := m.Live.Value.CommonHash
		switch {
		case h.Why != "":
			failures = append(failures, i18n.Textf("hash %s: %s", m.Name, h.Explain()))
		case !h.OK: // not requested
		case !first.OK:
			first = h
		case h.Value.CompactRevision != first.Value.CompactRevision:
			failures = append(failures, i18n.Textf("the serving members were hashed after different compactions"))
		case h.Value.Hash != first.Value.Hash:
			differ = true
		}
	})
	if len(failures) == 0 || majorityHasOneHash(f) {
		return differ, i18n.Text{}
	}
	return differ, failures[0]
}

func majorityHasOneHash(f *cluster.Facts) (found bool) {
	count := map[cluster.HashKV]int{}
	eachMember(f, func(_ int, m *cluster.MemberFacts) {
		if h := m.Live.Value.CommonHash; h.OK {
			count[h.Value]++
			found = found || count[h.Value] > len(f.Config.Members)/2
		}
	})
	return found
}

func stoppedByCorruptionCheck(f *cluster.Facts, facts *cluster.MemberFacts) bool {
	m, _ := f.Config.Member(facts.Name)
	return !facts.Live.OK && f.FailedCorruptionCheck(m)
}

func anyStoppedByCorruptionCheck(f *cluster.Facts) (found bool) {
	eachMember(f, func(_ int, m *cluster.MemberFacts) { found = found || stoppedByCorruptionCheck(f, m) })
	return found
}
