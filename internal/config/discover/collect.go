package discover

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/etcdflags"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/proc"
	"github.com/salvor-project/salvor/internal/host/unitfile"
)

// collect finds the members that run as processes or are defined by files.
func (d *discovery) collect() error {
	defined, err := node.ReadDefinitions(d.options.Root, d.host)
	if err != nil {
		return err
	}
	table, err := proc.List(cmp.Or(d.options.Proc, proc.Root))
	if err != nil {
		return err
	}
	d.processes, d.units = table, defined.Units
	running := map[string]bool{}
	for _, p := range table {
		m, ok := d.memberOfProcess(p)
		if !ok {
			continue
		}
		group := p.Group()
		switch {
		case group.Container:
			d.containerized = append(d.containerized, p)
			continue
		case slices.ContainsFunc(defined.Units, func(u unitfile.Unit) bool { return u.Name == group.Unit && runsEtcd(d.options.Root, u) }):
			running[group.Unit] = true
			m.run, m.source = cluster.Supervisor{Systemd: group.Unit}, "unit "+group.Unit
		default:
			d.recordProcess(m, group.Unit)
		}
		d.members = append(d.members, m)
	}
	d.dropLaunchers()
	d.addInstalled(distro.SurveyedHost{Name: d.host, Root: d.options.Root, Definitions: defined, Processes: table, EtcdUnits: running})
	return nil
}

// dropLaunchers handles several processes with the same data dir. It keeps the one that has the
// files open, because the others only launched it.
func (d *discovery) dropLaunchers() {
	pidByDataDir := map[string]int{}
	for _, m := range d.members {
		if usesDataDir, _ := m.hasFilesOpen(); usesDataDir || pidByDataDir[m.dataDir] == 0 {
			pidByDataDir[m.dataDir] = m.process.PID
		}
	}
	d.members = slices.DeleteFunc(d.members, func(m *member) bool { return pidByDataDir[m.dataDir] != m.process.PID })
}

// memberOfProcess returns the member that a process runs, or false if the process is not etcd.
func (d *discovery) memberOfProcess(p proc.Process) (*member, bool) {
	confidence := etcdflags.Recognize(p.Command, p.Link("exe"))
	if confidence == etcdflags.NotEtcd {
		return nil, false
	}
	flags, dir := cmdline.Flags(p.Command[1:]), p.Link("cwd")
	env, envErr := p.Environ()
	if confidence == etcdflags.MaybeEtcd {
		env = nil // only etcd's own main function reads the environment
	}
	set, err := etcdflags.Read(p.Command[1:], env, dir, os.ReadFile)
	if err != nil {
		if confidence == etcdflags.SurelyEtcd {
			d.warn("process %d (%s) is etcd, but its settings cannot be read (%s): run salvor setup init as root or as the process's user", p.PID, p.Command[0], err)
		}
		return nil, false
	}
	if confidence == etcdflags.MaybeEtcd && flags["config-file"] != "" {
		if !set.LooksLikeEtcd() {
			return nil, false
		}
		// A binary that embeds etcd decides for itself how flags and the file combine. Assume that the
		// flags which identify the member take precedence.
		for _, f := range []string{"name", "data-dir", "wal-dir"} {
			if v := flags[f]; v != "" {
				set[f] = v
			}
		}
	}
	m := newMember(set, dir, "")
	m.process, m.source = p, "process"
	if confidence == etcdflags.MaybeEtcd {
		usesDataDir, err := m.hasFilesOpen()
		if err != nil {
			d.warn("process %d (%s) has etcd's flags, but its open files cannot be inspected: run salvor setup init as root", p.PID, p.Command[0])
		}
		return m, usesDataDir
	}
	if dir == "" && !filepath.IsAbs(set["data-dir"]) {
		d.ask("%s: its data dir is relative to the working directory of process %d, which cannot be read: run salvor setup init as root", m.name, p.PID)
	}
	if envErr != nil {
		d.warn("%s: the environment of process %d cannot be read, so its ETCD_ variables are unknown: run salvor setup init as root", m.name, p.PID)
	}
	return m, true
}

