package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/state"
)

// killK3s kills a server without a clean shutdown, and keeps systemd from restarting it. Pods keep running.
const killK3s = "systemctl kill --kill-whom=main -s KILL k3s || :; systemctl stop k3s"

// newK3sBench is newBench for the k3s layout. It also creates a Secret, which k3s encrypts.
func newK3sBench(t *testing.T) *bench {
	t.Helper()
	labtest.Only(t, state.K3s)
	b := newBench(t)
	b.createK3sSecret()
	return b
}

func (b *bench) createK3sSecret() {
	b.kubectl("create secret generic encrypted --from-literal=password=swordfish")
}

// checkK3s checks that all servers serve, and that the Secret of newK3sBench can be decrypted.
func (b *bench) checkK3s() {
	b.Helper()
	b.until("all members to serve", b.membersServe)
	b.checkUnfenced()
	var secret struct{ Data map[string][]byte }
	b.until("the Secret", func() error {
		return b.api(http.MethodGet, "/api/v1/namespaces/default/secrets/encrypted", nil, &secret)
	})
	if got := string(secret.Data["password"]); got != "swordfish" {
		b.Errorf("the Secret's password is %q, want swordfish", got)
	}
}

// k3sClient returns the local paths of a server's etcd client certificate.
func k3sClient(m machine.Machine) cluster.TLS {
	dir := state.Site().Root(m) + k3s.ServerDir + "/tls/etcd/"
	return cluster.TLS{CA: dir + "server-ca.crt", Cert: dir + "client.crt", Key: dir + "client.key"}
}

// membersServe returns an error unless every server has a ready API server and is a voting member of
// the same etcd cluster, which has no other members.
func (b *bench) membersServe() error {
	if err := backendsAre("UP"); err != nil {
		return err
	}
	servers := b.lab.ControlPlanes()
	ctx, cancel := context.WithTimeout(b.ctx, requestTimeout)
	defer cancel()
	return inParallel(servers, func(m machine.Machine) error {
		files := k3sClient(m)
		tls, err := transport.TLSInfo{TrustedCAFile: files.CA, CertFile: files.Cert, KeyFile: files.Key}.ClientConfig()
		if err != nil {
			return err
		}
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{"https://" + m.Addr + ":2379"}, TLS: tls, Logger: zap.NewNop()})
		if err != nil {
			return err
		}
		defer c.Close()
		list, err := c.MemberList(ctx) // linearizable, and refused by a learner
		if err == nil && len(list.Members) != len(servers) {
			return fmt.Errorf("%s has the members %v", m.Name, list.Members)
		}
		return err
	})
}

// k3sPIDs returns the process IDs of running servers.
func (b *bench) k3sPIDs(hosts ...string) (pids string) {
	b.Helper()
	for _, host := range hosts {
		pid, err := b.on(host, "systemctl is-active --quiet k3s && systemctl show -P MainPID k3s")
		b.must(err)
		pids += " " + pid
	}
	return strings.TrimSpace(pids)
}

// saveK3sJournals writes the logs of k3s and Salvor's agent to the operator's directory.
func (b *bench) saveK3sJournals() {
	for _, m := range b.lab.Machines {
		log, _ := b.on(m.Name, "journalctl -o short-precise -u salvor-agent -u "+k3s.Unit(m)) // the machine may be off
		_ = os.WriteFile(filepath.Join(b.dir, m.Name+".journal"), []byte(log), 0o600)
	}
}
