package datadir_test

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// TestEditsSeeLatestValues builds without a compaction, so the db has old values and a tombstone.
func TestEditsSeeLatestValues(t *testing.T) {
	root, ctx := t.TempDir(), t.Context()
	m := newMembers(t, root, 1)[0]
	start(t, m)
	for _, kv := range [][2]string{{"changed", "old"}, {"changed", "new"}, {"deleted", "old"}, {"other", "old"}} {
		must(m.client.Put(ctx, kv[0], kv[1]))(t)
	}
	must(m.client.Delete(ctx, "deleted"))(t)
	m.stop()
	b := datadir.Build{Image: filepath.Join(root, "image.db"), Dir: filepath.Join(root, "new"), Name: "n", InitialCluster: "n=" + m.peer, Token: "t"}
	must(datadir.Salvage(ctx, cluster.MemberFiles{DB: m.dir + "/member/snap/db", WALDir: m.dir + "/member/wal"}, b.Image, nil))(t)
	for _, key := range []string{"absent", "changed", "deleted"} {
		b.Edits = append(b.Edits, datadir.Edit{Key: key, Value: func(old []byte) ([]byte, error) { return fmt.Appendf(nil, "%s+", old), nil }})
	}
	must(datadir.BuildMember(ctx, b, nil))(t)
	var got []string
	err := datadir.Each(ctx, b.Dir+"/member/snap/db", 0, func(kv *mvccpb.KeyValue) error {
		got = append(got, fmt.Sprintf("%s=%s v%d", kv.Key, kv.Value, kv.Version))
		return nil
	})
	if diff := cmp.Diff([]string{"absent=+ v1", "changed=new+ v3", "deleted=+ v1", "other=old v1"}, got); err != nil || diff != "" {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}
