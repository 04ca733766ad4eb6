package objects

import (
	"context"

	"github.com/salvor-project/salvor/internal/kube"
)

// estimateTime sets the source's time to the newest renewal of any Lease. etcd stores no
// timestamps, but kubelets and controllers renew their Leases every few seconds. Without a Lease,
// the time is unchanged.
func (s *Source) estimateTime(ctx context.Context) error {
	newest := s.info.At
	found := false
	err := s.Each(ctx, kube.Root+"leases/", func(o Object) error {
		l, err := kube.ReadLease(o.Stored)
		if o.Unreadable == nil && err == nil && (!found || l.Renewed.After(newest)) && !l.Renewed.IsZero() {
			newest, found = l.Renewed, true
		}
		return nil
	})
	s.info.At, s.info.Estimated = newest, !newest.IsZero()
	return err
}
