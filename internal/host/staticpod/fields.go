package staticpod

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Fields decodes a YAML mapping as sigs.k8s.io/yaml does, which both the kubelet and etcd use. Keys are
// case-insensitive, the last of duplicate keys wins, and yes, on, no and off are booleans. The
// returned keys are in lower case.
func Fields(text []byte) (map[string]any, error) {
	var doc yaml.Node
	fields := map[string]any{}
	if err := yaml.Unmarshal(text, &doc); err != nil || doc.IsZero() {
		return fields, err
	}
	normalize(&doc)
	dropDuplicateKeys(&doc)
	err := doc.Decode(&fields)
	if fields == nil {
		fields = map[string]any{}
	}
	return fields, err
}

// normalize converts keys to lower case, and YAML 1.1 booleans to their YAML 1.2 spelling.
func normalize(n *yaml.Node) {
	for i, c := range n.Content {
		word := strings.ToLower(c.Value)
		switch {
		case n.Kind == yaml.MappingNode && i%2 == 0:
			c.Value = word
		case c.Kind != yaml.ScalarNode || c.Style != 0:
			normalize(c)
		case slices.Contains([]string{"y", "yes", "on"}, word):
			c.Tag, c.Value = "!!bool", "true"
		case slices.Contains([]string{"n", "no", "off"}, word):
			c.Tag, c.Value = "!!bool", "false"
		}
	}
}
