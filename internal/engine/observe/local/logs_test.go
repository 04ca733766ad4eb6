package local

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// TestPodLogs reads the current and previous logs of a static pod, and ignores other namespaces.
func TestPodLogs(t *testing.T) {
	m := newFakeHost(t, newCA(t))
	dir := "/var/log/pods/kube-system_kube-apiserver-cp-1_0/kube-apiserver/"
	m.write(dir+"3.log", []byte("2026-01-02T04:00:03Z stderr F Error: unknown flag: --insecure-port\n"))
	m.write(dir+"2.log", []byte("2026-01-02T04:00:02Z stderr F error creating storage factory: context deadline exceeded\n"))
	m.write("/var/log/pods/default_x_0/kube-apiserver/0.log", []byte("unknown flag: --x\n"))
	logs := m.scanPodLogs()
	causes := map[cluster.Cause]bool{}
	for _, l := range logs {
		for _, s := range l.Signs.Value {
			causes[s.Cause] = true
		}
	}
	if len(logs) != 2 || !causes[cluster.CauseBadFlag] || !causes[cluster.CauseEtcdUnreachable] {
		t.Fatalf("read %+v", logs)
	}
	r, err := m.restartCounts()
	if err != nil || r["kube-apiserver"] != "3" {
		t.Errorf("restarts %v, %v", r, err)
	}
}
