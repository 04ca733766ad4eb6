package startup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// Start is what a member's next start is given, as the files say from which it is started.
type Start struct {
	// argv is the command as it is written, variables replaced; etcd are the words of it that
	// etcd gets, out of a shell's script if there is one, and empty where a script of its own
	// starts etcd.
	argv, etcd []string
	// prefix is what systemd found before the program.
	prefix string
	env    []string
	dir    string
	// files are those that say all this, but for etcd's configuration file.
	files []string
	// unwritten names what holds a command that stands in none of them.
	unwritten string
	// script is the file of a script that is started in etcd's place, and of which
	// nobody knows what it gives to etcd; wrapper is every script that is.
	script, wrapper string
	// written is the command as a unit's files have it, where systemd knows another one:
	// the machine's next start reads them.
	written []string
	// beside is what runs beside etcd at every start.
	beside []command
	// doubles are other files in the kubelet's folder that define the same pod, with
	// --force-new-cluster.
	doubles []string
	// onHost gives the host's path of a path that etcd is told; false where no
	// mount of its pod carries it.
	onHost func(string) (string, bool)
}

func newStart(argv, env []string, dir string) Start {
	s := Start{argv: argv, etcd: argv, env: env, dir: dir, onHost: own}
	if s.dir == "" {
		s.dir = "/"
	}
	switch {
	case cmdline.Script(argv) >= 0:
		s.etcd = cmdline.InsideShell(argv, env)
	case cmdline.Launched(argv) > 0:
		s.etcd = argv[cmdline.Launched(argv):]
		s.env = slices.Concat(env, slices.DeleteFunc(slices.Clone(s.launcher()), func(w string) bool { return !cmdline.Assigns(w) }))
	case len(argv) == 1 && isScript(argv[0]):
		s.etcd, s.script, s.wrapper = nil, argv[0], argv[0] // which flags it gives to etcd is its own affair
	case len(argv) == 2 && cmdline.IsShell(argv[0]) && exists(argv[1]):
		s.etcd, s.script, s.wrapper = nil, argv[1], argv[1]
	case len(argv) > 1 && isScript(argv[0]):
		s.wrapper = argv[0]
	}
	s.beside = commandsOf(argv, env, own)
	return s
}

// launcher are the words before etcd's own, as `ionice -c2` or `env A=b`.
func (s Start) launcher() []string { return s.argv[:cmdline.Launched(s.argv)] }

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// isScript tells a file that an interpreter runs.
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

// Read reads what the member's next start is given.
func Read(ctx context.Context, m cluster.Member) (Start, error) {
	switch {
	case m.Run.StaticPod != "":
		return ofManifest(m.Run.StaticPod)
	case m.Run.Systemd != "":
		u, err := node.AskUnit(ctx, m.Run.Systemd)
		if err != nil {
			return Start{}, err
		}
		if u.Load == "not-found" {
			return Start{}, i18n.Errorf("unit %s: %w", m.Run.Systemd, os.ErrNotExist)
		}
		return OfUnit(u)
	case m.Run.Process != nil && len(m.Run.Process.Command) > 0:
		return OfProcess(*m.Run.Process), nil
	}
	return Start{}, i18n.Errorf("salvor.yaml does not say how %s is started", m.Name)
}

// OfProcess is the start of a member that is an ordinary process.
func OfProcess(p cluster.Process) Start {
	s := newStart(p.Command, p.Env, p.Dir)
	s.unwritten = cluster.OwnCommand
	return s
}

// OfUnit reads a unit's own files: systemctl joins the arguments with blanks and
// quotes none.
func OfUnit(u node.Unit) (Start, error) {
	if u.File == "" {
		argv, err := u.Argv()
		s := newStart(argv, cmdline.Words(u.Environment), u.Dir)
		s.unwritten = u.Name
		return s, err
	}
	var lines [][2]string
	files := append([]string{u.File}, u.DropIns...)
	for _, f := range files {
		b, err := os.ReadFile(f)
		if err != nil {
			return Start{}, i18n.Errorf("read unit %s: %w", u.Name, err)
		}
		lines = append(lines, cmdline.Service(string(b))...)
	}
	host, err := os.Hostname()
	if err != nil {
		return Start{}, err
	}
	spec := cmdline.Specifiers(u.Name, host)
	start := cmdline.ReadStart(lines, spec)
	argv := start.Argv
	var written []string
	if told, err := u.Argv(); err == nil && strings.Join(argv, " ") != strings.Join(told, " ") {
		// A specifier that is not known here, or files that systemd has not read yet.
		if argv, written = told, start.Argv; cmdline.Script(told) >= 0 {
			return Start{}, i18n.Errorf("unit %s does not run as its files say: `systemctl daemon-reload`, then look again", u.Name)
		}
	}
	env, more, err := environment(start)
	if err != nil {
		return Start{}, i18n.Errorf("read environment of unit %s: %w", u.Name, err)
	}
	s := newStart(cmdline.Expand(argv, env), env, start.Dir)
	s.prefix, s.written = start.Prefix, cmdline.Expand(written, env)
	s.beside = append(s.beside, unitCommands(lines, spec, env)...)
	s.files = slices.DeleteFunc(append(files, more...), func(f string) bool {
		return filepath.Base(f) == node.OnceConf || filepath.Base(f) == node.OnceEnv
	})
	return s, nil
}

// environment gives that of a unit's process, and the files in which a part of it stands.
func environment(start cmdline.Start) (env, files []string, err error) {
	env = start.Env
	for _, f := range start.EnvFiles {
		paths, _ := filepath.Glob(strings.TrimPrefix(f, "-"))
		for _, p := range paths {
			b, err := os.ReadFile(p)
			if err != nil {
				return nil, nil, err
			}
			env = append(env, cmdline.EnvFile(string(b))...)
			files = append(files, p)
		}
	}
	return start.Environment(env), files, nil
}

// ofManifest reads a static pod's manifest, wherever it lies.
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
	s.files, s.doubles = []string{m.Path()}, forcing(m, p)
	return s, nil
}

// ofPod is what a pod's main container is started with.
func ofPod(p staticpod.Pod) Start {
	c := p.Main()
	s := newStart(c.Argv(), c.Env, c.Dir)
	if s.wrapper != "" {
		s.etcd, s.script, s.wrapper = s.argv, "", "" // the program lies in the image
	}
	s.onHost = c.OnHost
	s.beside = commandsOf(s.argv, c.Env, c.OnHost)
	for _, c := range p.Init {
		s.beside = append(s.beside, commandsOf(c.Argv(), c.Env, c.OnHost)...)
	}
	return s
}

// forcing are the other files in the kubelet's folder that define the manifest's pod
// and have it start with --force-new-cluster.
func forcing(m node.Manifest, pod staticpod.Pod) []string {
	doubles, err := m.Doubles(pod)
	if err != nil {
		return nil
	}
	var out []string
	for name, p := range doubles {
		if set, err := ofPod(p).settings(); err == nil && truthy(set[cmdline.ForceNewCluster]) {
			out = append(out, filepath.Join(m.Dir, name))
		}
	}
	slices.Sort(out)
	return out
}
