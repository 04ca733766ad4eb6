package cluster

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Config is the content of salvor.yaml: the hosts and etcd members of one control plane, and where
// its backups are stored. Package config reads and writes the file.
type Config struct {
	// Cluster is the cluster's display name, which appears in reports.
	Cluster string `json:"cluster" yaml:"cluster"`
	// Identity distinguishes this cluster from one that has replaced it.
	Identity RecordedIdentity `json:"identity,omitzero" yaml:"identity,omitempty"`
	// Managed is set for a cluster of which only the API is reachable.
	Managed *Managed `json:"managed,omitempty" yaml:"managed,omitempty"`
	// Hosts lists the hosts and how to connect to each.
	Hosts []Host `json:"hosts" yaml:"hosts,omitempty"`
	// Members lists the etcd members that the cluster should have.
	Members []Member `json:"members" yaml:"members,omitempty"`
	// Client holds the credentials with which Salvor connects to a running member. The paths are on
	// the member's host.
	Client TLS `json:"client,omitzero" yaml:"client,omitempty"`
	// Kubernetes describes the cluster that uses this etcd. It is empty if there is none.
	Kubernetes ControlPlane `json:"kubernetes,omitzero" yaml:"kubernetes,omitempty"`
	// Snapshots lists directories and files that may contain etcd snapshots.
	Snapshots []SnapshotPlace `json:"snapshots,omitempty" yaml:"snapshots,omitempty"`
	// Witnesses lists files in which a process outside etcd records the highest revision it has
	// seen. They show how much was lost when etcd's data is gone.
	Witnesses []WitnessPlace `json:"witnesses,omitempty" yaml:"witnesses,omitempty"`
	// Objectives are the recovery time and recovery point objectives.
	Objectives Objectives `json:"objectives,omitzero" yaml:"objectives,omitempty"`
	// Vault configures where backups are stored, and Backup when and how they are taken.
	Vault  *Vault  `json:"vault,omitempty" yaml:"vault,omitempty"`
	Backup *Backup `json:"backup,omitempty" yaml:"backup,omitempty"`
	// Watch configures health checks between backups. Runbook holds details for the runbook.
	Watch   Watch   `json:"watch,omitzero" yaml:"watch,omitempty"`
	Runbook Runbook `json:"runbook,omitzero" yaml:"runbook,omitempty"`
	// Drill, Power and Heal configure the operations that run unattended.
	Drill Drill `json:"drill,omitzero" yaml:"drill,omitempty"`
	Power Power `json:"power,omitzero" yaml:"power,omitempty"`
	Heal  Heal  `json:"heal,omitzero" yaml:"heal,omitempty"`
	// Standby is set if this control plane is the standby of another.
	Standby  Standby  `json:"standby,omitzero" yaml:"standby,omitempty"`
	Balancer Balancer `json:"balancer,omitzero" yaml:"balancer,omitempty"`
	// Hooks are commands that fence, power on or replace hosts.
	Hooks Hooks `json:"hooks,omitzero" yaml:"hooks,omitempty"`
	// Applications are checked after a recovery.
	Applications []Application `json:"applications,omitempty" yaml:"applications,omitempty"`
	// Moves are the address changes given with --readdress. The other fields have the new addresses.
	Moves Moves `json:"moves,omitempty" yaml:"-"`
	// Inquiry is set by a running command.
	Inquiry Inquiry `json:"inquiry,omitzero" yaml:"-"`
}

