package e2e

import (
	"fmt"
	"strings"
	"syscall"
	"time"
)

// measureCanary times how soon the canary names a DNS that has no pods, and interrupts it.
func (s *speedRun) measureCanary() {
	const work, scale = "`cluster verify --canary` with DNS down", "-n kube-system scale deployment/coredns --replicas="
	s.useLab()
	s.awaitControlPlane()
	s.init()
	s.kubectl(scale + "0")
	s.awaitKubectl("-n kube-system get pods -l k8s-app=kube-dns", "No resources")
	var named []float64
	for range runs() {
		begin, r := time.Now(), s.start("cluster", "verify", "--canary", "--yes")
		for !strings.Contains(strings.ToLower(unwrap(r.output())), "waiting for dns") {
			if r.endsWithin(50 * time.Millisecond) {
				s.Fatalf("the canary has ended without naming DNS:\n%s", r.output())
			}
		}
		named = append(named, time.Since(begin).Seconds())
		s.must(syscall.Kill(r.pid, syscall.SIGINT))
		r.wait()
		if left := s.kubectl("-n kube-system get all,endpointslices,networkpolicies -l salvor-canary -o name"); left != "" {
			s.Errorf("the interrupted canary has left:\n%s", left)
		}
	}
	s.report.add(work, "the broken layer within 30 s", "", fmt.Sprintf("%.2f s", median(named)), median(named) <= 30)
	s.kubectl(scale + "2")
	s.kubectl("-n kube-system rollout status deployment/coredns --timeout=6m")
}
