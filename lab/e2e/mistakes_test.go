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
	site.installTools()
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

func (s *staticPods) installTools() {
	builder, err := build.New(tell.New(io.Discard))
	s.must(err)
	s.onControlPlanes("mkdir -p " + snapshotDir + " " + hiddenDir)
	for _, name := range []string{"etcdctl", "etcdutl"} {
		path, err := builder.EtcdProgram(s.ctx, s.lab.Etcd, name)
		s.must(err)
		program, err := os.ReadFile(path)
		s.must(err)
		for _, m := range s.lab.ControlPlanes() {
			s.must(os.WriteFile(filepath.Join(state.Site().Root(m), hiddenDir, name), program, 0o700))
		}
	}
}

func (s *staticPods) Shell(member int, script string) (string, error) {
	s.awaitStarts()
	planes := s.lab.ControlPlanes()
	peerURL := func(m machine.Machine) string { return "https://" + m.Addr + ":2380" }
	var initial []string
	for _, m := range planes {
		initial = append(initial, m.Name+"="+peerURL(m))
	}
	const pki = "/etc/kubernetes/pki/etcd/"
	m := planes[member]
	env := []string{"PATH=" + hiddenDir + ":$PATH", "DATA=/var/lib/etcd", "NAME=" + m.Name, "PEER_URL=" + peerURL(m), "CLUSTER=" + strings.Join(initial, ","),
		"BACKUP=" + snapshotDir, "HIDDEN=" + hiddenDir, "SEARCH_BYTES=16M",
		"ETCDCTL_ENDPOINTS=https://127.0.0.1:2379", "ETCDCTL_DIAL_TIMEOUT=5s", "ETCDCTL_COMMAND_TIMEOUT=10s",
		"ETCDCTL_CACERT=" + pki + "ca.crt", "ETCDCTL_CERT=" + pki + "healthcheck-client.crt", "ETCDCTL_KEY=" + pki + "healthcheck-client.key"}
	return s.on(m.Name, "export "+strings.Join(env, " ")+"\n"+script)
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

func (*staticPods) RunsKubernetes() bool { return true }

func (s *staticPods) Salvor(args ...string) (stdout, stderr string, code int) {
	s.awaitStarts()
	stdout, stderr, err := s.try("salvor", args...)
	if err != nil {
		code = exitCode(err)
	}
	return stdout, stderr, code
}
