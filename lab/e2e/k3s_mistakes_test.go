package e2e

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/test/mistakes"
)

// TestK3sMistakes is TestMistakes with k3s's own mistakes in addition to those that etcd allows.
//
//lab:seeds 2 20
func TestK3sMistakes(t *testing.T) {
	b := newK3sBench(t)
	b.ledger.close() // the trial keeps its own
	b.installEtcdTools(build.EtcdOld)
	b.init(snapshotDir)
	mistakes.Run(t, k3sServers{b}, labtest.Seed(t))
	b.nodesReady()
	b.checkK3s()
	b.scaleUp()
}

// k3sServers is a mistakes.Site whose members are embedded in k3s.
type k3sServers struct{ *bench }

// Shell first gives a server that was just started some time, as an operator would.
func (s k3sServers) Shell(member int, script string) (string, error) {
	const tls = k3s.ServerDir + "/tls/etcd/"
	const await = `rm "$HIDDEN/starting" 2>/dev/null && for i in $(seq 20); do sleep 1; systemctl is-active --quiet k3s && break; done` + "\n"
	return s.operatorShell(member, cluster.TLS{CA: tls + "server-ca.crt", Cert: tls + "client.crt", Key: tls + "client.key"}, await+script)
}

func (s k3sServers) expectStart(member int, command string) {
	s.shell(s.controlPlanes()[member], command+"\ntouch "+hiddenDir+"/starting")
}

func (s k3sServers) Stop(member int)  { s.shell(s.controlPlanes()[member], "systemctl stop k3s") }
func (s k3sServers) Start(member int) { s.expectStart(member, "systemctl start --no-block k3s") }
func (s k3sServers) Kill(member int)  { s.expectStart(member, signalK3s+"KILL") }

const signalK3s = "systemctl kill --kill-whom=main k3s --signal "

func (s k3sServers) Signal(member int, signal string) {
	s.shell(s.controlPlanes()[member], signalK3s+signal)
}

// Mistakes returns arguments of `lab break`.
func (k3sServers) Mistakes() []string {
	return []string{"delete-db", "reinstall", "start-on-sqlite", "delete-node", "newer-files", "wrong-token",
		"cluster-reset", "cluster-reset snapshot=" + snapshotDir + "/nightly.db", "leave-reset-flag", "fail-restore"}
}

func (s k3sServers) Make(mistake string, members []int) {
	for _, member := range members {
		if _, said, err := s.try("lab", strings.Fields("break "+mistake+" "+s.controlPlanes()[member])...); err != nil {
			s.Log(said) // an earlier mistake can make it fail
		}
		s.expectStart(member, "")
	}
}

func (s k3sServers) Salvor(args ...string) (stdout, stderr string, code int) {
	return s.salvorWithCode(args...)
}
