// Package demo runs the etcd cluster that `salvor demo` and the tests break. It provides members that
// run as child processes, objects stored as kube-apiserver stores them, a writer whose ledger records
// every acknowledged write, a watcher, and the failure scenarios. It does not depend on Salvor's
// diagnosis or recovery code.
package demo

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/demo/loopback"
)

// Token is the --initial-cluster-token of every demo cluster.
const Token = "salvor-demo"

// Names returns the names of the members. Each runs on a host of the same name.
func Names() []string { return []string{"m1", "m2", "m3"} }

// Cluster is three etcd members on the loopback interface, with their files in one directory:
//
//	pki/                 CA and client certificate
//	hosts/NAME/          etcd.json, etcd/ (the data dir), pki/, state/, member.log
//	snapshots/           snapshot files
//	witness.json ledger.jsonl guard
//
// A Cluster does not track its processes, because Salvor may have restarted a member.
type Cluster struct {
	dir       string
	command   []string
	members   []memberPorts
	authority *pki.Authority
	guard     *guard
	// ports is nil if a Template owns the reservation.
	ports *loopback.Reservation
}

type memberPorts struct {
	name         string
	client, peer int
}

func (m memberPorts) clientURL() string { return "https://127.0.0.1:" + strconv.Itoa(m.client) }
func (m memberPorts) peerURL() string   { return "https://127.0.0.1:" + strconv.Itoa(m.peer) }

// NewCluster creates a cluster's files in dir, which must be empty or missing, reserves ports and
// takes the guard lock. It starts nothing. command is the command line that calls RunMember in a
// new process, without RunMember's arguments, such as {"/path/to/salvor", "demo-member"}. The
// caller must call Close.
func NewCluster(dir string, command []string) (*Cluster, error) {
	members, ports, err := reservePorts()
	if err != nil {
		return nil, err
	}
	c, err := createCluster(dir, command, members)
	if err != nil {
		ports.Release()
		return nil, err
	}
	c.ports = ports
	return c, nil
}

// reservePorts reserves the members' ports, so that they stay free while the members are down.
func reservePorts() ([]memberPorts, *loopback.Reservation, error) {
	r, err := loopback.Reserve(2 * len(Names()))
	if err != nil {
		return nil, nil, err
	}
	var members []memberPorts
	for i, name := range Names() {
		members = append(members, memberPorts{name: name, client: r.Ports[2*i], peer: r.Ports[2*i+1]})
	}
	return members, r, nil
}

func createCluster(dir string, command []string, members []memberPorts) (*Cluster, error) {
	if len(command) == 0 {
		return nil, i18n.Errorf("create demo cluster: no command to run a member with")
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, i18n.Errorf("create demo cluster: %w", err)
	}
	if old, err := os.ReadDir(dir); err == nil && len(old) > 0 {
		return nil, i18n.Errorf("create demo cluster: %s is not empty; choose another directory", dir)
	}
	c := &Cluster{dir: dir, command: command, members: members}
	if err := c.prepare(); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// prepare creates the directories, certificates and etcd configurations, and takes the guard lock.
func (c *Cluster) prepare() error {
	dirs := []string{c.path("pki"), c.SnapshotDir()}
	for _, m := range c.members {
		dirs = append(dirs, c.path("hosts", m.name, "pki"), c.path("hosts", m.name, "state"))
	}
	for _, f := range dirs {
		if err := os.MkdirAll(f, 0o700); err != nil {
			return i18n.Errorf("create demo cluster: %w", err)
		}
	}
	var err error
	if c.guard, err = holdGuard(c.path("guard")); err != nil {
		return err
	}
	if err := c.issueAll(time.Now()); err != nil {
		return err
	}
	for _, m := range c.members {
		if err := c.Tune(m.name, Tuning{}); err != nil {
			return err
		}
	}
	return nil
}

// Close releases the guard lock, which makes any running members exit within seconds. It does not
// delete any files.
func (c *Cluster) Close() error {
	if c.ports != nil {
		c.ports.Release()
	}
	if c.guard == nil {
		return nil
	}
	err := c.guard.release()
	c.guard = nil
	return err
}

// Dir returns the cluster's directory.
func (c *Cluster) Dir() string { return c.dir }

// DataDir returns a member's data dir.
func (c *Cluster) DataDir(name string) string { return c.path("hosts", name, "etcd") }

// SnapshotDir returns the snapshot directory listed in Config.
func (c *Cluster) SnapshotDir() string { return c.path("snapshots") }

// WitnessPath returns the witness file listed in Config, which a Writer updates.
func (c *Cluster) WitnessPath() string { return c.path("witness.json") }

// LedgerPath returns the file in which a Writer keeps its ledger.
func (c *Cluster) LedgerPath() string { return c.path("ledger.jsonl") }

// LogPath returns the file that a member's output is appended to.
func (c *Cluster) LogPath(name string) string { return c.path("hosts", name, "member.log") }

func (c *Cluster) path(parts ...string) string {
	return filepath.Join(append([]string{c.dir}, parts...)...)
}
func (c *Cluster) configPath(name string) string    { return c.path("hosts", name, "etcd.json") }
func (c *Cluster) caPath() string                   { return c.path("pki", "ca.crt") }
func (c *Cluster) certPath(name, use string) string { return c.path("hosts", name, "pki", use+".crt") }
func (c *Cluster) keyPath(name, use string) string  { return c.path("hosts", name, "pki", use+".key") }

func (c *Cluster) member(name string) (memberPorts, bool) {
	for _, m := range c.members {
		if m.name == name {
			return m, true
		}
	}
	return memberPorts{}, false
}

func (c *Cluster) initialCluster() string { return cluster.InitialCluster(c.Config().Members) }

// Config returns the cluster's salvor.yaml.
func (c *Cluster) Config() cluster.Config {
	cfg := cluster.Config{
		Cluster:   "demo",
		Client:    cluster.TLS{CA: c.caPath(), Cert: c.path("pki", "client.crt"), Key: c.path("pki", "client.key")},
		Snapshots: []cluster.SnapshotPlace{{Host: c.members[0].name, Path: c.SnapshotDir()}},
		Witnesses: []cluster.WitnessPlace{{Host: c.members[min(1, len(c.members)-1)].name, Path: c.WitnessPath()}},
	}
	for _, m := range c.members {
		cfg.Hosts = append(cfg.Hosts, cluster.Host{Name: m.name, Via: cluster.ViaChild, StateDir: c.path("hosts", m.name, "state")})
		cfg.Members = append(cfg.Members, cluster.Member{
			Name: m.name, Host: m.name, DataDir: c.DataDir(m.name),
			ClientURLs: []string{m.clientURL()}, PeerURLs: []string{m.peerURL()},
			Run: cluster.Supervisor{Process: &cluster.Process{Command: c.memberCommand(m.name), Log: c.LogPath(m.name)}},
			Certificates: cluster.MemberCertificates{
				Server: c.certPath(m.name, "server"), Peer: c.certPath(m.name, "peer"), CA: c.caPath(), PeerCA: c.caPath(),
			},
		})
	}
	return cfg
}

func (c *Cluster) memberCommand(name string) []string {
	return slices.Concat(c.command, []string{"--config-file", c.configPath(name), "--guard", c.path("guard")})
}

// checkPortsFree returns an error if another process is listening on one of the cluster's ports.
func (c *Cluster) checkPortsFree() error {
	for _, m := range c.members {
		for _, p := range []int{m.client, m.peer} {
			l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(p)))
			if err != nil {
				return i18n.Errorf("check the ports of %s: %w", m.name, err)
			}
			_ = l.Close()
		}
	}
	return nil
}
