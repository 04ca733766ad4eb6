package kube

import (
	"bytes"
	"errors"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// YAML encodes an object as YAML, with its fields sorted by name.
func YAML(object map[string]any) ([]byte, error) {
	var b bytes.Buffer
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	e.CompactSeqIndent()
	if err := errors.Join(e.Encode(object), e.Close()); err != nil {
		return nil, i18n.Errorf("encode YAML: %w", err)
	}
	return b.Bytes(), nil
}