// Host is a machine that Salvor connects to.
type Host struct {
	Name string `json:"name" yaml:"name"`
	// Via is the transport: "ssh" for a remote host, "local" for this process, or "child" for a
	// child process of the same binary on this host.
	Via Transport `json:"via" yaml:"via"`
	// Address is the [user@]host[:port] of the host's SSH server. It and the fields up to Sudo apply
	// only to "ssh". Their paths are on the coordinator's host, and may begin with "~/".
	Address string `json:"address,omitempty" yaml:"address,omitempty"`
	// Jump lists the jump hosts in order, in the same form as Address.
	Jump []string `json:"jump,omitempty" yaml:"jump,omitempty"`
	// Identities lists private key files. If it is empty, the SSH agent and ssh's default files are
	// used.
	Identities []string `json:"identities,omitempty" yaml:"identities,omitempty"`
	// KnownHosts is the known_hosts file. If it is empty, ssh's default files are used.
	KnownHosts string `json:"knownHosts,omitempty" yaml:"knownHosts,omitempty"`
	// Sudo runs everything on the host with sudo, for users other than root.
	Sudo bool `json:"sudo,omitempty" yaml:"sudo,omitempty"`
	// Agent is the HOST:PORT at which the host's agent serves the other agents. `salvor protect` sets it.
	Agent string `json:"agent,omitempty" yaml:"agent,omitempty"`
	// StateDir is the directory on the host for Salvor's lock, cases and images. It defaults to
	// /var/lib/salvor.
	StateDir string `json:"stateDir,omitempty" yaml:"stateDir,omitempty"`
	// Zone is the host's failure domain, such as a rack, server room or hypervisor.
	Zone string `json:"zone,omitempty" yaml:"zone,omitempty"`
	// Gone declares that the host and its disks are permanently lost. Its data is then treated as lost
	// rather than unknown. Salvor cannot verify this and relies on the operator, but ignores the
	// field if the host responds.
	Gone bool `json:"gone,omitempty" yaml:"gone,omitempty"`
	// Assumed is true if the host did not respond when the file was written, so its member, node and
	// file paths were inferred from another host. Once it responds, its own files are used instead.
	Assumed bool `json:"assumed,omitempty" yaml:"assumed,omitempty"`
	// Client overrides the cluster-wide client credentials on this host; see Config.ForHost.
	Client TLS `json:"client,omitzero" yaml:"client,omitempty"`
}

// DefaultStateDir is the default for Host.StateDir.
const DefaultStateDir = "/var/lib/salvor"

// AgentDir is the directory in which `salvor protect` installs an agent's salvor.yaml and keys.
const AgentDir = "/etc/salvor/agent"

// StatePath returns the host's state directory, with the default applied.
func (h Host) StatePath() string { return cmp.Or(h.StateDir, DefaultStateDir) }

// FetchedDir is the subdirectory of a host's state directory for backups fetched from the vault. It
// has one directory per case.
const FetchedDir = "fetched"

// FetchedPath returns the path of FetchedDir on the host.
func (h Host) FetchedPath() string { return filepath.Join(h.StatePath(), FetchedDir) }

// Transport is a way to connect to a host.
type Transport string

// The supported transports.
const (
	ViaLocal Transport = "local"
	ViaChild Transport = "child"
	ViaSSH   Transport = "ssh"
)

// Member is the configuration of one etcd member.
type Member struct {
	Name       string   `json:"name" yaml:"name"`
	Host       string   `json:"host" yaml:"host"`
	DataDir    string   `json:"dataDir" yaml:"dataDir"`
	WALDir     string   `json:"walDir,omitempty" yaml:"walDir,omitempty"`
	ClientURLs []string `json:"clientURLs" yaml:"clientURLs"`
	PeerURLs   []string `json:"peerURLs" yaml:"peerURLs"`
	// Run specifies what starts and stops the member.
	Run Supervisor `json:"run" yaml:"run"`
	// Certificates are the member's certificate files (never its keys).
	Certificates MemberCertificates `json:"certificates,omitzero" yaml:"certificates,omitempty"`
}

// WAL returns the member's WAL directory.
func (m Member) WAL() string { return cmp.Or(m.WALDir, filepath.Join(m.DataDir, "member", "wal")) }

