package typed

import (
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/kube"
)

// Lease is the holder and the last renewal time of a Kubernetes Lease.
type Lease struct {
	Holder  string
	Renewed time.Time
	// Seconds is its duration.
	Seconds int32
	// Host is the kubernetes.io/hostname label of an API server's identity Lease. It is empty for
	// other Leases.
	Host string
}

// ReadLease reads a stored Lease.
func ReadLease(value []byte) (Lease, error) {
	var l coordinationv1.Lease
	if err := kube.Unmarshal(value, &l); err != nil {
		return Lease{}, err
	}
	return LeaseOf(&l), nil
}

// LeaseOf summarizes a Lease.
func LeaseOf(l *coordinationv1.Lease) Lease {
	out := Lease{}
	if l.Labels["apiserver.kubernetes.io/identity"] != "" {
		out.Host = l.Labels[corev1.LabelHostname]
	}
	if l.Spec.HolderIdentity != nil {
		out.Holder = *l.Spec.HolderIdentity
	}
	if l.Spec.LeaseDurationSeconds != nil {
		out.Seconds = *l.Spec.LeaseDurationSeconds
	}
	if l.Spec.RenewTime != nil {
		out.Renewed = l.Spec.RenewTime.UTC()
	}
	return out
}
