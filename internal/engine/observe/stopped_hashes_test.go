package observe

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// memberHashes answers hash requests from a table.
type memberHashes struct {
	Asker
	of map[string]cluster.HashKV
	// errs are returned instead, by "member@revision". The key of a stopped member is its name.
	errs map[string]error
}

func (h memberHashes) HashAt(_ context.Context, _ cluster.Config, member string, revision int64) (cluster.HashKV, error) {
	return h.of[member], h.errs[fmt.Sprintf("%s@%d", member, revision)]
}

func (h memberHashes) HashDB(_ context.Context, _ cluster.Config, member string) (cluster.Known[cluster.HashKV], error) {
	return cluster.Is(h.of[member]), h.errs[member]
}

func TestLargeMembersAreComparedAfterAFailedCorruptionCheck(t *testing.T) {
	intact, damaged := cluster.HashKV{Hash: 1}, cluster.HashKV{Hash: 2}
	for name, c := range map[string]struct {
		m2, m3 cluster.HashKV
		wanted Hashes
		want   *cluster.HashComparison
	}{
		"m2 is damaged":       {damaged, intact, HashSmall, &cluster.HashComparison{Same: []string{"m1"}, Different: []string{"m2"}}},
		"m3 is damaged":       {intact, damaged, HashSmall, nil},
		"the default":         {damaged, intact, "", &cluster.HashComparison{Same: []string{"m1"}, Different: []string{"m2"}}},
		"another compaction":  {damaged, cluster.HashKV{Hash: 1, CompactRevision: -1}, HashSmall, &cluster.HashComparison{}},
		"compacted meanwhile": {cluster.HashKV{CompactRevision: 5}, intact, HashSmall, &cluster.HashComparison{Error: "the serving members were hashed after different compactions"}},
		"hashes are off":      {damaged, intact, HashNone, nil},
	} {
		answers := memberHashes{of: map[string]cluster.HashKV{"m1": intact, "m2": c.m2, "m3": c.m3}}
		if got := compareM3(t, answers, c.wanted); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestFailedComparisonIsNotTakenForAgreement(t *testing.T) {
	for _, c := range []struct {
		request string
		err     error
		want    cluster.HashComparison
	}{
		{"m2@9", errors.New("timeout"), cluster.HashComparison{Error: "hash m2: timeout"}},
		{"m3", errors.New("timeout"), cluster.HashComparison{Error: "hash the stopped member's db: timeout"}},
		{"m3", datadir.ErrInUse, cluster.HashComparison{}},
		{"m2@7", errors.New("timeout"), cluster.HashComparison{Same: []string{"m1"}, Error: "hash m2: timeout"}},
		{"m2@7", errors.New("etcdserver: mvcc: required revision has been compacted"), cluster.HashComparison{Same: []string{"m1"}}},
		{"m2@7", errors.New("etcdserver: mvcc: required revision is a future revision"), cluster.HashComparison{Same: []string{"m1"}}},
	} {
		answers := memberHashes{
			of:   map[string]cluster.HashKV{"m1": {Hash: 1}, "m2": {Hash: 2}, "m3": {Hash: 1, Revision: 7}},
			errs: map[string]error{c.request: c.err},
		}
		if got := compareM3(t, answers, HashSmall); !reflect.DeepEqual(got, &c.want) {
			t.Errorf("%s fails with %q: got %+v, want %+v", c.request, c.err, got, c.want)
		}
	}
}

func TestFailedHashDoesNotMatterIfAMajorityAgrees(t *testing.T) {
	same, failed := cluster.Is(cluster.HashKV{Hash: 1}), cluster.Unknown[cluster.HashKV]("timeout")
	for want, third := range map[string]cluster.Known[cluster.HashKV]{"": same, "hash m3: timeout": failed} {
		f := cluster.Facts{Config: cluster.Config{Members: make([]cluster.Member, 5)}}
		for i, h := range []cluster.Known[cluster.HashKV]{same, same, third, failed} {
			m := cluster.MemberFacts{Name: fmt.Sprint("m", i+1), Live: cluster.Is(cluster.LiveMember{CommonHash: h})}
			f.Hosts = append(f.Hosts, cluster.HostFacts{Members: []cluster.MemberFacts{m}})
		}
		if differ, failure := servingHashesDiffer(&f); differ || failure.String() != want {
			t.Errorf("got %t and %q, want false and %q", differ, failure, want)
		}
	}
}

// compareM3 observes two large serving members, and m3, which has failed the corruption check.
func compareM3(t *testing.T, answers memberHashes, wanted Hashes) *cluster.HashComparison {
	t.Helper()
	large := cluster.Is(cluster.LiveMember{Revision: 9, DBSize: 2 * maxQuickHashSize})
	host := cluster.HostFacts{Name: "h", Members: []cluster.MemberFacts{{Name: "m1", Live: large}, {Name: "m2", Live: large}, {Name: "m3"}}}
	host.Node.Logs = []cluster.LogFacts{{Component: "etcd", Member: "m3", Signs: cluster.Is([]cluster.LogMatch{{Cause: cluster.CauseCorrupt}})}}
	f := cluster.Facts{Config: cluster.Config{Members: []cluster.Member{{Name: "m1"}, {Name: "m2"}, {Name: "m3", Host: "h"}}}, Hosts: []cluster.HostFacts{host}}
	hosts := []Target{{Asker: answers}}

	collectHashes(t.Context(), f.Config, hosts, &f, wanted)
	compareStoppedHashes(t.Context(), f.Config, hosts, &f)
	if c := f.Hosts[0].Members[0].HashComparison; c != nil {
		t.Errorf("the serving m1 was compared as a stopped member: %+v", c)
	}
	c := f.Hosts[0].Members[2].HashComparison
	if c == nil {
		return nil
	}
	return &cluster.HashComparison{Same: c.Same, Different: c.Different, Error: c.ErrorText.String()}
}
