package discover

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/etcdflags"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/proc"
	"github.com/salvor-project/salvor/internal/host/unitfile"
)

// Options configure Host.
type Options struct {
	// Name is the cluster's name. The default is the name in a kubeconfig, or else the hostname.
	Name string
	// DataDirs are the data dirs of members that may have no process or unit. If several clusters are
	// found, they also select one.
	DataDirs []string
	// Snapshots are files and directories for Config.Snapshots.
	Snapshots []string
	// StateDir is the host's state directory. The default is /var/lib/salvor for root, and
	// ~/.local/state/salvor for other users.
	StateDir string
	// Survey is true if this is one of several hosts that are discovered together. A Kubernetes node
	// without a member is then not an error.
	Survey bool
	// OnlyNode ignores the host's etcd. A host without a node is then not an error either.
	OnlyNode bool `json:",omitempty"`
	// Root is prefixed to the paths of units, manifests and the files that they refer to. Proc is the
	// process table. The defaults are / and /proc.
	Root, Proc string
}

// Found is the result of discovery.
type Found struct {
	Config cluster.Config
	// Questions are the settings that the operator must supply, in English. Until they are answered, the
	// configuration may fail Validate.
	Questions []string
	// Warnings describe what was ignored or may be surprising, in English.
	Warnings []string
	// QuestionTexts and WarningTexts are Questions and Warnings as translatable messages. Ask and Warn
	// keep both forms in step.
	QuestionTexts, WarningTexts []i18n.Text
	// Members records how each member of Config was found, in the same order.
	Members []FoundMember
	// Layout is how the control plane was installed: "kubeadm", "kubespray", "kubespray with kubeadm's
	// etcd", "k3s", "systemd", "docker" or "processes". It is empty if the host has no member.
	Layout string
	// Strangers are the cluster's members on other hosts.
	Strangers []RemoteMember
	// Listed reports whether a db or a backup has a member list that can be relied on. Otherwise there
	// may be more members, and Leads are the hosts on which they may be.
	Listed bool
	Leads  []RemoteMember
	// APILeads are the API servers in the member's data.
	APILeads []RemoteMember `json:",omitempty"`
	// Addresses are the host's IP addresses. EtcdAddresses has each IP:PORT that its API server
	// connects to, and is set only with OnlyNode.
	Addresses, EtcdAddresses []string `json:",omitempty"`
	// VirtualIPs are the addresses that kube-vip or keepalived on this host manages.
	VirtualIPs []string `json:",omitempty"`
	// Sole is set if nothing leads to another host, and the data has no other control plane node.
	Sole bool `json:",omitempty"`
	// Joins is the host name or address through which a distribution's server or agent joins its cluster.
	Joins string
	// Unsupported and WithoutEtcd are as in distro.Installation. They are set only in a survey, where Merge
	// reports them.
	Unsupported, WithoutEtcd i18n.Text `json:",omitzero"`
}

// Ask adds questions for the operator.
func (f *Found) Ask(questions ...i18n.Text) {
	for _, q := range questions {
		f.Questions, f.QuestionTexts = append(f.Questions, q.String()), append(f.QuestionTexts, q)
	}
}

// Warn adds warnings.
func (f *Found) Warn(warnings ...i18n.Text) {
	for _, w := range warnings {
		f.Warnings, f.WarningTexts = append(f.Warnings, w.String()), append(f.WarningTexts, w)
	}
}

// ExplainQuestions returns Questions for printing.
func (f *Found) ExplainQuestions() []i18n.Text { return i18n.RecordedAll(f.Questions, f.QuestionTexts) }

// ExplainWarnings returns Warnings for printing.
func (f *Found) ExplainWarnings() []i18n.Text { return i18n.RecordedAll(f.Warnings, f.WarningTexts) }

// RemoteMember is a member on another host, known only from this host's files.
type RemoteMember struct {
	Name     string   `json:"name"`
	PeerURLs []string `json:"peerURLs"`
	// Host is the name of its host in /etc/hosts, if there is one.
	Host string `json:"host,omitempty"`
}

// FoundMember records how a member was found.
type FoundMember struct {
	Name string `json:"name"`
	// PID is the process ID. It is absent if the member is not running.
	PID int `json:"pid,omitempty"`
	// Source is where the member was found, such as "process", "unit etcd.service" or "data dir".
	Source string `json:"source"`
	// Data is the state of its data dir. It is empty if that could not be read.
	Data cluster.DirState `json:"data"`
}

// ErrNoMembers is returned by Host if it finds no member.
var ErrNoMembers = i18n.Errorf("no etcd member was found on this host")

