package objects

import (
	"context"

	"github.com/salvor-project/salvor/internal/kube"
)

// estimate gives the moment the newest time that a lease bears: kubelets and
// controllers renew theirs every few seconds, and etcd itself stores no time. Without
// one it keeps what it has.
func (s *Source) estimate(ctx context.Context) error {
	newest := s.moment.At
	found := false
	err := s.Each(ctx, kube.Root+"leases/", func(o Object) error {
		l, err := kube.ReadLease(o.Stored)
		if o.Unreadable == nil && err == nil && (!found || l.Renewed.After(newest)) && !l.Renewed.IsZero() {
			newest, found = l.Renewed, true
		}
		return nil
	})
	s.moment.At, s.moment.Estimated = newest, !newest.IsZero()
	return err
}
