package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/lab/state"
)

// k3sFailure is a common failure of k3s, and the finding that must report it.
type k3sFailure struct {
	name string
	// faults are arguments of `lab break`.
	faults []string
	// k3s must log symptom, a regular expression, on host.
	host, symptom string
	want          rules.Code
	// serving are the servers that accept writes during the failure, and that its repair must not restart.
	serving []string
}

func k3sFailures() []k3sFailure {
	type l = []string
	const up = "Started k3s"
	others := l{"cp-2", "cp-3"}
	return []k3sFailure{
		// The empty member has its old ID, and panics if the old leader contacts it.
		{"empty-cluster", l{"delete-db cp-1"}, "cp-1", up + "|no bootstrap data", rules.SingleMemberBoot, others},
		{"duplicate-name", l{"delete-db cp-2"}, "cp-2", "duplicate node name", rules.CannotRejoin, l{"cp-1", "cp-3"}},
		{"newer-files", l{"newer-files cp-3"}, "cp-3", "newer than datastore", rules.NewerFiles, l{"cp-1", "cp-2"}},
		{"wrong-token", l{"wrong-token cp-1"}, "cp-1", "level=fatal.*token", rules.TokenWrong, others},
		{"node-password", l{"reinstall worker-1"}, "worker-1", "Node password rejected", rules.NodePassword, l{"cp-1", "cp-2", "cp-3"}},
		{"sqlite", l{"start-on-sqlite cp-1"}, "cp-1", up, rules.ServerOnSQLite, others},
		// A removed server keeps running without etcd, unless it loses a lease.
		{"removed", l{"delete-node cp-1"}, "cp-1", "permanently removed from the cluster", rules.MemberRemoved, others},
		{"tombstone", l{"delete-node cp-1 restart=true"}, "cp-1", "tombstone file has been detected", rules.MemberRemoved, others},
		// etcd refuses to remove cp-3 until cp-2 is back.
		{"pending-removal", l{"stop-unit cp-2", "delete-node cp-3"}, "", "", rules.ServerNodeDeleted, l{"cp-1", "cp-3"}},
		{"reinstalled", l{"reinstall cp-1"}, "cp-1", up, rules.SingleMemberBoot, others},
		{"certs-expired", l{"expire-certs all of=all"}, "", "", rules.CertExpired, nil},
		{"serving-cert", l{"stuck-serving-cert cp-1"}, "", "", rules.CachedCertStale, nil},
		{"reset-flag", l{"stop-unit cp-2 cp-3", "leave-reset-flag cp-1"}, "cp-1", "remove the cluster-reset flag", rules.ResetUnfinished, nil},
		{"reset-one", l{"cluster-reset cp-3"}, "cp-3", up, rules.ResetUnfinished, nil},
		{"failed-restore", l{"stop-unit all", "wipe-data-dir cp-2 cp-3", "fail-restore cp-1"}, "cp-1", "Failed to start k3s", rules.DBTruncated, nil},
		// If serving-cert has run in this cluster, the Secret is static, and Salvor must add the new address.
		{"address", l{"change-node-ip cp-2"}, "cp-2", "not a member of the etcd cluster", rules.NotAMember, l{"cp-1", "cp-3"}},
	}
}

// TestK3sFailures causes each common failure of k3s in turn, in one cluster. The command that diagnose
// prints must repair it, and no acknowledged write may be lost.
func TestK3sFailures(t *testing.T) {
	labtest.Only(t, state.K3s)
	b := emptyBench(t)
	for _, f := range k3sFailures() {
		if !t.Run(f.name, func(sub *testing.T) {
			b.TB = sub
			sub.Cleanup(func() {
				if sub.Failed() {
					_, _, _ = b.try("salvor", "evidence")
					b.saveArtifacts()
				}
				b.TB = t
			})
			b.prepareK3s()
			b.repairK3s(f)
		}) {
			b = emptyBench(t)
		}
	}
	if b.lab != nil {
		b.scaleUp()
	}
}

