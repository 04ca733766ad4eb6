// Package unitfile reads systemd services from their files (systemd.unit(5), systemd.service(5),
// systemd.exec(5)). It does not query systemd, so it also works on a copy of a host's files: root is
// the directory that holds them, or "" for the host itself.
package unitfile

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Unit is a service as its files define it.
type Unit struct {
	Name string
	// Masked is true if the unit's file is a link to /dev/null. Only its drop-ins are read.
	Masked bool
	// Lines are the assignments in its [Service] sections, and Start is their result.
	Lines [][2]string
	Start cmdline.Start
	// EnvFiles is the result of reading its environment files, and Env is the complete environment.
	EnvFiles EnvFiles
	Env      []string
}

// Command returns the unit's command with variables expanded. If a shell starts etcd, it returns
// etcd's command. A masked unit has none.
func (u Unit) Command() []string {
	if u.Masked {
		return nil
	}
	argv := cmdline.Expand(u.Start.Argv, u.Env)
	if inner := cmdline.InsideShell(argv, u.Env); inner != nil {
		return inner
	}
	return argv
}

// Program returns the base name of the command's first word, or "" if there is no command.
func (u Unit) Program() string {
	if argv := u.Command(); len(argv) > 0 {
		return filepath.Base(argv[0])
	}
	return ""
}

// Dir returns the unit's working directory.
func (u Unit) Dir() string {
	if !filepath.IsAbs(u.Start.Dir) {
		return "/"
	}
	return u.Start.Dir
}

// All returns the readable services by name. It includes the enabled instances of templates, such as
// etcd@main.service for etcd@.service.
func All(root, hostname string) ([]Unit, error) {
	var names []string
	for _, dir := range dirs() {
		dir = filepath.Join(root, dir)
		if _, err := os.ReadDir(dir); err != nil && !os.IsNotExist(err) {
			return nil, i18n.Errorf("read unit files: %w", err)
		}
		for _, pattern := range []string{"*.service", "*.wants/*@*.service", "*.requires/*@*.service"} {
			found, _ := fs.Glob(os.DirFS(dir), pattern) // the pattern is valid
			for _, f := range found {
				names = append(names, filepath.Base(f))
			}
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	var all []Unit
	for _, name := range names {
		if isAlias(root, name, names) {
			continue
		}
		if u, err := Load(root, hostname, name); err == nil && !strings.HasSuffix(name, "@.service") {
			all = append(all, u)
		}
	}
	return all, nil
}

// isAlias reports whether a unit's file is a link to another of the named units, as Alias= creates it.
func isAlias(root, name string, names []string) bool {
	for _, dir := range dirs() {
		target, err := os.Readlink(filepath.Join(root, dir, name))
		if !os.IsNotExist(err) {
			target = filepath.Base(target)
			return target != name && !strings.HasSuffix(target, "@.service") && slices.Contains(names, target)
		}
	}
	return false
}

// Load finds and reads a service. It skips unreadable drop-ins.
func Load(root, hostname, name string) (Unit, error) {
	files := Files(root, name)
	if len(files) == 0 {
		return Unit{}, fs.ErrNotExist
	}
	unreadable := func(dropIn string) bool {
		_, err := os.ReadFile(dropIn)
		return err != nil
	}
	return Read(root, hostname, name, append(files[:1], slices.DeleteFunc(files[1:], unreadable)...))
}

// Read reads a service from its main file and its drop-ins, whose paths already include root.
func Read(root, hostname, name string, files []string) (Unit, error) {
	u := Unit{Name: name, Masked: files[0] == os.DevNull}
	for _, f := range files {
		b, err := os.ReadFile(f)
		if err != nil {
			return Unit{}, err
		}
		u.Lines = append(u.Lines, cmdline.Service(string(b))...)
	}
	u.Start = cmdline.ReadStart(u.Lines, cmdline.Specifiers(name, hostname))
	u.EnvFiles = ReadEnvFiles(root, u.Start.EnvFiles)
	u.Env = u.Start.Environment(slices.Concat(u.Start.Env, u.EnvFiles.Variables))
	return u, nil
}

// Files returns the paths of a service's main file and drop-ins, including root. It returns none if
// there is no main file.
func Files(root, name string) []string {
	names := []string{name}
	if prefix, instance, ok := strings.Cut(name, "@"); ok && instance != ".service" {
		names = append(names, prefix+"@.service")
	}
	for _, n := range names {
		for _, dir := range dirs() {
			path := filepath.Join(root, dir, n)
			if target, _ := os.Readlink(path); target == os.DevNull {
				path = target
			} else if filepath.IsAbs(target) {
				path = filepath.Join(root, target)
			}
			if _, err := os.Stat(path); err == nil {
				return append([]string{path}, dropIns(root, names)...)
			}
		}
	}
	return nil
}

// dirs returns the directories that hold unit files, in order of precedence.
func dirs() []string {
	return []string{"/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}
}

// dropIns lists NAME.d/*.conf in the order that systemd reads them. They are sorted by file name, and
// a file hides one of the same name in a later directory.
func dropIns(root string, names []string) (out []string) {
	for _, dir := range dirs() {
		for _, name := range names {
			found, _ := filepath.Glob(filepath.Join(root, dir, name+".d", "*.conf"))
			out = append(out, found...)
		}
	}
	slices.SortStableFunc(out, func(a, b string) int { return strings.Compare(filepath.Base(a), filepath.Base(b)) })
	return slices.CompactFunc(out, func(a, b string) bool { return filepath.Base(a) == filepath.Base(b) })
}

// EnvFiles is the result of reading environment files.
type EnvFiles struct {
	// Variables are the NAME=VALUE entries of the files in Paths.
	Variables, Paths []string
	// Missing describes the files that are unreadable, or are required and do not exist.
	Missing []i18n.Text
	// Err is the error from the first file that exists but is unreadable.
	Err error
}

// ReadEnvFiles reads the files that match the patterns of EnvironmentFile=.
func ReadEnvFiles(root string, patterns []string) (e EnvFiles) {
	for _, pattern := range patterns {
		pattern, optional := strings.CutPrefix(pattern, "-")
		paths, _ := filepath.Glob(filepath.Join(root, pattern))
		if len(paths) == 0 && !optional {
			e.Missing = append(e.Missing, i18n.Textf("%s (not found)", pattern))
		}
		for _, path := range paths {
			b, err := os.ReadFile(path)
			if err != nil {
				e.Missing, e.Err = append(e.Missing, i18n.Textf("%s (not readable)", pattern)), cmp.Or(e.Err, err)
				continue
			}
			e.Variables, e.Paths = append(e.Variables, cmdline.EnvFile(string(b))...), append(e.Paths, path)
		}
	}
	return e
}
