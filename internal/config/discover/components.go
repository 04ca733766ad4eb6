package discover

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

// Component is a control plane component, as configured by the files on this host.
type Component struct {
	// Name is the name of its binary, such as "kube-apiserver".
	Name string
	// Source is the manifest or unit that starts it. It is empty for a process that Salvor starts.
	Source string
	// Flags are its settings by flag name, without dashes, whether they come from the command line, the
	// environment or a configuration file. Paths are host paths.
	Flags map[string]string
	// Since is when it was started. It is zero if it is not running, or if several processes have its
	// name.
	Since time.Time
}

// KubeletBinary is the name of the kubelet's binary.
const KubeletBinary = "kubelet"

// Components returns the control plane components that a host's static pods and systemd units
// define, whether or not they are running. It includes static pods that Salvor has disabled. root
// is prefixed to every path. If it is set, running processes are ignored. If some components cannot
// be read, Components returns the rest along with an error.
func Components(root string) ([]Component, error) {
	host, err := os.Hostname()
	if err != nil {
		return nil, i18n.Errorf("read the hostname: %w", err)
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
	var out []Component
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
		out = append(out, Component{Name: name, Source: p.file, Flags: p.onHost(flags)})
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
		out = append(out, Component{Name: program, Source: name, Flags: flags.resolvePaths(u.dir)})
	}
	if conf.Found {
		flags := settings(maps.Clone(conf.Flags))
		if flags == nil {
			flags = settings{}
		}
		for name, value := range map[string]string{"tls-cert-file": conf.Certificate, "tls-private-key-file": conf.Key, "port": conf.Port, "client-ca-file": conf.ClientCA} {
			flags[name] = value
		}
		out = append(out, Component{Name: KubeletBinary, Source: cmp.Or(d.kubeletUnit(), cluster.DefaultKubelet), Flags: flags})
	}
	if root == "" {
		setStartTimes(out)
	}
	return out, errors.Join(wrong...)
}

// ComponentOf returns the component for a member that runs as an ordinary process.
func ComponentOf(p cluster.Process) (Component, error) {
	if len(p.Command) == 0 {
		return Component{Name: "etcd"}, nil
	}
	flags, err := combine(fromFlags(p.Command[1:]), p.Env, p.Dir, os.ReadFile)
	return Component{Name: "etcd", Flags: flags.resolvePaths(p.Dir)}, err
}

func (d *discovery) file(path string) ([]byte, error) {
	return os.ReadFile(filepath.Join(d.o.Root, path))
}

// resolvePaths makes the relative file paths in s absolute, in place.
func (s settings) resolvePaths(dir string) settings {
	for name, value := range s {
		if value != "" && !filepath.IsAbs(value) && (strings.HasSuffix(name, "file") || strings.HasSuffix(name, "kubeconfig")) {
			s[name] = absolute(dir, value)
		}
	}
	return s
}

// setStartTimes sets Since for the components that are running.
func setStartTimes(list []Component) {
	table, err := processes("/proc")
	if err != nil {
		return // the start times stay unknown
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