// WALBelow returns WALDir relative to dir, if it is inside that directory.
func (m Member) WALBelow(dir string) (relative string, inside bool) {
	return strings.CutPrefix(filepath.Clean(m.WALDir), filepath.Clean(dir)+"/")
}

// DB returns the path of the member's db file.
func (m Member) DB() string { return filepath.Join(m.DataDir, "member", "snap", "db") }

// Supervisor is what starts and stops a member. Exactly one of Systemd, StaticPod and Process is set.
type Supervisor struct {
	Systemd string `json:"systemd,omitempty" yaml:"systemd,omitempty"`
	// StaticPod is the path of the static pod manifest. The member's host must be a Kubernetes node.
	StaticPod string   `json:"staticPod,omitempty" yaml:"staticPod,omitempty"`
	Process   *Process `json:"process,omitempty" yaml:"process,omitempty"`
	// Docker is the name of a container on the host's network that no unit starts.
	Docker string `json:"docker,omitempty" yaml:"docker,omitempty"`
	// Distribution is set, with Systemd, if that unit runs a server that has etcd built in.
	Distribution Distribution `json:"distribution,omitempty" yaml:"distribution,omitempty"`
}

// IsService reports whether systemd or Docker restarts the member, unless Salvor has disabled it there.
func (s Supervisor) IsService() bool { return s.Systemd != "" || s.Docker != "" }

// Process describes a member that runs as a plain process, which Salvor starts with this command.
type Process struct {
	Command []string `json:"command" yaml:"command,flow"`
	// Env is added to an otherwise empty environment, as NAME=VALUE.
	Env []string `json:"env,omitempty" yaml:"env,omitempty"`
	Dir string   `json:"dir,omitempty" yaml:"dir,omitempty"`
	// User is the name or UID of the user to run as. It defaults to the user that Salvor runs as on
	// that host. Only root can start the process as another user.
	User string `json:"user,omitempty" yaml:"user,omitempty"`
	// Log is the file to which standard output and error are appended.
	Log string `json:"log,omitempty" yaml:"log,omitempty"`
}

// TLS holds a client's credentials. If all fields are empty, the client connects without TLS or
// authentication.
type TLS struct {
	CA   string `json:"ca,omitempty" yaml:"ca,omitempty"`
	Cert string `json:"cert,omitempty" yaml:"cert,omitempty"`
	Key  string `json:"key,omitempty" yaml:"key,omitempty"`
	// User and PasswordFile are for etcd's own authentication. The file is read on the member's host,
	// and the password never leaves that host.
	User         string `json:"user,omitempty" yaml:"user,omitempty"`
	PasswordFile string `json:"passwordFile,omitempty" yaml:"passwordFile,omitempty"`
}

// Files returns t without the user and password file.
func (t TLS) Files() TLS { return TLS{CA: t.CA, Cert: t.Cert, Key: t.Key} }

// MemberCertificates lists the certificates that a member serves and the CAs that it trusts.
type MemberCertificates struct {
	Server string `json:"server,omitempty" yaml:"server,omitempty"`
	Peer   string `json:"peer,omitempty" yaml:"peer,omitempty"`
	CA     string `json:"ca,omitempty" yaml:"ca,omitempty"`
	PeerCA string `json:"peerCA,omitempty" yaml:"peerCA,omitempty"`
}

// SnapshotPlace is a snapshot file, or a directory that may contain snapshots.
type SnapshotPlace struct {
	Host string `json:"host" yaml:"host"`
	Path string `json:"path" yaml:"path"`
}

// WitnessPlace is a JSON file {"revision":N,"at":"RFC 3339"} on a host. It may also have "final":true.
type WitnessPlace struct {
	Host string `json:"host" yaml:"host"`
	Path string `json:"path" yaml:"path"`
}

// Objectives are the recovery time objective (RTO) and the recovery point objective (RPO).
type Objectives struct {
	RTO Duration `json:"rto,omitzero" yaml:"rto,omitempty"`
	RPO Duration `json:"rpo,omitzero" yaml:"rpo,omitempty"`
}

