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

// Files are those in which a setting of the member may stand.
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

// scripts is the text of what a shell runs between systemd and etcd.
func (s Start) scripts() string {
	text := ""
	if at := cmdline.Script(s.argv); at >= 0 {
		text = strings.Join(s.argv[:at+1], "\n") // with the variables of a launcher
	}
	if b, err := os.ReadFile(s.wrapper); err == nil { // else the program itself cannot be read either
		text += "\n" + string(b)
	}
	return text
}

// shellText is that with the files that it reads, and without comments.
func (s Start) shellText() string {
	text := s.scripts()
	for _, f := range s.sourced() {
		if b, err := os.ReadFile(f); err == nil {
			text += "\n" + string(b)
		}
	}
	return regexp.MustCompile(`(?m)^\s*#.*$`).ReplaceAllString(text, "")
}

// sourced are the files that those scripts read as a part of themselves.
func (s Start) sourced() []string {
	var out []string
	for _, m := range regexp.MustCompile(`(?m)^(?:[^#\n]*[\s;&])?(?:\.|source)[ \t]+["']?(/[^\s"';&]+)`).FindAllStringSubmatch(s.scripts(), -1) {
		if f, ok := s.onHost(m[1]); ok && exists(f) {
			out = append(out, f)
		}
	}
	return out
}

// configFile is the host's path of etcd's configuration file; empty without one.
// Beside it, etcd itself takes neither flags nor its environment.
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

// settings gives the value that each flag would have, as far as the files say.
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