func newMember(set etcdflags.Settings, dir, root string) *member {
	dir = cmp.Or(dir, "/")
	return &member{
		name: set.Name(), settings: set, workDir: dir, root: root, dataDir: set.DataDir(dir), walDir: set.WALDir(dir),
		clientURLs: set.ClientURLs(), peerURLs: set.PeerURLs(),
	}
}

// recordProcess records how Salvor can restart the member's process. unit is the unit of its cgroup.
func (d *discovery) recordProcess(m *member, unit string) {
	p := m.process
	env, _ := p.Environ() // memberOfProcess has reported a failure
	program, err := binaryOf(p, env)
	if err != nil {
		d.ask("%s: run.process.command: process %d was started as %q, but %s. Which binary should start it?", m.name, p.PID, p.Command[0], err)
	}
	command, droppedFlags := safeCommand(p.Command)
	command = append([]string{program}, command[1:]...)
	env, droppedEnv := neededEnv(env)
	if dropped := append(droppedFlags, droppedEnv...); len(dropped) > 0 {
		d.warn("%s: omitted from its command and environment because they are secret or dangerous: %s", m.name, strings.Join(dropped, ", "))
	}
	if program == "" {
		command = nil
	}
	m.run = cluster.Supervisor{Process: &cluster.Process{Command: command, Env: env, Dir: p.Link("cwd"), User: userOf(p), Log: logOf(p)}}
	if unit != "" {
		d.warn("%s: process %d belongs to the systemd unit %s, which is not an etcd unit; if that unit restarts it when it is stopped, set run.systemd to the unit",
			m.name, p.PID, unit)
	}
}

// addGivenDataDirs adds the data dirs from --data-dir that were not found through a process, unit or
// manifest.
func (d *discovery) addGivenDataDirs(ctx context.Context) error {
	for _, dir := range d.options.DataDirs {
		if slices.ContainsFunc(d.members, func(m *member) bool { return sameDir(filepath.Join(m.root, m.dataDir), dir) }) {
			continue
		}
		disk, err := datadir.QuickInspect(ctx, dir, "")
		if err != nil {
			return err
		}
		if disk.State != cluster.DirData {
			return i18n.Errorf("%s is not an etcd data dir: its state is %s", dir, disk.State)
		}
		m := &member{name: filepath.Base(dir), workDir: "/", dataDir: dir, disk: disk, source: "data dir", onlyDataDir: true}
		d.identify(m)
		d.ask("%s: run: cannot determine how the member in %s is started: specify a systemd unit, or a process and its command", m.name, dir)
		d.members = append(d.members, m)
	}
	return nil
}

// identify reads a member's name and URLs from its db.
func (d *discovery) identify(m *member) {
	if !m.disk.DB.OK {
		d.ask("%s: name, clientURLs and peerURLs: its db could not be read (%s)", m.dataDir, m.disk.DB.Explain())
		return
	}
	list := m.disk.DB.Value.Members
	i := slices.IndexFunc(list, func(e cluster.MemberEntry) bool {
		if m.disk.MemberID.OK {
			return e.ID == m.disk.MemberID.Value
		}
		return len(list) == 1 // without an ID, only a sole member is certain
	})
	if i < 0 {
		var names []string
		for _, e := range list {
			names = append(names, e.Name)
		}
		d.ask("%s: which member is this? Its WAL has no member ID, or that ID is not in its db, which lists %s", m.dataDir, strings.Join(names, ", "))
		return
	}
	if list[i].Name != "" {
		m.name = list[i].Name
	}
	m.clientURLs, m.peerURLs = list[i].ClientURLs, list[i].PeerURLs
	if len(m.clientURLs) == 0 {
		d.ask("%s: clientURLs: they are not recorded in its db", m.name)
	}
}

func sameDir(a, b string) bool {
	if filepath.Clean(a) == filepath.Clean(b) {
		return true
	}
	x, err1 := os.Stat(a)
	y, err2 := os.Stat(b)
	return err1 == nil && err2 == nil && os.SameFile(x, y)
}
