package config

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

const identityComment = "The cluster's identity, as recorded by `salvor init`. `salvor init --new-cluster` records it again."

// SaveIdentity replaces or adds the identity in a configuration file. All other lines,
// comments included, stay as they are.
func SaveIdentity(path string, id cluster.RecordedIdentity) error {
	want, err := Load(path)
	if err != nil {
		return err
	}
	want.Identity = id
	if err := rewriteIdentity(path, want); err != nil {
		return i18n.Errorf("write configuration %s: %w", path, err)
	}
	return nil
}

// rewriteIdentity writes updated.Identity into the file, unless that edit would change anything else.
func rewriteIdentity(path string, updated cluster.Config) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if text, err = withIdentity(text, updated.Identity); err != nil {
		return err
	}
	if got, err := Parse(path, text); err != nil || !reflect.DeepEqual(got, updated) {
		return i18n.Errorf("cannot edit this YAML layout: set identity.kubeSystemUID to %s by hand, and remove identity.ca and identity.revision", updated.Identity.KubeSystemUID)
	}
	return durable.WriteFile(path, text, info.Mode().Perm())
}

// withIdentity returns a YAML text with its identity field replaced, or appended if it has none.
func withIdentity(text []byte, id cluster.RecordedIdentity) ([]byte, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, err
	}
	var field bytes.Buffer
	if err := writeField(&field, "identity", id); err != nil {
		return nil, err
	}
	lines := strings.SplitAfter(string(text), "\n")
	for pair := range slices.Chunk(doc.Content[0].Content, 2) {
		if key, value := pair[0], pair[1]; key.Value == "identity" {
			return []byte(strings.Join(slices.Replace(lines, key.Line-1, lastLine(value), field.String()), "")), nil
		}
	}
	return fmt.Appendf(nil, "%s\n\n%s%s", bytes.TrimRight(text, "\n"), comment(identityComment, ""), &field), nil
}

func lastLine(n *yaml.Node) int {
	last := n.Line
	for _, c := range n.Content {
		last = max(last, lastLine(c))
	}
	return last
}

func (v *validator) checkIdentity() {
	id := v.cfg.Identity
	if id != (cluster.RecordedIdentity{}) && strings.TrimSpace(id.KubeSystemUID) == "" {
		v.add([]any{"identity", "kubeSystemUID"}, "is required; remove the section, then run `salvor init --new-cluster`")
	}
	if id.Revision < 0 {
		v.add([]any{"identity", "revision"}, "must not be negative")
	}
}
