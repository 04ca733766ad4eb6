package config

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

const identityComment = "The cluster's identity, as recorded by `salvor setup init`. `salvor setup init --new-cluster` records it again."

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
	if text, err = withSection(text, section{field: "identity", comment: identityComment, value: updated.Identity}); err != nil {
		return err
	}
	if got, err := Parse(path, text); err != nil || !reflect.DeepEqual(got, updated) {
		return i18n.Errorf("cannot edit this YAML layout: set identity.kubeSystemUID to %s by hand, and remove identity.ca and identity.revision", updated.Identity.KubeSystemUID)
	}
	return durable.WriteFile(path, text, info.Mode().Perm())
}

func (v *validator) checkIdentity() {
	id := v.cfg.Identity
	if id != (cluster.RecordedIdentity{}) && strings.TrimSpace(id.KubeSystemUID) == "" {
		v.add([]any{"identity", "kubeSystemUID"}, "is required; remove the section, then run `salvor setup init --new-cluster`")
	}
	if id.Revision < 0 {
		v.add([]any{"identity", "revision"}, "must not be negative")
	}
}
