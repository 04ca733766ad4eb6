package cli

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// acknowledged is an entry in a ledger of writes that is kept outside the cluster.
type acknowledged struct {
	key      string
	revision int64
	at       time.Time
	took     time.Duration
}

// write sends 1 KiB transactions at the given rate, or as fast as possible if it is 0. stop ends
// that and returns the ledger. A third of each value is random.
func (s *shippingFixture) write(perSecond int) (stop func() []acknowledged) {
	const writers = 20
	ctx, cancel := context.WithCancel(s.t.Context())
	var wg sync.WaitGroup
	var ledgers [writers][]acknowledged
	client, begin := s.client, time.Now()
	for w := range writers {
		wg.Go(func() {
			for n := w; ctx.Err() == nil; n += writers {
				if perSecond > 0 {
					time.Sleep(time.Until(begin.Add(time.Duration(n) * time.Second / time.Duration(perSecond))))
				}
				key, value := fmt.Sprint("/ledger/", n%1000), strings.Repeat("apiVersion: v1", 49)
				for range 13 {
					value += rand.Text()
				}
				asked := time.Now()
				r, err := client.Txn(ctx).If(clientv3.Compare(clientv3.Version(key), ">", 0)).Then(clientv3.OpPut(key, value)).Else(clientv3.OpPut(key, "new")).Commit()
				if err == nil {
					ledgers[w] = append(ledgers[w], acknowledged{key, r.Header.Revision, time.Now(), time.Since(asked)})
				}
			}
		})
	}
	return func() []acknowledged {
		cancel()
		wg.Wait()
		return slices.Concat(ledgers[:]...)
	}
}

// writeOtherEntries generates the other kinds of raft entries: expiring leases, compactions, users
// and alarms. Failed requests are as useful as successful ones.
func writeOtherEntries(ctx context.Context, c *clientv3.Client) {
	alarms := pb.NewMaintenanceClient(c.ActiveConnection())
	for n := 1; ctx.Err() == nil; n++ {
		time.Sleep(200 * time.Millisecond)
		lease, err := c.Grant(ctx, 3)
		if err != nil {
			continue
		}
		_, _ = c.Put(ctx, fmt.Sprint("/leased/", n), "x", clientv3.WithLease(lease.ID))
		switch n % 12 {
		case 3:
			if n < 100 || n%300 == 3 { // each compaction scans all keys, also during replay
				_, _ = c.Compact(ctx, lease.Revision-50)
			}
		case 6:
			_, _ = c.UserAddWithOptions(ctx, rand.Text(), "", &clientv3.UserAddOptions{NoPassword: true})
		case 9:
			_, _ = alarms.Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 1, Alarm: pb.AlarmType_NOSPACE})
			for err = context.Canceled; err != nil && ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
				_, err = alarms.Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: 1, Alarm: pb.AlarmType_NOSPACE})
			}
		}
	}
}
