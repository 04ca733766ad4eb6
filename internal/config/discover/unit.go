package discover

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
)

// unit is a systemd service as its files describe it (systemd.unit(5),
// systemd.service(5), systemd.exec(5)).
type unit struct {
	name string
	// file is the path of the unit's main file.
	file    string
	command []string
	env     []string
	dir     string
	// enabled is true when some target wants the unit.
	enabled bool
	masked  bool
	// missing describes the environment files that could not be read.
	missing []i18n.Text
	// script is true if the command is a script that mentions etcd.
	script bool
}

// units reads all services below root.
func units(root, hostname string) (map[string]unit, error) {
	files, enabled := map[string]string{}, map[string]bool{}
	for _, dir := range node.UnitDirs() {
		entries, err := os.ReadDir(filepath.Join(root, dir))
		if os.IsNotExist(err) {
			continue
		}
		if err != nil {
			return nil, i18n.Errorf("read unit files: %w", err)
		}
		for _, e := range entries {
			name := e.Name()
			if strings.HasSuffix(name, ".wants") || strings.HasSuffix(name, ".requires") {
				wanted, _ := filepath.Glob(filepath.Join(root, dir, name, "*.service"))
				for _, w := range wanted {
					enabled[filepath.Base(w)] = true
				}
			}
			if _, shadowed := files[name]; strings.HasSuffix(name, ".service") && !shadowed && !e.IsDir() {
				files[name] = filepath.Join(dir, name)
			}
		}
	}
	instances(files, enabled)
	all := map[string]unit{}
	for name, file := range files {
		if strings.HasSuffix(name, "@.service") {
			continue
		}
		if u, err := readUnit(root, name, file, hostname); err == nil {
			u.enabled = enabled[name]
			all[name] = u
		}
	}
	return all, nil
}

// instances adds the enabled instances of template units. For example, etcd@.service defines
// etcd@main.service.
func instances(files map[string]string, enabled map[string]bool) {
	for name := range enabled {
		prefix, _, ok := strings.Cut(name, "@")
		if template, has := files[prefix+"@.service"]; ok && has && files[name] == "" {
			files[name] = template
		}
	}
}

func readUnit(root, name, file, hostname string) (unit, error) {
	u := unit{name: name, file: file}
	path := filepath.Join(root, file)
	if target, err := os.Readlink(path); err == nil {
		u.masked = target == "/dev/null"
		if filepath.IsAbs(target) {
			path = filepath.Join(root, target)
		}
	}
	if u.masked {
		return u, nil
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return u, err
	}
	lines := cmdline.Service(string(b))
	for _, drop := range node.DropIns(root, name) {
		if b, err := os.ReadFile(drop); err == nil {
			lines = append(lines, cmdline.Service(string(b))...)
		}
	}
	u.apply(root, lines, cmdline.Specifiers(name, hostname))
	return u, nil
}

// apply processes the assignments in the [Service] section.
func (u *unit) apply(root string, lines [][2]string, spec *strings.Replacer) {
	start := cmdline.ReadStart(lines, spec)
	if u.dir = start.Dir; !filepath.IsAbs(u.dir) {
		u.dir = "/"
	}
	u.env = append(u.env, start.Env...)
	for _, f := range start.EnvFiles {
		u.addEnvFile(root, f)
	}
	u.env = start.Environment(u.env)
	u.setCommand(root, start.Argv)
}

// addEnvFile reads an environment file. Its values override Environment=.
func (u *unit) addEnvFile(root, name string) {
	optional := strings.HasPrefix(name, "-")
	name = strings.TrimPrefix(name, "-")
	paths, _ := filepath.Glob(filepath.Join(root, name))
	for _, p := range paths {
		b, err := os.ReadFile(p)
		if err != nil {
			u.missing = append(u.missing, i18n.Textf("%s (not readable)", name))
			continue
		}
		u.env = append(u.env, cmdline.EnvFile(string(b))...)
	}
	if len(paths) == 0 && !optional {
		u.missing = append(u.missing, i18n.Textf("%s (not found)", name))
	}
}

func (u *unit) setCommand(root string, argv []string) {
	argv = cmdline.Expand(argv, u.env)
	if inner := cmdline.InsideShell(argv, u.env); inner != nil {
		argv = inner
	}
	u.command = argv
	if len(argv) > 0 && filepath.IsAbs(argv[0]) {
		u.script = mentionsEtcd(filepath.Join(root, argv[0]))
	}
}

// mentionsEtcd reports whether a file is a script that mentions etcd.
func mentionsEtcd(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	b := make([]byte, 64<<10)
	n, _ := f.Read(b)
	return strings.HasPrefix(string(b[:n]), "#!") && strings.Contains(string(b[:n]), "etcd")
}

// isEtcd reports whether the unit's own command is an etcd server.
func (u unit) isEtcd() bool {
	switch recognize(u.command, "") {
	case surelyEtcd:
		return true
	case maybeEtcd:
		// There are no open files to confirm it, so rely on flags that only etcd has.
		f := fromFlags(u.command[1:])
		_, peers := f["listen-peer-urls"]
		_, first := f["initial-cluster"]
		return peers || first
	}
	return false
}

// runsEtcd reports whether an etcd process in the unit's cgroup was started by the unit, possibly
// through a wrapper.
func (u unit) runsEtcd() bool { return u.isEtcd() || u.script || strings.Contains(u.name, "etcd") }
