package objects

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// estimateTime sets the source's time to the newest renewal of any Lease. etcd stores no
// timestamps, but kubelets and controllers renew their Leases every few seconds. Without a Lease,
// the time is unchanged.
func (s *Source) estimateTime(ctx context.Context) error {
	var newest time.Time
	err := s.Each(ctx, kube.Root+"leases/", func(o Object) error {
		l, err := typed.ReadLease(o.Stored)
		if o.Unreadable == nil && err == nil && l.Renewed.After(newest) {
			newest, s.info.At = l.Renewed, l.Renewed
		}
		return nil
	})
	s.info.Estimated = !s.info.At.IsZero()
	return err
}
