package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// TestAllWiped: all data dirs are deleted and nothing is stopped, so an empty cluster starts.
// One recover restores the real cluster, and the report's RPO covers the lost writes.
func TestAllWiped(t *testing.T) {
	b := newBench(t)
	v := b.vault()
	b.append("  identity: " + v.key + "\n")
	uid, err := b.kubeSystemUID()
	b.must(err)
	beforeBackup := time.Now()
	v.backUp()
	b.ledger.close()
	for _, line := range []string{"rm -rf /var/lib/etcd/*", "kill -9 $(pidof etcd) || :"} {
		b.onControlPlanes(line)
	}
	b.until("an empty cluster", func() error {
		out, _, _ := b.try("salvor", "diagnose", "-o", "json")
		if !strings.Contains(out, `"`+string(rules.ClusterReplaced)+`"`) {
			return fmt.Errorf("diagnose does not find %s", rules.ClusterReplaced)
		}
		return nil
	})
	if d := b.diagnose(); d.Scenario != string(diagnose.AllLost) {
		t.Errorf("the scenario is %s, want %s: %s", d.Scenario, diagnose.AllLost, d.Summary.En)
	}

	b.recover()
	b.nodesReady()
	if now, err := b.kubeSystemUID(); err != nil || now != uid {
		t.Errorf("the kube-system UID is %s (%v), want %s", now, err, uid)
	}
	lost, err := b.ledger.lost()
	b.must(err)
	if len(lost) == 0 || slices.Contains(v.kept, lost[0]) {
		t.Fatalf("lost %v, want only the writes after the backup, which has %d", lost, len(v.kept))
	}
	least, most := b.ledger.span(lost), time.Since(beforeBackup)
	if rpo := b.reportedRPO(); rpo < least || rpo > most {
		t.Errorf("the report claims an RPO of at most %s, but the lost writes span %s and the backup is %s old", rpo, least, most)
	}
	b.scaleUp()
	b.awaitScenario("healthy")
}

func (b *bench) kubeSystemUID() (string, error) {
	var namespace struct{ Metadata struct{ UID string } }
	err := b.api(http.MethodGet, "/api/v1/namespaces/kube-system", nil, &namespace)
	return namespace.Metadata.UID, err
}

// reportedRPO returns the bound on lost writes in the newest case's report.
func (b *bench) reportedRPO() time.Duration {
	b.Helper()
	var report struct {
		Times struct{ RPOAtMostSeconds float64 }
	}
	b.must(json.Unmarshal([]byte(b.run("salvor", "report", b.newestCase(), "-o", "json")), &report))
	return time.Duration(report.Times.RPOAtMostSeconds * float64(time.Second))
}
