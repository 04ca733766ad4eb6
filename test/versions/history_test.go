package versions_test

import (
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/repair/deletions"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationHistory lists each deletion exactly once. Old versions send progress
// notifications before the history, which takes several batches of 1000 revisions here.
func TestIntegrationHistory(t *testing.T) {
	t.Parallel()
	for _, version := range []string{etcds.V3_4, etcds.V3_5_4, etcds.V3_7} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			s := newServers(t, version, "history", 1)[0]
			start(t, s)
			ctx := wait.Context(t)
			do := func(op clientv3.Op) {
				t.Helper()
				if _, err := s.api.Do(ctx, op); err != nil {
					t.Fatal(err)
				}
			}
			const prefix, objects = "/registry/configmaps/default/", 10
			for i := range objects { // together more than a page
				do(clientv3.OpPut(fmt.Sprint(prefix, i), strings.Repeat("x", 600_000)))
			}
			for range 3000 {
				do(clientv3.OpPut("/registry/leases/default/busy", "x"))
			}
			do(clientv3.OpDelete(prefix, clientv3.WithPrefix()))
			do(clientv3.OpPut("/elsewhere", "x"))

			cfg := cluster.Config{Members: []cluster.Member{{Name: s.name, ClientURLs: []string{s.client}}}}
			found := 0
			for next := int64(1); next > 0; {
				p, err := deletions.Read(ctx, cfg, s.name, next)
				if err != nil {
					t.Fatal(err)
				}
				if found += len(p.Deleted); p.Next == next {
					t.Fatalf("the page at revision %d is followed by itself", next)
				}
				next = p.Next
			}
			if found != objects {
				t.Errorf("found %d deletions, want %d", found, objects)
			}
		})
	}
}
