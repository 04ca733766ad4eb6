package config

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Program is one of a control plane's, as this machine's files start it.
type Program struct {
	// Name is that of its file, such as "kube-apiserver".
	Name string
	// Source is the manifest or the unit that starts it; empty for a process that
	// Salvor starts.
	Source string
	// Flags are its settings by the names of flags, without dashes, wherever they
	// are written: on the command line, in the environment, in a configuration file.
	// Paths are the machine's.
	Flags map[string]string
	// Since is when it was started; zero when it does not run, or when several run
	// under its name.
	Since time.Time
}

// KubeletProgram is the name of the kubelet's file.
const KubeletProgram = "kubelet"

// Programs reads what a machine's files start of a control plane, whether it runs or
// not: static pods, those that are held back too, and units. root is put before
// every path; with one nothing runs. What cannot be read is in the error, beside all
// that could.
func Programs(root string) ([]Program, error) {
	host, err := os.Hostname()
	if err != nil {
		return nil, i18n.Errorf("read the host's name: %w", err)
	}
	d := &discovery{o: Options{Root: root}, host: host}
	services, err := units(root, host)
	if err != nil {
		return nil, err
	}
	conf := node.ReadKubelet(root, host, d.kubeletUnit())
	dir := conf.StaticPodPath
	if dir == "" {
		dir = defaultManifests
	}
	var out []Program
	var wrong []error
	for _, p := range d.pods(dir) {
		name := p.program()
		if cmdline.IsEtcd(name) {
			name = "etcd"
		} else if !cluster.IsComponent(name) {
			continue
		}
		flags := fromFlags(p.command[1:])
		if name == "etcd" {
			if flags, err = p.settings(root); err != nil {
				wrong = append(wrong, i18n.Errorf("static pod %s: %w", p.file, err))
				flags = fromFlags(p.command[1:])
			}
		}
		out = append(out, Program{Name: name, Source: p.file, Flags: p.onHost(flags)})
	}
	for _, name := range slices.Sorted(maps.Keys(services)) {
		u := services[name]
		if len(u.command) == 0 {
			continue
		}
		program := filepath.Base(u.command[0])
		flags := fromFlags(u.command[1:])
		switch {
		case u.isEtcd():
			program = "etcd"
			if flags, err = combine(flags, u.env, u.dir, d.file); err != nil {
				wrong = append(wrong, i18n.Errorf("unit %s: %w", name, err))
				flags = fromFlags(u.command[1:])
			}
		case !cluster.IsComponent(program):
			continue
		}
		out = append(out, Program{Name: program, Source: name, Flags: flags.below(u.dir)})
	}
	if conf.Found {
		flags := settings(maps.Clone(conf.Flags))
		if flags == nil {
			flags = settings{}
		}
		for name, value := range map[string]string{"tls-cert-file": conf.Certificate, "tls-private-key-file": conf.Key, "port": conf.Port, "client-ca-file": conf.ClientCA} {
			flags[name] = value
		}
		out = append(out, Program{Name: KubeletProgram, Source: cmp.Or(d.kubeletUnit(), cluster.DefaultKubelet), Flags: flags})
	}
	if root == "" {
		started(out)
	}
	return out, errors.Join(wrong...)
}

// ProgramOf reads a member that is an ordinary process.
func ProgramOf(p cluster.Process) (Program, error) {
	if len(p.Command) == 0 {
		return Program{Name: "etcd"}, nil
	}
	flags, err := combine(fromFlags(p.Command[1:]), p.Env, p.Dir, os.ReadFile)
	return Program{Name: "etcd", Flags: flags.below(p.Dir)}, err
}

func (d *discovery) file(path string) ([]byte, error) {
	return os.ReadFile(filepath.Join(d.o.Root, path))
}

// below completes the relative paths of files.
func (s settings) below(dir string) settings {
	for name, value := range s {
		if value != "" && !filepath.IsAbs(value) && (strings.HasSuffix(name, "file") || strings.HasSuffix(name, "kubeconfig")) {
			s[name] = absolute(dir, value)
		}
	}
	return s
}

// started notes since when programs run.
func started(list []Program) {
	table, err := processes("/proc")
	if err != nil {
		return // then nothing is known of what runs
	}
	pids := map[string][]int{}
	for _, p := range table {
		name := filepath.Base(p.command[0])
		pids[name] = append(pids[name], p.pid)
	}
	for i, p := range list {
		if found := pids[p.Name]; len(found) == 1 {
			list[i].Since = node.StartOf(found[0])
		}
	}
}
