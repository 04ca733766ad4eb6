package k3s

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
)

// Settings are those of a unit's next start. They include secrets, so never print them.
type Settings struct {
	Unit string
	Role Role
	// Program is the k3s binary in the unit's command.
	Program string
	// ConfigFile is the main configuration file. It need not exist.
	ConfigFile string
	// Files are the existing unit, environment and configuration files, with their drop-ins.
	Files []string

	root, hostname, dir string
	env                 []string
	all                 []Setting // by increasing precedence
}

// Setting is one value of a flag.
type Setting struct {
	// Name is the flag's long name, without dashes.
	Name, Value string
	// File is the file that sets it.
	File   string
	Origin Origin
}

// Origin is the way in which a setting is given. A higher one takes precedence.
type Origin int

// The origins.
const (
	FromEnvironment Origin = iota + 1
	FromConfig
	FromFlag
)

// All returns the settings of a flag by increasing precedence. It omits the values that a later
// configuration file replaces.
func (s Settings) All(name string) []Setting {
	return slices.DeleteFunc(slices.Clone(s.all), func(o Setting) bool { return o.Name != name })
}

// Get returns the setting of a flag that takes effect, or the zero Setting.
func (s Settings) Get(name string) Setting {
	if all := s.All(name); len(all) > 0 {
		return all[len(all)-1]
	}
	return Setting{}
}

// Value returns the value of a flag, or "" if it is not set.
func (s Settings) Value(name string) string { return s.Get(name).Value }

// Values returns the values of a repeatable flag. It does not split them at commas.
func (s Settings) Values(name string) (out []string) {
	for _, o := range s.All(name) {
		out = append(out, o.Value)
	}
	return out
}

// list returns the values of a repeatable flag, split at commas.
func (s Settings) list(name string) []string {
	return strings.Fields(strings.ReplaceAll(strings.Join(s.Values(name), " "), ",", " "))
}

// Bool reports whether a flag is true.
func (s Settings) Bool(name string) bool {
	on, _ := strconv.ParseBool(s.Value(name))
	return on
}

// Path returns the value of a flag as an absolute path, or "" if it is not set.
func (s Settings) Path(name string) string { return s.absolute(s.Value(name)) }

// Args returns the flags that a setting such as "etcd-arg" passes to its component, without dashes.
func (s Settings) Args(name string) map[string]string {
	out := map[string]string{}
	for _, arg := range s.Values(name) {
		flag, value, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if !hasValue {
			value = "true"
		}
		out[flag] = value
	}
	return out
}

// Env returns the value of a variable in the unit's environment.
func (s Settings) Env(variable string) string { return cmdline.Lookup(s.env, variable) }

func (s Settings) absolute(path string) string {
	if path == "" {
		return ""
	}
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(s.dir, path)
}

// content returns a file's text without surrounding white space, or "" if it is unreadable.
func (s Settings) content(path string) string {
	text, _ := os.ReadFile(filepath.Join(s.root, path))
	return strings.TrimSpace(string(text))
}

func (s Settings) exists(path string) bool {
	_, err := os.Stat(filepath.Join(s.root, path))
	return err == nil
}