// member is a discovered member, before it is added to the configuration.
type member struct {
	name                 string
	settings             etcdflags.Settings
	workDir              string // the base for relative paths
	root                 string // prefixed to its paths if it was found in the files under Options.Root
	dataDir, walDir      string
	clientURLs, peerURLs []string
	run                  cluster.Supervisor
	process              proc.Process // zero if it is not running
	source               string       // where it was found, for messages
	onlyDataDir          bool         // nothing is known of its flags
	disk                 cluster.DataDir
}

// path returns the value of a file flag as an absolute path.
func (m *member) path(flag string) string { return m.settings.Path(flag, m.workDir) }

// isNamed reports whether name, from a member list, is that of m.
func (m *member) isNamed(name string) bool {
	return cluster.Member{Name: m.name, Run: m.run}.IsNamed(name)
}

// isRunningOrHasData reports whether the member is running or has data, rather than only being configured.
func (m *member) isRunningOrHasData() bool {
	return m.process.PID != 0 || m.disk.State == cluster.DirData
}

type discovery struct {
	options       Options
	host          string
	members       []*member
	installed     map[distro.Distribution]distro.Installation
	processes     []proc.Process
	units         []unitfile.Unit
	containerized []proc.Process      // etcd in containers
	kube          distro.Installation // the one with the node
	unsupported   i18n.Text
	remoteMembers []RemoteMember
	questions     []i18n.Text
	warnings      []i18n.Text
}

func (d *discovery) ask(format string, args ...any) {
	d.questions = append(d.questions, i18n.Textf(format, args...))
}

func (d *discovery) warn(format string, args ...any) {
	d.warnings = append(d.warnings, i18n.Textf(format, args...))
}

// Host finds the etcd members on this host, from running processes, systemd units, static pod
// manifests and the given data dirs. It works whether or not anything is running, changes nothing,
// and connects only to a member of this host. It fails if the host has no member (ErrNoMembers),
// has an unsupported layout, or has members of several clusters.
func Host(ctx context.Context, o Options) (Found, error) {
	d := &discovery{options: o}
	if err := d.findMembers(ctx); err != nil {
		return Found{}, i18n.Errorf("discover: %w", err)
	}
	if !o.OnlyNode {
		d.findRemoteMembers()
	}
	found := d.result(ctx)
	if err := checkSurveyed([]Surveyed{{Found: found}}); err != nil && !o.Survey {
		return Found{}, err
	}
	return found, nil
}

// findMembers fills d.members with the members of one cluster.
func (d *discovery) findMembers(ctx context.Context) error {
	if err := d.applyDefaults(); err != nil {
		return err
	}
	if err := d.collect(); err != nil {
		return err
	}
	if d.options.OnlyNode {
		d.members, d.questions = nil, nil
		return nil
	}
	d.addContainers(ctx)
	if err := d.addGivenDataDirs(ctx); err != nil {
		return err
	}
	if err := d.inspectDataDirs(ctx); err != nil {
		return err
	}
	if d.unsupported = d.unsupportedInstallation(); !d.unsupported.IsZero() {
		return nil
	}
	if err := d.checkSupported(); err != nil {
		return err
	}
	return d.chooseCluster()
}

func (d *discovery) applyDefaults() error {
	host, err := os.Hostname()
	if err != nil {
		return i18n.Errorf("read the hostname: %w", err)
	}
	d.host = host
	if d.options.StateDir == "" && os.Geteuid() != 0 {
		home, err := os.UserHomeDir()
		if err != nil {
			return i18n.Errorf("find Salvor's state directory: %w; specify it with --state-dir", err)
		}
		d.options.StateDir = filepath.Join(home, ".local", "state", "salvor")
	}
	d.options.DataDirs, d.options.Snapshots = slices.Clone(d.options.DataDirs), slices.Clone(d.options.Snapshots)
	for _, list := range [][]string{d.options.DataDirs, d.options.Snapshots} {
		for i, p := range list {
			if list[i], err = filepath.Abs(p); err != nil {
				return err
			}
		}
	}
	return nil
}

// inspectDataDirs reads the data dirs that have not been read yet.
func (d *discovery) inspectDataDirs(ctx context.Context) error {
	for _, m := range d.members {
		if m.disk.Path != "" || m.dataDir == "" {
			continue
		}
		wal := m.walDir
		if wal != "" {
			wal = filepath.Join(m.root, wal)
		}
		disk, err := datadir.QuickInspect(ctx, filepath.Join(m.root, m.dataDir), wal)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			d.warn("%s: cannot inspect its data dir: %s", m.name, err)
		}
		m.disk = disk
	}
	return nil
}

