package distro

import (
	"cmp"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/etcdflags"
	"github.com/salvor-project/salvor/internal/host/k3s"
	"github.com/salvor-project/salvor/internal/host/proc"
	"github.com/salvor-project/salvor/internal/host/unitfile"
)

// Discover finds a k3s server or agent from its unit. It needs nothing in the data dir.
func (k3sServer) Discover(h SurveyedHost) Installation {
	in := Installation{Layout: string(cluster.K3s)}
	processes := h.k3sProcesses()
	u, ok := h.k3sUnit(processes)
	if !ok {
		if len(processes) > 0 || h.has("/etc/init.d/k3s") || h.has(k3s.PathsIn(k3s.DefaultDataDir).DB) {
			in.Unsupported = i18n.Textf("k3s is not started directly by a systemd system unit, so Salvor cannot stop it. OpenRC, rootless mode and wrapper scripts are not supported.\nIf the unit is missing, run k3s's installer with the original options and INSTALL_K3S_SKIP_START=true")
		}
		return in
	}
	s, err := k3s.OfUnit(h.Root, h.Name, u)
	in.Node = cluster.Node{Host: h.Name, Distribution: cluster.K3s, Kubelet: u.Name, CRI: s.CRI()}
	if s.NodeName() != h.Name {
		in.Node.Name = s.NodeName()
	}
	in.KubeletKubeconfig, in.Running = s.Paths().KubeletKubeconfig, processes[u.Name].PID != 0
	in.Retired = !in.Running && !h.startsAtBoot(u)
	in.Peers = PeerSources{Joins: s.Value("server"), Servers: s.KnownServers()}
	for _, server := range in.Peers.Servers {
		if parsed, err := url.Parse(server); err == nil && parsed.Host != "" {
			in.Peers.URLs = append(in.Peers.URLs, k3s.PeerURL(parsed.Hostname()))
		}
	}
	if p, ok := processes[""]; ok {
		in.warn("k3s is running outside its unit %s (process %d): stop that process before a repair", u.Name, p.PID)
	}
	if s.Role == k3s.Server {
		in.Node.APIServer.Systemd = u.Name
		if in.Unsupported = unsupportedK3sServer(s); in.Unsupported.IsZero() {
			in.addK3sMember(h, s, processes[u.Name])
			in.addK3sHistory(h, s, u)
		}
	}
	if err != nil {
		in.ask("some settings of %s are unknown, so its name, address and data dir may be wrong: %s", u.Name, err)
	}
	return in
}

// k3sProcesses returns the first k3s process in each unit. One outside any unit has the key "".
func (h SurveyedHost) k3sProcesses() map[string]proc.Process {
	byUnit := map[string]proc.Process{}
	for _, p := range slices.Backward(h.Processes) {
		// k3s replaces its arguments with the single word "PROGRAM ROLE".
		words := strings.Fields(strings.Join(p.Command, " "))
		if len(words) < 2 || k3s.RoleOf(words[:2]) == "" {
			continue
		}
		if group := p.Group(); !group.Container {
			byUnit[group.Unit] = p
		}
	}
	return byUnit
}

// k3sUnit returns the unit that runs k3s. The installer leaves the old unit behind when a node changes
// its role, so it prefers a running unit, then an enabled one, and then a server.
func (h SurveyedHost) k3sUnit(processes map[string]proc.Process) (unitfile.Unit, bool) {
	all := slices.DeleteFunc(slices.Clone(h.Units), func(u unitfile.Unit) bool { return k3s.RoleOf(u.Command()) == "" })
	if len(all) == 0 {
		return unitfile.Unit{}, false
	}
	rank := func(u unitfile.Unit) (n int) {
		for _, preferred := range []bool{processes[u.Name].PID != 0, h.startsAtBoot(u), k3s.RoleOf(u.Command()) == k3s.Server} {
			if n *= 2; preferred {
				n++
			}
		}
		return n
	}
	return slices.MaxFunc(all, func(a, b unitfile.Unit) int { return cmp.Compare(rank(a), rank(b)) }), true
}

func (h SurveyedHost) startsAtBoot(u unitfile.Unit) bool {
	_, err := os.Lstat(filepath.Join(h.Root, "/etc/systemd/system/multi-user.target.wants", u.Name))
	return err == nil
}

