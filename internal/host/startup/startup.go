package startup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/docker"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/host/unitfile"
)

// Start holds the settings of a member's next start, as read from the files that define it.
type Start struct {
	// argv is the full command, with variables expanded. etcdArgv is etcd's own part of it, which is
	// extracted from an inline shell script if necessary. It is empty if a script file starts etcd.
	argv, etcdArgv []string
	// prefix holds the special characters before the executable in ExecStart.
	prefix string
	env    []string
	dir    string
	// files are the files that define the above, except for etcd's configuration file.
	files []string
	// commandSource names the source of a command that is not in any of the files.
	commandSource string
	// opaqueScript is set if a script file is started instead of etcd and the flags that it passes are
	// unknown. wrapper is set for any script file that is started instead of etcd.
	opaqueScript, wrapper string
	// pendingArgv is the command in the unit's files, if it differs from the one that systemd has loaded.
	// It takes effect after the next reboot.
	pendingArgv []string
	// sideCommands are the other commands that run at every start.
	sideCommands []command
	// forcingDuplicates are other files in the manifest directory that define the same pod with
	// --force-new-cluster.
	forcingDuplicates []string
	// onHost converts a path in etcd's settings to the path on the host. It returns false if the path
	// is not on one of the pod's hostPath volumes.
	onHost func(string) (string, bool)
	// container is set if Docker runs etcd.
	container *docker.Run
}

// newStart finds etcd's own command in argv, which may start it through a shell, a launcher or a script.
func newStart(argv, env []string, dir string) Start {
	s := Start{argv: argv, etcdArgv: argv, env: env, dir: cmp.Or(dir, "/"), onHost: samePath}
	switch {
	case cmdline.ScriptIndex(argv) >= 0:
		s.etcdArgv = cmdline.InsideShell(argv, env)
	case cmdline.EtcdIndex(argv) > 0:
		s.etcdArgv = argv[cmdline.EtcdIndex(argv):]
		s.env = slices.Concat(env, slices.DeleteFunc(slices.Clone(s.launcher()), func(w string) bool { return !cmdline.IsAssignment(w) }))
	case len(argv) == 1 && isScript(argv[0]):
		s.etcdArgv, s.opaqueScript, s.wrapper = nil, argv[0], argv[0] // the flags that the script passes to etcd are unknown
	case len(argv) == 2 && cmdline.IsShell(argv[0]) && exists(argv[1]):
		s.etcdArgv, s.opaqueScript, s.wrapper = nil, argv[1], argv[1]
	case len(argv) > 1 && isScript(argv[0]):
		s.wrapper = argv[0]
	}
	s.sideCommands = commandsOf(argv, env, samePath)
	return s
}

// launcher returns the words before the etcd command, such as `ionice -c2` or `env A=b`.
func (s Start) launcher() []string { return s.argv[:cmdline.EtcdIndex(s.argv)] }

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func isScript(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	b := make([]byte, 2)
	n, _ := f.Read(b)
	return string(b[:n]) == "#!"
}

// Read reads the settings of the member's next start.
func Read(ctx context.Context, m cluster.Member) (Start, error) {
	switch {
	case m.Run.StaticPod != "":
		return ofManifest(m.Run.StaticPod)
	case m.Run.Systemd != "":
		u, err := node.ShowUnit(ctx, m.Run.Systemd)
		if err != nil {
			return Start{}, err
		}
		if u.Load == "not-found" {
			return Start{}, i18n.Errorf("unit %s: %w", m.Run.Systemd, os.ErrNotExist)
		}
		return OfUnit(u)
	case m.Run.Docker != "":
		c, err := docker.Inspect(ctx, m.Run.Docker)
		return OfContainer(c), err
	case m.Run.Process != nil && len(m.Run.Process.Command) > 0:
		return OfProcess(*m.Run.Process), nil
	}
	return Start{}, i18n.Errorf("salvor.yaml does not specify how %s is started", m.Name)
}

// OfProcess returns the start settings of a member that runs as a plain process.
func OfProcess(p cluster.Process) Start {
	s := newStart(p.Command, p.Env, p.Dir)
	s.commandSource = cluster.OwnCommand
	return s
}