func (d *discovery) result(ctx context.Context) Found {
	slices.SortStableFunc(d.members, func(a, b *member) int { return strings.Compare(a.name, b.name) })
	host := cluster.Host{Name: d.host, Via: cluster.ViaLocal, StateDir: cmp.Or(d.options.StateDir, cluster.DefaultStateDir)}
	cfg := cluster.Config{Cluster: cmp.Or(d.options.Name, d.kube.ClusterName, d.host), Hosts: []cluster.Host{host}}
	f := Found{Layout: d.layout(), Strangers: d.remoteMembers, Joins: peerHost([]string{d.kube.Peers.Joins}),
		Unsupported: d.unsupported, WithoutEtcd: d.kube.WithoutEtcd}
	if f.Listed = slices.ContainsFunc(d.members, (*member).listsOthers); !f.Listed {
		f.Leads = d.leads(ctx)
	}
	if d.isNode() {
		cfg.Kubernetes = cluster.ControlPlane{LoadBalancer: d.kube.LoadBalancer, Nodes: []cluster.Node{d.kube.Node}}
	}
	for _, m := range d.members {
		d.finish(m, host.StateDir)
		cfg.Members = append(cfg.Members, cluster.Member{
			Name: m.name, Host: d.host, DataDir: m.dataDir, WALDir: m.walDir, ClientURLs: m.clientURLs, PeerURLs: m.peerURLs, Run: m.run,
			Certificates: cluster.MemberCertificates{
				Server: m.path("cert-file"), Peer: m.path("peer-cert-file"), CA: m.path("trusted-ca-file"), PeerCA: m.path("peer-trusted-ca-file"),
			},
		})
		f.Members = append(f.Members, FoundMember{Name: m.name, PID: m.process.PID, Source: m.source, Data: m.disk.State})
	}
	search := tlsSearch{host: d.host, now: time.Now()}
	if cfg.Client = d.kube.Client; cfg.Client == (cluster.TLS{}) {
		cfg.Client = search.find(d.members)
	}
	if len(d.members) == 0 {
		cfg.Client = cmp.Or(cfg.Client, d.kube.APIServerClient)
	}
	d.questions, d.warnings = append(d.questions, search.questions...), append(d.warnings, search.warnings...)
	for _, s := range d.options.Snapshots {
		if _, err := os.Stat(s); err != nil && d.options.Survey {
			continue // it may be on another host
		} else if err != nil {
			d.warn("snapshots: %s", err)
		}
		cfg.Snapshots = append(cfg.Snapshots, cluster.SnapshotPlace{Host: d.host, Path: s})
	}
	for _, dir := range d.kube.Snapshots {
		cfg.Snapshots = withSnapshots(cfg.Snapshots, d.host, dir)
	}
	f.Config, f.APILeads = cfg, d.apiLeads(ctx, cfg)
	if d.options.OnlyNode {
		f.EtcdAddresses = resolveAll(ctx, d.etcdServers())
	}
	f.Addresses, _ = localAddresses() // without them, a host is known by its URLs
	for _, v := range node.VirtualIPs(d.options.Root, d.processes) {
		f.VirtualIPs = append(f.VirtualIPs, v.Address)
	}
	if f.mayLackMembers() && len(f.Leads) == 0 {
		f.Sole = isSoleControlPlane(ctx, cfg, f.Members[0].PID != 0)
	}
	f.Ask(d.questions...)
	f.Warn(d.warnings...)
	return f
}

// withSnapshots returns places with a path on a host. It does not modify places.
func withSnapshots(places []cluster.SnapshotPlace, host, path string) []cluster.SnapshotPlace {
	if p := (cluster.SnapshotPlace{Host: host, Path: path}); !slices.Contains(places, p) {
		return append(slices.Clip(places), p)
	}
	return places
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// finish sets a default log file for a member, and points out risky flags.
func (d *discovery) finish(m *member, stateDir string) {
	if p := m.run.Process; p != nil && p.Log == "" {
		p.Log = filepath.Join(stateDir, "log", m.name+".log")
		d.warn("%s: its output is not written to a file; when Salvor starts it, the output will go to %s", m.name, p.Log)
	}
	if truthy(m.settings["auto-tls"]) && m.settings["cert-file"] == "" { // etcd prefers the file
		d.ask("%s uses --auto-tls, so its certificate cannot be verified. Which CA and client certificate should Salvor use?", m.name)
	}
	if truthy(m.settings["unsafe-no-fsync"]) {
		d.warn("%s runs with --unsafe-no-fsync: a power loss can destroy acknowledged writes", m.name)
	}
}
