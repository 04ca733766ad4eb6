package hazard

import (
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestRenewedUsesControlPlaneLeases(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	s := New(Inputs{Now: now})
	renew := func(name string, ago time.Duration) {
		renewed := metav1.NewMicroTime(now.Add(-ago))
		s.Add("/registry/leases/"+name, stored(t, "coordination.k8s.io/v1", "Lease", &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{RenewTime: &renewed}}))
	}
	renew("kube-system/kube-scheduler", 2*time.Hour)
	renew("kube-system/apiserver-a", time.Hour)
	renew("kube-node-lease/worker", -time.Hour)
	if got := s.Done().Renewed; !got.Equal(now.Add(-time.Hour)) {
		t.Errorf("got %s, want an hour before %s", got, now)
	}
	if renew("kube-system/apiserver-b", -time.Hour); !s.Done().Renewed.IsZero() {
		t.Errorf("with a Lease from the future: got %s, want the zero time", s.Done().Renewed)
	}
}