func unsupportedK3sServer(s k3s.Settings) i18n.Text {
	if s.Datastore() == cluster.DatastoreExternal {
		return i18n.Textf("k3s keeps this cluster's data in an external datastore (datastore-endpoint in %s), and Salvor repairs only embedded etcd.\nBack up the database with its own tools, and keep a copy of %s.\nTo back up the objects through the API, or to move them to a new cluster with embedded etcd, start with `salvor protect --kubeconfig %s`",
			s.Get("datastore-endpoint").File, s.Paths().Token, s.Kubeconfig())
	}
	refuse := func(setting, file string) i18n.Text {
		return i18n.Textf("k3s servers with %s (set in %s) are not supported: each server must run etcd in its default directory, the API server and a kubelet, as root.\nUse `k3s etcd-snapshot` and `k3s server --cluster-reset`. `salvor snapshot check` and `salvor backup browse` work on those snapshots",
			setting, file)
	}
	for _, flag := range []string{"disable-etcd", "disable-apiserver", "disable-agent", "rootless"} {
		if s.Bool(flag) {
			return refuse(flag, s.Get(flag).File)
		}
	}
	for _, arg := range s.All("etcd-arg") {
		if name, _, _ := strings.Cut(strings.TrimLeft(arg.Value, "-"), "="); name == "data-dir" || name == "wal-dir" {
			return refuse("etcd-arg "+name, arg.File)
		}
	}
	return i18n.Text{}
}

func (in *Installation) addK3sMember(h SurveyedHost, s k3s.Settings, running proc.Process) {
	paths, address := s.Paths(), s.Address()
	// This file describes the last start. It is lost with the data dir.
	last, _ := etcdflags.Read([]string{"--config-file=" + filepath.Join(h.Root, paths.EtcdConfig)}, nil, "/", os.ReadFile)
	for _, e := range last.InitialCluster() {
		in.Peers.URLs = append(in.Peers.URLs, e.PeerURLs...)
	}
	if u, err := url.Parse(last["advertise-client-urls"]); err == nil {
		address = cmp.Or(address, u.Hostname())
	}
	if address == "" {
		in.ask("%s: clientURLs, peerURLs and api: the host has no default route, and %s does not set node-ip", s.ServerName(), s.ConfigFile)
	}
	certificates := paths.EtcdCertificates
	in.Members = []DefinedMember{{
		Run: cluster.Supervisor{Systemd: s.Unit, Distribution: cluster.K3s}, Process: running,
		Settings: etcdflags.Settings{
			"name": s.ServerName(), "data-dir": paths.Etcd,
			"advertise-client-urls": k3s.ClientURL(address), "initial-advertise-peer-urls": k3s.PeerURL(address),
			"cert-file": certificates.Server, "trusted-ca-file": certificates.CA,
			"peer-cert-file": certificates.Peer, "peer-trusted-ca-file": certificates.PeerCA,
			"unsafe-no-fsync": s.Args("etcd-arg")["unsafe-no-fsync"],
		},
	}}
	in.Node.API, in.Node.Kubeconfig = s.API(address), s.Kubeconfig()
	in.Client, in.LoadBalancer, in.Snapshots = paths.EtcdClient, s.LoadBalancer(), []string{s.SnapshotDir()}
}

// addK3sHistory records where the server has left traces of an etcd cluster. Without old etcd data,
// a server on SQLite may never have been a member.
func (in *Installation) addK3sHistory(h SurveyedHost, s k3s.Settings, u unitfile.Unit) {
	paths := s.Paths()
	in.Peers.DBs = []string{s.SnapshotDir() + "/*", paths.DB + "*/etcd*/member/snap/db"}
	in.Peers.Journal = u.Name
	if file := s.Path("log"); file != "" {
		in.Peers.Logs = append(in.Peers.Logs, file)
	}
	for _, line := range u.Lines {
		if _, file, ok := strings.Cut(line[1], ":"); ok && (line[0] == "StandardOutput" || line[0] == "StandardError") {
			in.Peers.Logs = append(in.Peers.Logs, file) // as in append:PATH
		}
	}
	hadEtcd := slices.ContainsFunc(in.Peers.DBs, func(pattern string) bool {
		found, _ := filepath.Glob(filepath.Join(h.Root, pattern))
		return len(found) > 0
	})
	hasSQLite := h.has(paths.SQLite) || s.Value("datastore-endpoint") != ""
	if s.Datastore() == cluster.DatastoreSQLite && hasSQLite && !hadEtcd {
		in.WithoutEtcd = i18n.Textf("k3s keeps this cluster's data in SQLite, and Salvor repairs only embedded etcd.\nTo back it up, stop k3s and copy %s and %s. To restore it, see https://docs.k3s.io/datastore/backup-restore\nTo move it to etcd, back it up, add `cluster-init: true` to %s, and restart k3s.\nIf this server had etcd and lost its data, do neither: pass another server with --host, or the backups with --target",
			paths.DB, paths.Token, s.ConfigFile)
	}
}
