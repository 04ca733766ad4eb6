package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/config"
)

const (
	heartbeat = 50 * time.Millisecond
	election  = time.Second // etcd's default; shorter timeouts cause elections on a busy host
)

// node is one member of a lab: its etcd settings and its host's state directory. Tests change the
// fields before they call lab.write.
type node struct {
	name         string
	client, peer int
	dataDir      string
	walDir       string
	stateDir     string
	// cert and key are the member's server and peer certificate.
	cert, key        string
	log              string
	file             string // etcd's configuration file
	listensElsewhere bool   // listens on other ports than it advertises
	listen           [2]int // client and peer ports, if listensElsewhere is set
	unconfigured     bool   // omitted from salvor.yaml
	initialCluster   string // overrides the lab's initial cluster
	// corruptCheck compares the member's data with its peers' at the start, as kubeadm configures it.
	corruptCheck bool
}

func (n *node) clientURL() string { return local(n.client) }
func (n *node) peerURL() string   { return local(n.peer) }

func local(port int) string { return "https://127.0.0.1:" + strconv.Itoa(port) }

// lab is one cluster in its own directory.
type lab struct {
	t     *testing.T
	dir   string
	pki   string
	nodes []*node
	guard *os.File
	// change modifies salvor.yaml before it is written.
	change func(*cluster.Config)
	// password is the path of the root user's password file, if authentication is enabled.
	password string
	// etcdDefaults makes etcd use fsync and its default heartbeat and election timing.
	etcdDefaults bool
	// noPurge turns off the purge that makes etcd exit within 30 seconds of losing its data dir.
	noPurge bool
}

// newLab prepares a cluster of n members. Nothing is started, and there is no data yet.
func newLab(t *testing.T, dir string, n int, ports []int) *lab {
	t.Helper()
	l := &lab{t: t, dir: dir, pki: filepath.Join(dir, "pki")}
	for i := range n {
		name := fmt.Sprintf("m%d", i+1)
		home := filepath.Join(dir, name)
		l.nodes = append(l.nodes, &node{
			name: name, client: ports[2*i], peer: ports[2*i+1], dataDir: filepath.Join(home, "etcd"), stateDir: filepath.Join(home, "state"),
			cert: filepath.Join(l.pki, "member.crt"), key: filepath.Join(l.pki, "member.key"),
			log: filepath.Join(home, "etcd.log"), file: filepath.Join(home, "etcd.json"),
		})
		must(t, os.MkdirAll(home, 0o700))
	}
	must(t, os.MkdirAll(l.snapshots(), 0o700))
	guard, err := os.Create(filepath.Join(dir, "guard"))
	must(t, err)
	must(t, syscall.Flock(int(guard.Fd()), syscall.LOCK_EX))
	l.guard = guard
	t.Cleanup(func() {
		l.kill(l.names()...)
		_ = guard.Close()
	})
	return l
}

func (l *lab) snapshots() string  { return filepath.Join(l.dir, "snapshots") }
func (l *lab) cases() string      { return filepath.Join(l.dir, "cases") }
func (l *lab) salvorYAML() string { return filepath.Join(l.dir, "salvor.yaml") }

func (l *lab) names() []string {
	var out []string
	for _, n := range l.nodes {
		out = append(out, n.name)
	}
	return out
}

func (l *lab) node(name string) *node {
	l.t.Helper()
	for _, n := range l.nodes {
		if n.name == name {
			return n
		}
	}
	l.t.Fatalf("no node %s", name)
	return nil
}

func (l *lab) issueCertificates() {
	l.t.Helper()
	now := time.Now()
	ca, err := pki.NewAuthority("lab", now)
	must(l.t, err)
	must(l.t, os.MkdirAll(l.pki, 0o700))
	must(l.t, os.WriteFile(l.caFile(), ca.Certificate(), 0o600))
	for name, use := range map[string]pki.Use{"member": pki.Peer, "client": pki.Client} {
		pair, err := ca.Issue(pki.Request{Use: use, CommonName: name, Hosts: []string{"127.0.0.1", "localhost"},
			NotBefore: now.Add(-time.Hour), NotAfter: now.AddDate(1, 0, 0)})
		must(l.t, err)
		must(l.t, pair.Write(filepath.Join(l.pki, name+".crt"), filepath.Join(l.pki, name+".key")))
	}
}

