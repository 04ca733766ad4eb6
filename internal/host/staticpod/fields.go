package staticpod

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Fields reads a mapping as the library of a kubelet does, with which etcd reads its
// configuration file too (sigs.k8s.io/yaml): of a key that stands twice the last counts,
// in whatever case, and yes, on, no and off are booleans. The keys are in lower case.
func Fields(text []byte) (map[string]any, error) {
	var doc yaml.Node
	fields := map[string]any{}
	if err := yaml.Unmarshal(text, &doc); err != nil || doc.IsZero() {
		return fields, err
	}
	plain(&doc)
	lastCounts(&doc)
	err := doc.Decode(&fields)
	if fields == nil {
		fields = map[string]any{}
	}
	return fields, err
}

// plain puts keys into lower case, and spells the booleans of YAML 1.1 as 1.2 does.
func plain(n *yaml.Node) {
	for i, c := range n.Content {
		switch word := strings.ToLower(c.Value); {
		case n.Kind == yaml.MappingNode && i%2 == 0:
			c.Value = word
		case c.Kind != yaml.ScalarNode || c.Style != 0:
			plain(c)
		case slices.Contains([]string{"y", "yes", "on"}, word):
			c.Tag, c.Value = "!!bool", "true"
		case slices.Contains([]string{"n", "no", "off"}, word):
			c.Tag, c.Value = "!!bool", "false"
		}
	}
}