// Duration is a time.Duration that is encoded as text, such as "15m".
type Duration time.Duration

// MarshalText returns the format that time.ParseDuration accepts.
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// UnmarshalText parses b with time.ParseDuration.
func (d *Duration) UnmarshalText(b []byte) error {
	v, err := time.ParseDuration(string(b))
	if err != nil {
		return i18n.Errorf("invalid duration %q: use a form such as 15m or 1h30m", b)
	}
	*d = Duration(v)
	return nil
}

// ForHost returns the configuration with the host's own client credentials applied, if it has any.
// Kubespray, for example, names the client certificate files after the host.
func (c Config) ForHost(host string) Config {
	h, _ := c.Host(host)
	clusterWide := c.Client
	if h.Client.Files() != (TLS{}) {
		c.Client = h.Client.Files()
		c.Client.User, c.Client.PasswordFile = clusterWide.User, clusterWide.PasswordFile
	}
	if h.Client.User != "" {
		c.Client.User, c.Client.PasswordFile = h.Client.User, h.Client.PasswordFile
	}
	return c
}

// IsRemote reports whether a host is reached over SSH.
func (c Config) IsRemote(host string) bool {
	h, ok := c.Host(host)
	return ok && h.Via == ViaSSH
}

// Host returns the host with the given name.
func (c Config) Host(name string) (Host, bool) {
	for _, h := range c.Hosts {
		if h.Name == name {
			return h, true
		}
	}
	return Host{}, false
}

// Member returns the member with the given name.
func (c Config) Member(name string) (Member, bool) {
	for _, m := range c.Members {
		if m.Name == name {
			return m, true
		}
	}
	return Member{}, false
}

// InitialCluster returns the value of etcd's --initial-cluster flag for members, in their order.
func InitialCluster(members []Member) string {
	var parts []string
	for _, m := range members {
		for _, u := range m.PeerURLs {
			parts = append(parts, m.Name+"="+u)
		}
	}
	return strings.Join(parts, ",")
}

// HasMember reports whether an etcd member is configured on a host.
func (c Config) HasMember(host string) bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return m.Host == host })
}

// ClusterHosts returns the names of the hosts that have a member or a node and are not gone.
func (c Config) ClusterHosts() (names []string) {
	for _, h := range c.Hosts {
		if _, hasNode := c.Node(h.Name); !h.Gone && (hasNode || c.HasMember(h.Name)) {
			names = append(names, h.Name)
		}
	}
	return names
}

// ControlPlanes returns the configuration restricted to the control plane hosts; see Only.
func (c Config) ControlPlanes() Config { return c.Only(c.IsControlPlane) }

// Only returns the configuration restricted to the hosts and nodes that keep accepts, without
// snapshots, vault and applications.
func (c Config) Only(keep func(host string) bool) Config {
	c.Hosts = slices.DeleteFunc(slices.Clone(c.Hosts), func(h Host) bool { return !keep(h.Name) })
	c.Kubernetes.Nodes = slices.DeleteFunc(slices.Clone(c.Kubernetes.Nodes), func(n Node) bool { return !keep(n.Host) })
	c.Applications, c.Snapshots, c.Vault = nil, nil, nil
	c.Identity = RecordedIdentity{} // only the vault shows whether it is outdated
	return c
}

// LocalHost returns the host with the local transport, or the zero Host if there is none.
func (c Config) LocalHost() Host {
	if i := slices.IndexFunc(c.Hosts, func(h Host) bool { return h.Via == ViaLocal }); i >= 0 {
		return c.Hosts[i]
	}
	return Host{}
}

// IsControlPlane reports whether a host has an etcd member or an API server, or stands for a managed cluster.
func (c Config) IsControlPlane(host string) bool {
	n, _ := c.Node(host)
	return c.HasMember(host) || n.APIServer != (Component{}) || c.Managed != nil
}