func (l *lab) caFile() string { return filepath.Join(l.pki, "ca.crt") }

func (l *lab) client() cluster.TLS {
	files := cluster.TLS{CA: l.caFile(), Cert: filepath.Join(l.pki, "client.crt"), Key: filepath.Join(l.pki, "client.key")}
	if l.password != "" {
		files.User, files.PasswordFile = "root", l.password
	}
	return files
}

// config returns the lab's salvor.yaml.
func (l *lab) config() cluster.Config {
	cfg := cluster.Config{Cluster: "lab", Client: l.client(),
		Snapshots: []cluster.SnapshotPlace{{Host: "h-m1", Path: l.snapshots()}}}
	for _, n := range l.nodes {
		if n.unconfigured {
			continue
		}
		cfg.Hosts = append(cfg.Hosts, cluster.Host{Name: "h-" + n.name, Via: cluster.ViaChild, StateDir: n.stateDir})
		cfg.Members = append(cfg.Members, cluster.Member{
			Name: n.name, Host: "h-" + n.name, DataDir: n.dataDir, WALDir: n.walDir,
			ClientURLs: []string{n.clientURL()}, PeerURLs: []string{n.peerURL()},
			Run:          cluster.Supervisor{Process: &cluster.Process{Command: l.command(n), Log: n.log}},
			Certificates: cluster.MemberCertificates{Server: n.cert, Peer: n.cert, CA: l.caFile(), PeerCA: l.caFile()},
		})
	}
	if l.change != nil {
		l.change(&cfg)
	}
	return cfg
}

func (l *lab) command(n *node) []string {
	exe, err := os.Executable()
	must(l.t, err)
	return []string{exe, "demo-member", "--config-file", n.file, "--guard", filepath.Join(l.dir, "guard")}
}

// write stores the configuration files of the members and salvor.yaml.
func (l *lab) write() {
	l.t.Helper()
	for _, n := range l.nodes {
		l.writeEtcd(n)
	}
	_, err := config.Save(l.salvorYAML(), l.config(), config.SaveOptions{Force: true})
	must(l.t, err)
}

func (l *lab) writeEtcd(n *node) {
	l.t.Helper()
	security := map[string]any{"cert-file": n.cert, "key-file": n.key, "client-cert-auth": true, "trusted-ca-file": l.caFile()}
	listen := [2]string{n.clientURL(), n.peerURL()}
	if n.listensElsewhere {
		listen = [2]string{local(n.listen[0]), local(n.listen[1])}
	}
	initial := n.initialCluster
	if initial == "" {
		initial = cluster.InitialCluster(l.initialMembers())
	}
	doc := map[string]any{
		"name": n.name, "data-dir": n.dataDir, "wal-dir": n.walDir,
		"heartbeat-interval": heartbeat.Milliseconds(), "election-timeout": election.Milliseconds(),
		"listen-client-urls": listen[0], "listen-peer-urls": listen[1],
		"advertise-client-urls": n.clientURL(), "initial-advertise-peer-urls": n.peerURL(),
		"initial-cluster": initial, "initial-cluster-state": "new", "initial-cluster-token": "lab",
		"client-transport-security": security, "peer-transport-security": security,
		"log-level": "warn", "log-outputs": []string{"stderr"}, "enable-grpc-gateway": false,
		"unsafe-no-fsync": true, // these tests kill processes, not hosts
	}
	if n.corruptCheck {
		doc["feature-gates"] = "InitialCorruptCheck=true"
	}
	if l.noPurge {
		doc["max-wals"], doc["max-snapshots"] = 0, 0
	}
	if l.etcdDefaults {
		for _, own := range []string{"heartbeat-interval", "election-timeout", "unsafe-no-fsync"} {
			delete(doc, own)
		}
	}
	b, err := json.MarshalIndent(doc, "", "  ")
	must(l.t, err)
	must(l.t, os.WriteFile(n.file, b, 0o600))
}

// initialMembers returns the members with only the fields that --initial-cluster needs.
func (l *lab) initialMembers() []cluster.Member {
	var out []cluster.Member
	for _, n := range l.nodes {
		if !n.unconfigured {
			out = append(out, cluster.Member{Name: n.name, PeerURLs: []string{n.peerURL()}})
		}
	}
	return out
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func within(t *testing.T, d time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}