// prepareK3s boots the lab or, after a repair, restores the servers' original settings. A first server
// that was set to join another could not fail in the same ways again.
func (b *bench) prepareK3s() {
	const settings = k3s.ConfigDir + "/config.yaml* /etc/systemd/system/k3s.service"
	if b.lab != nil {
		b.onControlPlanes("rm -r " + settings + " && tar -xPf /root/settings && systemctl daemon-reload")
		return
	}
	b.resetLab()
	b.workload()
	b.createK3sSecret()
	b.ledger = &ledger{b: b, acked: map[string]time.Duration{}, begin: time.Now()}
	b.onControlPlanes("tar -cPf /root/settings " + settings)
	b.init()
}

func (b *bench) repairK3s(f k3sFailure) {
	b.ledger.writeThrough(b.controlPlanes())
	begin, pids := time.Now(), b.k3sPIDs(f.serving...)
	for _, args := range f.faults {
		b.run("lab", strings.Fields("break "+args)...)
	}
	if f.symptom != "" {
		b.until("k3s to log "+f.symptom, func() error {
			_, err := b.on(f.host, fmt.Sprintf("journalctl --since @%d -u 'k3s*' -o cat | grep -qE %q", begin.Unix(), f.symptom))
			return err
		})
	}
	b.ledger.writeThrough(f.serving)
	d, code := b.awaitFinding(f)
	b.Logf("after %.0f s: %s", time.Since(begin).Seconds(), d)
	b.capture(fault{want: code, cause: d.Cause.Code})

	args := append(strings.Fields(strings.Replace(d.Next, "salvor case plan", "salvor recover", 1))[1:], "--yes", "--verbose=false")
	if len(f.serving) == 0 && !slices.Contains(args, "certs") { // without a quorum, it may be unproven that nothing is lost
		args = append(args, "--accept-loss", "unknown")
	}
	if len(d.Moves) > 0 {
		b.expect(exit.Unseen, strings.Join(args, " "), "salvor setup known-hosts accept")
		b.knowHosts(d.Moves)
	}
	b.expect(0, strings.Join(args, " "))
	if now := b.k3sPIDs(f.serving...); now != pids {
		b.Errorf("%v were restarted: PIDs %s, then %s", f.serving, pids, now)
	}
	b.followMoves(d.Moves)
	b.checkK3s()
	b.nodesReady()
	b.ledger.check()
	b.awaitScenario("healthy")
}

// awaitFinding waits for a diagnosis that has the failure's finding, and whose next command is a repair.
func (b *bench) awaitFinding(failure k3sFailure) (found diagnosisJSON, code rules.Code) {
	b.Helper()
	want := []rules.Code{failure.want}
	if failure.name == "empty-cluster" {
		want = append(want, rules.DataDirLost) // if it panics before its first write to the db
	}
	b.awaitDiagnosis(func(d diagnosisJSON) error {
		found = d
		if !regexp.MustCompile(`^salvor (recover|restore|case plan|cluster certs)\b`).MatchString(d.Next) {
			return fmt.Errorf("the next command is %q, want a repair", d.Next)
		}
		for _, f := range d.Findings {
			if slices.Contains(want, f.Code) && d.Cause != nil {
				code = f.Code
				return nil
			}
		}
		return fmt.Errorf("the finding %s is missing", failure.want)
	})
	return found, code
}

// followMoves makes the test reach the members at their new addresses.
func (b *bench) followMoves(moves cluster.Moves) {
	for i, m := range b.lab.Machines {
		b.lab.Machines[i].Addr = moves.Host(m.Addr)
	}
}

// writeThrough adds a few writes through each of the servers. It avoids the load balancer, which may
// lead to a server that has become another cluster.
func (l *ledger) writeThrough(servers []string) {
	for _, name := range servers {
		m, err := l.b.lab.Find(name)
		l.b.must(err)
		c, err := client.Open(state.Kubeconfig(), "https://"+m.Addr+":6443")
		l.b.must(err)
		defer c.Close()
		for range 3 {
			var created struct{ Metadata struct{ Name string } }
			l.b.until("a write through "+name, func() error {
				_, err := c.Do(l.b.ctx, http.MethodPost, configMaps, json.RawMessage(`{"metadata":{"generateName":"ledger-"}}`), &created)
				return err
			})
			l.ack(created.Metadata.Name, 0)
		}
	}
}
