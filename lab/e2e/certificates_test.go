package e2e

import (
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"
)

// pods returns the restart counts of the Deployment's pods, by UID.
func (b *bench) pods() (map[string]int, error) {
	var list struct {
		Items []struct {
			Metadata struct{ UID string }
			Status   struct {
				ContainerStatuses []struct{ RestartCount int }
			}
		}
	}
	if err := b.api(http.MethodGet, "/api/v1/namespaces/default/pods?labelSelector=app%3Dweb", nil, &list); err != nil {
		return nil, err
	}
	out := map[string]int{}
	for _, p := range list.Items {
		for _, c := range p.Status.ContainerStatuses {
			out[p.Metadata.UID] += c.RestartCount
		}
	}
	return out, nil
}

// TestCertificatesExpired expires every certificate except the CAs on all machines. One command
// must make all nodes Ready again without restarting the workload's pods, and kubeadm must
// consider the new certificates valid.
func TestCertificatesExpired(t *testing.T) {
	b := newBench(t)
	before, err := b.pods()
	if err != nil || len(before) == 0 {
		t.Fatalf("list pods before the fault: got %v, %v", before, err)
	}
	var machines []string
	for _, m := range b.lab.Machines {
		machines = append(machines, m.Name)
	}
	b.inject("expire-certs", append(machines, "of=all")...)
	b.ledger.close()
	b.init()
	b.awaitScenario("certs-expired")
	begin := time.Now()
	out, said, err := b.try("salvor", "certs", "renew", "--yes")
	command := time.Since(begin)
	if err != nil {
		t.Fatalf("certs renew: %v\n%s%s", err, lastLines(out, 40), lastLines(said, 60))
	}
	b.nodesReady()
	b.logMeasurement("all nodes Ready after %.1f s, the command took %.1f s", time.Since(begin).Seconds(), command.Seconds())
	if after, err := b.pods(); err != nil || !maps.Equal(before, after) {
		t.Errorf("pods before %v, after %v: %v", before, after, err)
	}
	for _, m := range b.controlPlanes() {
		seen, err := b.on(m, "kubeadm certs check-expiration 2>/dev/null")
		if err != nil || strings.Contains(seen, "<invalid>") || !strings.Contains(seen, "apiserver") {
			t.Errorf("%s: kubeadm does not report valid certificates (error: %v):\n%s", m, err, seen)
		}
	}
	b.checkRecovered()
	b.checkRenewalRollback()
}

// checkRenewalRollback checks that a rollback restores the expired certificates, and that a
// second renewal repairs the cluster again.
func (b *bench) checkRenewalRollback() {
	b.Helper()
	b.run("salvor", "rollback", b.caseDir(), "--yes")
	b.awaitScenario("certs-expired")
	b.run("salvor", "certs", "renew", "--yes")
	b.nodesReady()
}