// OfUnit returns the start settings of a unit. It reads the unit's files, because systemctl joins the
// arguments with spaces and does not quote them.
func OfUnit(u node.Unit) (Start, error) {
	if u.File == "" {
		argv, err := u.Argv()
		s := newStart(argv, cmdline.Words(u.Environment), u.Dir)
		s.commandSource = u.Name
		return s, err
	}
	host, err := os.Hostname()
	if err != nil {
		return Start{}, err
	}
	files := append([]string{u.File}, u.DropIns...)
	unit, err := unitfile.Read("", host, u.Name, files)
	if err != nil {
		return Start{}, i18n.Errorf("read unit %s: %w", u.Name, err)
	}
	start, env := unit.Start, unit.Env
	argv := start.Argv
	var pendingArgv []string
	if loaded, err := u.Argv(); err == nil && strings.Join(argv, " ") != strings.Join(loaded, " ") {
		// The unit uses a specifier that is not supported here, or systemd has not reloaded its files.
		argv, pendingArgv = loaded, start.Argv
		if cmdline.ScriptIndex(loaded) >= 0 { // a script cannot be recovered from the unquoted words
			return Start{}, i18n.Errorf("the loaded unit %s differs from its files: run `systemctl daemon-reload` and try again", u.Name)
		}
	}
	if err := unit.EnvFiles.Err; err != nil {
		return Start{}, i18n.Errorf("read environment of unit %s: %w", u.Name, err)
	}
	s := newStart(cmdline.Expand(argv, env), env, start.Dir)
	if r, ok := docker.OfUnit("", unit); ok && pendingArgv == nil {
		s = ofRun(r)
		files = append(files, slices.DeleteFunc(r.Files, func(f string) bool { return slices.Contains(unit.EnvFiles.Paths, f) })...)
	}
	s.prefix, s.pendingArgv = start.Prefix, cmdline.Expand(pendingArgv, env)
	s.sideCommands = append(s.sideCommands, unitCommands(unit.Lines, cmdline.Specifiers(u.Name, host), env)...)
	s.files = slices.DeleteFunc(append(files, unit.EnvFiles.Paths...), func(f string) bool {
		return filepath.Base(f) == node.OnceConf || filepath.Base(f) == node.OnceEnv
	})
	return s, nil
}

// ofManifest returns the start settings in a static pod's manifest, whether it is enabled or disabled.
func ofManifest(path string) (Start, error) {
	m, err := node.FindManifest(path)
	if err != nil {
		return Start{}, err
	}
	b, err := staticpod.ReadFile(m.Path())
	if errors.Is(err, os.ErrNotExist) {
		return Start{}, i18n.Errorf("%w: %s", node.ErrNoManifest, m.Enabled())
	}
	if err != nil {
		return Start{}, err
	}
	p, err := staticpod.Read(b)
	if err != nil {
		return Start{}, i18n.Errorf("%s: %w", m.Path(), err)
	}
	s := ofPod(p)
	s.files = []string{m.Path()}
	s.addDuplicates(m, p)
	return s, nil
}

// ofPod returns the start settings of a pod's main container.
func ofPod(p staticpod.Pod) Start {
	c := p.Main()
	s := newStart(c.Argv(), c.Env, c.Dir)
	if s.wrapper != "" {
		s.etcdArgv, s.opaqueScript, s.wrapper = s.argv, "", "" // the executable is in the image, not on the host
	}
	s.onHost = c.OnHost
	s.sideCommands = commandsOf(s.argv, c.Env, c.OnHost)
	for _, c := range p.Init {
		s.sideCommands = append(s.sideCommands, commandsOf(c.Argv(), c.Env, c.OnHost)...)
	}
	return s
}

// addDuplicates adds what the other files in the manifest directory do that define the same pod,
// since the kubelet can run any of them.
func (s *Start) addDuplicates(m node.Manifest, pod staticpod.Pod) {
	duplicates, _ := m.Duplicates(pod) // none are known if the directory is unreadable
	for _, name := range slices.Sorted(maps.Keys(duplicates)) {
		other := ofPod(duplicates[name])
		s.sideCommands = append(s.sideCommands, other.sideCommands...)
		if set, err := other.settings(); err == nil && truthy(set[cmdline.ForceNewCluster]) {
			s.forcingDuplicates = append(s.forcingDuplicates, filepath.Join(m.Dir, name))
		}
	}
}
