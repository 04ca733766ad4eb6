package e2e

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/lab/tell"
	"github.com/salvor-project/salvor/test/mistakes"
)

// TestMistakes: one to three random operator mistakes under running kubelets. The commands
// that Salvor prints must bring back the best data that is left, and a working cluster.
//
//lab:seeds 2 20
func TestMistakes(t *testing.T) {
	labtest.Only(t, "kubeadm")
	b, seed := cleanLab(t), labtest.Seed(t)
	b.workload()
	site := &staticPods{bench: b, stopsKubelet: seed%2 == 1}
	b.installEtcdTools(b.lab.Etcd)
	b.init(snapshotDir)
	mistakes.Run(t, site, seed)
	b.nodesReady()
	b.scaleUp()
}

const (
	snapshotDir = "/var/backups/etcd"
	// hiddenDir holds what Salvor does not know of.
	hiddenDir    = "/opt/operator"
	etcdManifest = "/etc/kubernetes/manifests/etcd.yaml"
)

// staticPods is a mistakes.Site whose members the kubelet supervises.
type staticPods struct {
	*bench
	// stopsKubelet makes Stop stop the kubelet instead of moving the manifest.
	stopsKubelet bool
	mu           sync.Mutex
	// starting are the members that the kubelet has yet to start.
	starting []int
	// renamed are the members whose hostname has changed.
	renamed []int
}

func (b *bench) installEtcdTools(version string) {
	builder, err := build.New(tell.New(io.Discard))
	b.must(err)
	b.onControlPlanes("mkdir -p " + snapshotDir + " " + hiddenDir)
	for _, name := range []string{"etcdctl", "etcdutl"} {
		path, err := builder.EtcdProgram(b.ctx, version, name)
		b.must(err)
		program, err := os.ReadFile(path)
		b.must(err)
		for _, m := range b.lab.ControlPlanes() {
			b.must(os.WriteFile(filepath.Join(state.Site().Root(m), hiddenDir, name), program, 0o700))
		}
	}
}

// operatorShell implements mistakes.Site.Shell with etcd's client certificate on the machines.
func (b *bench) operatorShell(member int, client cluster.TLS, script string) (string, error) {
	planes := b.lab.ControlPlanes()
	peerURL := func(m machine.Machine) string { return "https://" + m.Addr + ":2380" }
	var initial []string
	for _, m := range planes {
		initial = append(initial, m.Name+"="+peerURL(m))
	}
	m := planes[member]
	env := []string{"PATH=" + hiddenDir + ":$PATH", "DATA=" + b.dataDir(), "NAME=" + m.Name, "PEER_URL=" + peerURL(m), "CLUSTER=" + strings.Join(initial, ","),
		"BACKUP=" + snapshotDir, "HIDDEN=" + hiddenDir, "SEARCH_BYTES=16M",
		"ETCDCTL_ENDPOINTS=https://127.0.0.1:2379", "ETCDCTL_DIAL_TIMEOUT=5s", "ETCDCTL_COMMAND_TIMEOUT=10s",
		"ETCDCTL_CACERT=" + client.CA, "ETCDCTL_CERT=" + client.Cert, "ETCDCTL_KEY=" + client.Key}
	return b.on(m.Name, "export "+strings.Join(env, " ")+"\n"+script)
}

func (s *staticPods) Shell(member int, script string) (string, error) {
	s.awaitStarts()
	const pki = "/etc/kubernetes/pki/etcd/"
	return s.operatorShell(member, cluster.TLS{CA: pki + "ca.crt", Cert: pki + "healthcheck-client.crt", Key: pki + "healthcheck-client.key"}, script)
}

func (s *staticPods) Stop(member int) {
	s.awaitStarts()
	host, stop := s.controlPlanes()[member], "mv "+etcdManifest+" "+hiddenDir
	if s.stopsKubelet {
		stop = "systemctl stop kubelet && { kill $(pidof etcd) || :; }"
	}
	s.shell(host, stop)
	exited := "! pidof etcd"
	if slices.Contains(s.renamed, member) {
		// The pods of the old node name keep running: a kubelet removes unknown pods only
		// after it has listed its own, which the API server forbids under the new name.
		exited = "! kill $(pidof etcd)"
	}
	s.until("etcd to exit on "+host, func() error {
		_, err := s.on(host, exited)
		return err
	})
}

func (s *staticPods) Start(member int) {
	start := "mv " + hiddenDir + "/etcd.yaml " + etcdManifest
	if s.stopsKubelet {
		start = "systemctl start kubelet"
	}
	s.expectStart(member, start)
}

func (s *staticPods) Kill(member int) { s.expectStart(member, "kill -KILL $(pidof etcd) || :") }

func (s *staticPods) Signal(member int, signal string) {
	s.shell(s.controlPlanes()[member], "kill -"+signal+" $(pidof etcd)")
}

// etcdLogs lists the log files of etcd's containers. Every start adds one.
const etcdLogs = `stat -c '%n %w' /var/log/pods/kube-system_etcd-*/etcd/*.log 2>/dev/null`

// expectStart runs a command after which the kubelet starts a member.
func (s *staticPods) expectStart(member int, command string) {
	s.shell(s.controlPlanes()[member], etcdLogs+" >"+hiddenDir+"/logs; "+command)
	s.starting = append(s.starting, member)
}

// awaitStarts waits for the kubelets to start their members. Like an operator, it does not
// wait out a long crash backoff.
func (s *staticPods) awaitStarts() {
	s.mu.Lock()
	defer s.mu.Unlock()
	var wg sync.WaitGroup
	for _, member := range s.starting {
		wg.Go(func() {
			const await = "for i in $(seq 45); do " + etcdLogs + " | grep -qvxFf " + hiddenDir + "/logs && exit; sleep 1; done; false"
			if _, err := s.on(s.controlPlanes()[member], await); err != nil {
				s.Logf("the kubelet has not started member %d yet", member)
			}
		})
	}
	wg.Wait()
	s.starting = nil
}

// Readdress changes the machines' addresses, and tells only the load balancer and salvor.yaml.
func (s *staticPods) Readdress(members []int) {
	var moves cluster.Moves
	for _, member := range members {
		from := s.lab.ControlPlanes()[member].Addr
		var host int
		_, err := fmt.Sscanf(from, "10.77.0.%d", &host)
		s.must(err)
		moves = append(moves, cluster.Move{From: from, To: fmt.Sprint("10.77.0.", host+50)})
	}
	s.changeAddresses(moves)
	config := filepath.Join(s.dir, "salvor.yaml")
	text, err := os.ReadFile(config)
	s.must(err)
	s.must(os.WriteFile(config, []byte(moves.Replace(string(text))), 0o600))
}

// Rename changes the machines' hostnames, from which kubelets take their node names.
func (s *staticPods) Rename(members []int) {
	s.renamed = append(s.renamed, members...)
	for _, member := range members {
		s.expectStart(member, "hostname $(hostname)x && systemctl restart kubelet")
	}
}

func (s *staticPods) Salvor(args ...string) (stdout, stderr string, code int) {
	s.awaitStarts()
	return s.salvorWithCode(args...)
}

func (b *bench) salvorWithCode(args ...string) (stdout, stderr string, code int) {
	stdout, stderr, err := b.try("salvor", args...)
	if err != nil {
		code = exitCode(err)
	}
	return stdout, stderr, code
}
