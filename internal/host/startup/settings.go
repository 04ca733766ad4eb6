package startup

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/etcdflags"
)

// Files returns the files that can contain the member's settings.
func (s Start) Files() []string {
	all := slices.Clone(s.files)
	for _, f := range []string{s.configFile(), s.wrapper} {
		if f != "" {
			all = append(all, f)
		}
	}
	for _, f := range s.sourcedFiles() {
		if !slices.Contains(all, f) {
			all = append(all, f)
		}
	}
	return all
}

// scripts returns the text of the shell scripts that run before etcd.
func (s Start) scripts() string {
	text := ""
	if at := cmdline.ScriptIndex(s.argv); at >= 0 {
		text = strings.Join(s.argv[:at+1], "\n") // includes a launcher's variable assignments
	}
	if b, err := os.ReadFile(s.wrapper); err == nil { // an unreadable wrapper is skipped
		text += "\n" + string(b)
	}
	return text
}

// shellText returns the scripts and the files that they source, without comments.
func (s Start) shellText() string {
	text := s.scripts()
	for _, f := range s.sourcedFiles() {
		if b, err := os.ReadFile(f); err == nil {
			text += "\n" + string(b)
		}
	}
	return regexp.MustCompile(`(?m)^\s*#.*$`).ReplaceAllString(text, "")
}

func (s Start) sourcedFiles() []string {
	var out []string
	for _, m := range regexp.MustCompile(`(?m)^(?:[^#\n]*[\s;&])?(?:\.|source)[ \t]+["']?(/[^\s"';&]+)`).FindAllStringSubmatch(s.scripts(), -1) {
		if f, ok := s.onHost(m[1]); ok && exists(f) {
			out = append(out, f)
		}
	}
	return out
}

// args returns etcd's arguments, as far as they are known.
func (s Start) args() []string { return s.etcdArgv[min(1, len(s.etcdArgv)):] }

// configFile returns the host path of etcd's configuration file, or "" if there is none. When it has
// one, etcd ignores its other flags and its environment.
func (s Start) configFile() string {
	file := etcdflags.ConfigFile(s.args(), s.env, s.dir)
	if file != "" {
		file, _ = s.onHost(file)
	}
	return file
}

// settings returns the effective value of each flag, as far as the files determine it.
func (s Start) settings() (etcdflags.Settings, error) {
	set, err := etcdflags.Read(s.args(), s.env, s.dir, func(string) ([]byte, error) { return os.ReadFile(s.configFile()) })
	if err != nil || len(s.etcdArgv) == 0 || cmdline.IsEtcd(s.etcdArgv[0]) {
		return set, err
	}
	// A program that embeds etcd may apply its flags in addition to the configuration file.
	all := etcdflags.FromCommand(s.args(), s.env)
	maps.Copy(all, set)
	return all, nil
}
