package startup

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// Files returns the files that can contain the member's settings.
func (s Start) Files() []string {
	all := slices.Clone(s.files)
	for _, f := range []string{s.configFile(), s.wrapper} {
		if f != "" {
			all = append(all, f)
		}
	}
	for _, f := range s.sourced() {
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
	for _, f := range s.sourced() {
		if b, err := os.ReadFile(f); err == nil {
			text += "\n" + string(b)
		}
	}
	return regexp.MustCompile(`(?m)^\s*#.*$`).ReplaceAllString(text, "")
}

// sourced returns the files that the scripts source.
func (s Start) sourced() []string {
	var out []string
	for _, m := range regexp.MustCompile(`(?m)^(?:[^#\n]*[\s;&])?(?:\.|source)[ \t]+["']?(/[^\s"';&]+)`).FindAllStringSubmatch(s.scripts(), -1) {
		if f, ok := s.onHost(m[1]); ok && exists(f) {
			out = append(out, f)
		}
	}
	return out
}

// configFile returns the host path of etcd's configuration file, or "" if there is none. When it has
// one, etcd ignores its other flags and its environment.
func (s Start) configFile() string {
	file := ""
	if len(s.etcd) > 0 {
		file = cmdline.Flags(s.etcd[1:])["config-file"]
	}
	if file == "" {
		file = cmdline.Lookup(s.env, "ETCD_CONFIG_FILE")
	}
	if file == "" {
		return ""
	}
	if !filepath.IsAbs(file) {
		file = filepath.Join(s.dir, file)
	}
	file, _ = s.onHost(file)
	return file
}

// settings returns the effective value of each flag, as far as the files determine it.
func (s Start) settings() (map[string]string, error) {
	out := map[string]string{}
	file := s.configFile()
	if file == "" || len(s.etcd) > 0 && !cmdline.IsEtcd(s.etcd[0]) {
		for _, e := range s.env {
			if _, value, _ := strings.Cut(e, "="); cmdline.FlagOf(e) != "" && value != "" {
				out[cmdline.FlagOf(e)] = value
			}
		}
		if len(s.etcd) > 0 {
			maps.Copy(out, cmdline.Flags(s.etcd[1:]))
		}
	}
	if file == "" {
		return out, nil
	}
	b, err := os.ReadFile(file)
	if err != nil {
		return nil, i18n.Errorf("read etcd's configuration file: %w", err)
	}
	fields, err := staticpod.Fields(b)
	if err != nil {
		return nil, i18n.Errorf("read etcd's configuration file %s: %w", file, err)
	}
	for name, value := range fields {
		if _, nested := value.(map[string]any); !nested && value != nil {
			out[name] = fmt.Sprint(value)
		}
	}
	return out, nil
}
