package observe

import (
	"context"
	"reflect"
	"testing"

	"github.com/salvor-project/salvor/internal/cluster"
)

// memberHashes answers hash requests from a table.
type memberHashes struct {
	Asker
	of map[string]cluster.HashKV
}

func (h memberHashes) HashAt(_ context.Context, _ cluster.Config, member string, _ int64) (cluster.HashKV, error) {
	return h.of[member], nil
}

func (h memberHashes) HashDB(_ context.Context, _ cluster.Config, member string) (cluster.Known[cluster.HashKV], error) {
	return cluster.Is(h.of[member]), nil
}

func TestLargeMembersAreComparedAfterAFailedCorruptionCheck(t *testing.T) {
	intact, damaged := cluster.HashKV{Hash: 1}, cluster.HashKV{Hash: 2}
	for name, c := range map[string]struct {
		m2, m3 cluster.HashKV
		wanted Hashes
		want   *cluster.HashComparison
	}{
		"m2 is damaged":      {damaged, intact, HashSmall, &cluster.HashComparison{Same: []string{"m1"}, Different: []string{"m2"}}},
		"m3 is damaged":      {intact, damaged, HashSmall, nil},
		"the default":        {damaged, intact, "", &cluster.HashComparison{Same: []string{"m1"}, Different: []string{"m2"}}},
		"another compaction": {damaged, cluster.HashKV{Hash: 1, CompactRevision: -1}, HashSmall, &cluster.HashComparison{}},
		"hashes are off":     {damaged, intact, HashNone, nil},
	} {
		large := cluster.Is(cluster.LiveMember{Revision: 9, DBSize: 2 * hashSize})
		host := cluster.HostFacts{Name: "h", Members: []cluster.MemberFacts{{Name: "m1", Live: large}, {Name: "m2", Live: large}, {Name: "m3"}}}
		host.Node.Logs = []cluster.LogFacts{{Component: "etcd", Member: "m3", Signs: cluster.Is([]cluster.Sign{{Cause: cluster.SaidCorrupt}})}}
		f := cluster.Facts{Config: cluster.Config{Members: []cluster.Member{{Name: "m3", Host: "h"}}}, Hosts: []cluster.HostFacts{host}}
		hosts := []Reached{{Asker: memberHashes{of: map[string]cluster.HashKV{"m1": intact, "m2": c.m2, "m3": c.m3}}}}

		hashes(t.Context(), f.Config, hosts, &f, c.wanted)
		compareStoppedHashes(t.Context(), f.Config, hosts, &f)
		if got := f.Hosts[0].Members[2].HashComparison; !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
