package discover

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// collect finds the members that run as processes or are defined by systemd units.
func (d *discovery) collect() error {
	services, err := units(d.o.Root, d.host)
	if err != nil {
		return err
	}
	table, err := processes(d.o.Proc)
	if err != nil {
		return err
	}
	running := map[string]bool{}
	for _, p := range table {
		sure := recognize(p.command, p.exe)
		if sure == notEtcd {
			continue
		}
		m, ok := d.fromProcess(p, sure)
		switch u, isUnit := services[p.unit]; {
		case !ok:
		case p.container:
			d.foreign = append(d.foreign, p)
		case isUnit && u.runsEtcd():
			running[u.name] = true
			m.run, m.source = cluster.Supervisor{Systemd: u.name}, "unit "+u.name
			d.members = append(d.members, m)
		default:
			d.asProcess(m, p)
			d.members = append(d.members, m)
		}
	}
	d.dropLaunchers(table)
	for _, name := range slices.Sorted(maps.Keys(services)) {
		u := services[name]
		switch {
		case running[name]:
		case u.masked && strings.Contains(name, "etcd"):
			d.warn("unit %s is masked (linked to /dev/null): it cannot be started until you run `systemctl unmask`", name)
		case u.isEtcd():
			d.fromUnit(u)
		case regexp.MustCompile(`^etcd[0-9]*(@.*|-events)?\.service$`).MatchString(name):
			d.warn("unit %s runs %q: cannot determine which member that is while the unit is stopped", name, strings.Join(u.command, " "))
		}
	}
	return nil
}

// dropLaunchers handles several processes with the same data dir. It keeps the one that has the
// files open, because the others only launched it.
func (d *discovery) dropLaunchers(table []process) {
	user := map[string]int{}
	for _, m := range d.members {
		i := slices.IndexFunc(table, func(p process) bool { return p.pid == m.pid })
		if i < 0 {
			continue
		}
		if yes, _ := table[i].uses(m.dataDir, m.wal); yes || user[m.dataDir] == 0 {
			user[m.dataDir] = m.pid
		}
	}
	d.members = slices.DeleteFunc(d.members, func(m *member) bool { return user[m.dataDir] != m.pid })
}

// fromProcess reads a running etcd's settings. ok is false when the process
// turns out to be something else.
func (d *discovery) fromProcess(p process, sure confidence) (*member, bool) {
	flags := fromFlags(p.command[1:])
	env := p.env
	if sure == maybeEtcd {
		env = nil // only etcd's own main function reads the environment
	}
	set, err := combine(flags, env, p.dir, os.ReadFile)
	if err != nil {
		if sure == surelyEtcd {
			d.warn("process %d (%s) is etcd, but its settings cannot be read (%s): run salvor init as root or as the process's user", p.pid, p.command[0], err)
		}
		return nil, false
	}
	if sure == maybeEtcd && flags["config-file"] != "" {
		if !set.looksLikeEtcd() {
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
	m := d.newMember(set, p.dir, "")
	m.pid, m.source = p.pid, "process"
	if sure == maybeEtcd {
		yes, known := p.uses(m.dataDir, m.wal)
		if !known {
			d.warn("process %d (%s) has etcd's flags, but its open files cannot be inspected: run salvor init as root", p.pid, p.command[0])
		}
		return m, yes
	}
	if p.dir == "" && (set["data-dir"] == "" || !filepath.IsAbs(set["data-dir"])) {
		d.ask("%s: its data dir is relative to the working directory of process %d, which cannot be read: run salvor init as root", m.name, p.pid)
	}
	if !p.envKnown {
		d.warn("%s: the environment of process %d cannot be read, so its ETCD_ variables are unknown: run salvor init as root", m.name, p.pid)
	}
	return m, true
}

func (d *discovery) newMember(set settings, dir, root string) *member {
	if dir == "" {
		dir = "/"
	}
	return &member{
		name: set.name(), set: set, dir: dir, root: root, dataDir: set.dataDir(dir), wal: set.walDir(dir),
		client: set.clientURLs(), peer: set.peerURLs(),
	}
}

// asProcess records how Salvor can restart the process.
func (d *discovery) asProcess(m *member, p process) {
	program, err := p.program()
	if err != nil {
		d.ask("%s: run.process.command: process %d was started as %q, but %s. Which binary should start it?", m.name, p.pid, p.command[0], err)
	}
	command, leftFlags := safeCommand(p.command)
	command = append([]string{program}, command[1:]...)
	env, leftEnv := neededEnv(p.env)
	if left := append(leftFlags, leftEnv...); len(left) > 0 {
		d.warn("%s: omitted from its command and environment because they are secret or dangerous: %s", m.name, strings.Join(left, ", "))
	}
	if program == "" {
		command = nil
	}
	m.run = cluster.Supervisor{Process: &cluster.Process{Command: command, Env: env, Dir: p.dir, User: p.user(), Log: p.log()}}
	if p.unit != "" {
		d.warn("%s: process %d belongs to the systemd unit %s, which is not an etcd unit; if that unit restarts it when it is stopped, set run.systemd to the unit",
			m.name, p.pid, p.unit)
	}
}

// fromUnit reads the settings of a unit that is not running.
func (d *discovery) fromUnit(u unit) {
	set, err := combine(fromFlags(u.command[1:]), u.env, u.dir, func(path string) ([]byte, error) {
		return os.ReadFile(filepath.Join(d.o.Root, path))
	})
	if err != nil {
		d.ask("unit %s runs etcd, but its settings cannot be read: %s", u.name, err)
		return
	}
	m := d.newMember(set, u.dir, d.o.Root)
	m.run, m.source = cluster.Supervisor{Systemd: u.name}, "unit "+u.name
	for _, f := range u.missing {
		d.warn("unit %s: environment file %s: its variables are unknown, and systemd will not start the unit without it", u.name, f)
	}
	if i := slices.IndexFunc(d.members, func(o *member) bool { return o.pid != 0 && o.dataDir == m.dataDir }); i >= 0 {
		d.warn("unit %s is configured for %s, but process %d is using that data dir outside the unit, so it is recorded as a process; if the unit should run it, set run.systemd",
			u.name, m.dataDir, d.members[i].pid)
		return
	}
	d.members = append(d.members, m)
}

// namedDirs adds the data dirs from --data-dir that were not found through a process, unit or
// manifest.
func (d *discovery) namedDirs(ctx context.Context) error {
	for _, dir := range d.o.DataDirs {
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
		m := &member{name: filepath.Base(dir), set: settings{}, dir: "/", dataDir: dir, disk: disk, source: "data dir"}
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
		return m.disk.MemberID.OK && e.ID == m.disk.MemberID.Value || !m.disk.MemberID.OK && len(list) == 1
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
	m.client, m.peer = list[i].ClientURLs, list[i].PeerURLs
	if len(m.client) == 0 {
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
