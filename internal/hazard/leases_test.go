package hazard

import (
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestTheTimeOfDataIsThatOfItsControlPlane(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 0, 0, 0, time.UTC)
	s := New(Inputs{Now: now})
	for name, ago := range map[string]time.Duration{
		"kube-system/kube-scheduler": 2 * time.Hour, "kube-system/apiserver-a": time.Hour,
		"kube-system/wrong-clock": -time.Hour, "kube-node-lease/worker": time.Minute,
	} {
		renewed := metav1.NewMicroTime(now.Add(-ago))
		s.Add("/registry/leases/"+name, stored(t, "coordination.k8s.io/v1", "Lease", &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{RenewTime: &renewed}}))
	}
	if got := s.Done().Renewed; !got.Equal(now.Add(-time.Hour)) {
		t.Errorf("got %s, want an hour before %s", got, now)
	}
}
