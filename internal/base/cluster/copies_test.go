package cluster_test

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// A WAL that does not continue the db next to it must not be replayed.
func TestCopyWALIsUsedOnlyIfItContinuesDB(t *testing.T) {
	for kind, want := range map[cluster.DamageKind]string{
		"":                          "/c/member/wal",
		cluster.DamageTornTail:      "/c/member/wal",
		cluster.DamageOtherLog:      "",
		cluster.DamageBehind:        "",
		cluster.DamageWALMissing:    "",
		cluster.DamageOldMembers:    "/c/member/wal",
		cluster.DamageDBTruncated:   "/c/member/wal",
		cluster.DamageKind("other"): "/c/member/wal",
	} {
		c := cluster.CopyFacts{Path: "/c", Disk: cluster.Is(cluster.DataDir{DB: cluster.Is(cluster.DB{ConsistentIndex: 9}),
			Log: cluster.Is(cluster.Log{LastIndex: 20, ReachIndex: 20}), Damage: []cluster.Damage{{Kind: kind}}})}
		if got := c.WAL(); got != want {
			t.Errorf("damage %q: WAL() = %q, want %q", kind, got, want)
		}
	}
}
