package k3s

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// DropInDir returns the directory whose files k3s reads after ConfigFile, in order of their names.
func (s Settings) DropInDir() string { return s.ConfigFile + ".d" }

// readConfigFiles applies the configuration file and its drop-ins, all of which are optional
// (pkg/configfilearg/parser.go in k3s). It returns the first error.
func (s *Settings) readConfigFiles() (first error) {
	files := []string{s.ConfigFile}
	entries, err := os.ReadDir(filepath.Join(s.root, s.DropInDir()))
	if !errors.Is(err, fs.ErrNotExist) {
		first = err
	}
	for _, e := range entries {
		if ext := strings.ToLower(filepath.Ext(e.Name())); !e.IsDir() && (ext == ".yaml" || ext == ".yml") {
			files = append(files, filepath.Join(s.DropInDir(), e.Name()))
		}
	}
	for _, file := range files {
		text, err := os.ReadFile(filepath.Join(s.root, file))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		s.Files = append(s.Files, file)
		first = cmp.Or(first, err, s.applyConfig(file, text))
	}
	return first
}

// applyConfig applies one file. A key replaces the values from earlier files, unless it ends in "+".
func (s *Settings) applyConfig(file string, text []byte) error {
	var document yaml.Node
	if err := yaml.Unmarshal(text, &document); err != nil {
		// The parser quotes an unknown anchor, which may be a token that begins with an asterisk.
		reason, _, _ := strings.Cut(err.Error(), "anchor '")
		return i18n.Errorf("%s is not valid YAML: %s", file, strings.TrimSpace(strings.TrimPrefix(reason, "yaml:")))
	}
	if len(document.Content) == 0 || document.Content[0].ShortTag() == "!!null" {
		return nil
	}
	if document.Content[0].Kind != yaml.MappingNode {
		return i18n.Errorf("%s must consist of lines of the form `name: value`", file)
	}
	for pair := range slices.Chunk(document.Content[0].Content, 2) {
		name, appends := strings.CutSuffix(pair[0].Value, "+")
		name = longName(name)
		if !appends {
			s.all = slices.DeleteFunc(s.all, func(o Setting) bool { return o.Name == name && o.Origin == FromConfig })
		}
		values := []*yaml.Node{cmp.Or(pair[1].Alias, pair[1])}
		if values[0].Kind == yaml.SequenceNode {
			values = values[0].Content
		}
		for _, v := range values {
			s.all = append(s.all, Setting{Name: name, Value: scalar(cmp.Or(v.Alias, v)), File: file, Origin: FromConfig})
		}
	}
	return nil
}

// scalar returns a value as k3s passes it to the flag. k3s parses YAML 1.1, in which "yes" is true.
func scalar(n *yaml.Node) string {
	if n.ShortTag() == "!!null" {
		return ""
	}
	if n.Style == 0 && slices.Contains([]string{"y", "yes", "on"}, strings.ToLower(n.Value)) {
		return "true"
	}
	return strings.TrimSpace(n.Value)
}
