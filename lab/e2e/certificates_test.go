package e2e

import (
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"
)

// pods gives the pods of the deployment that run, with how often they were started anew.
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

// TestCertificatesExpired: every certificate of every machine has ended, but for the CAs.
// One command makes all nodes Ready again; the pods from before have run through, and
// kubeadm agrees.
func TestCertificatesExpired(t *testing.T) {
	b := newBench(t)
	before, err := b.pods()
	if err != nil || len(before) == 0 {
		t.Fatalf("the pods before: %v %v", before, err)
	}
	var machines []string
	for _, m := range b.lab.Machines {
		machines = append(machines, m.Name)
	}
	b.breaks("expire-certs", append(machines, "of=all")...)
	b.ledger.close()
	b.init()
	b.sees("certs-expired")
	begin := time.Now()
	out, said, err := b.try("salvor", "certs", "renew", "--yes")
	command := time.Since(begin)
	if err != nil {
		t.Fatalf("certs renew: %v\n%s%s", err, last(out, 40), last(said, 60))
	}
	b.nodesReady()
	b.figure("all nodes Ready after %.1f s, the command took %.1f s", time.Since(begin).Seconds(), command.Seconds())
	if after, err := b.pods(); err != nil || !maps.Equal(before, after) {
		t.Errorf("pods before %v, after %v: %v", before, after, err)
	}
	for _, m := range b.planes() {
		seen, err := b.on(m, "kubeadm certs check-expiration 2>/dev/null")
		if err != nil || strings.Contains(seen, "<invalid>") || !strings.Contains(seen, "apiserver") {
			t.Errorf("%s: kubeadm sees %v:\n%s", m, err, seen)
		}
	}
	b.whole()
	b.renewalTakenBack()
}

// renewalTakenBack: the old certificates return, ended as they were, and with them the
// wreck; a second renewal mends it again.
func (b *bench) renewalTakenBack() {
	b.Helper()
	b.run("salvor", "rollback", b.caseDir(), "--yes")
	b.sees("certs-expired")
	b.run("salvor", "certs", "renew", "--yes")
	b.nodesReady()
}
