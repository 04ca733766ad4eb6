package config

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
)

// Update makes the file at path describe cfg, and creates it if necessary. It rewrites only the
// top-level fields that differ, so the others keep their comments. If anything changes, the old file
// is kept as PATH.old-TIME.
func Update(path string, cfg cluster.Config) error {
	old, err := Load(path)
	if errors.Is(err, fs.ErrNotExist) {
		_, err = Save(path, cfg, SaveOptions{})
		return err
	}
	if err != nil || sameSettings(old, cfg) {
		return err
	}
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return err
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	for i, s := range sections(cfg) {
		if !s.skip && err == nil && !reflect.DeepEqual(s, sections(old)[i]) {
			text, err = withSection(text, s)
		}
	}
	if got, parseErr := Parse(path, text); err != nil || parseErr != nil || !sameSettings(got, cfg) { // anchors or flow style
		_, err = Save(path, cfg, SaveOptions{Force: true})
		return err
	}
	if _, err := keepOld(path); err != nil {
		return err
	}
	return durable.WriteFile(path, text, 0o600)
}

func sameSettings(a, b cluster.Config) bool {
	x, errA := Render(a, nil)
	y, errB := Render(b, nil)
	return errA == nil && errB == nil && bytes.Equal(x, y)
}

// withSection returns a YAML text with one top-level field replaced, or appended if it has none.
func withSection(text []byte, s section) ([]byte, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, err
	}
	var field bytes.Buffer
	if err := writeField(&field, s.field, s.value); err != nil {
		return nil, err
	}
	lines := strings.SplitAfter(string(text), "\n")
	for pair := range slices.Chunk(doc.Content[0].Content, 2) {
		if key, value := pair[0], pair[1]; key.Value == s.field {
			return []byte(strings.Join(slices.Replace(lines, key.Line-1, lastLine(value), field.String()), "")), nil
		}
	}
	return fmt.Appendf(nil, "%s\n\n%s%s", bytes.TrimRight(text, "\n"), comment(s.comment, ""), &field), nil
}

func lastLine(n *yaml.Node) int {
	last := n.Line
	for _, c := range n.Content {
		last = max(last, lastLine(c))
	}
	return last
}
