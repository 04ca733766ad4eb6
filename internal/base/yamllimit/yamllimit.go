// Package yamllimit rejects YAML that would take too much time or memory to decode.
package yamllimit

import (
	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// MaxFile is the size limit of a YAML file, in bytes.
const MaxFile = 1 << 20

// The limits after aliases are expanded. The decoder compares every key of a mapping with every other.
const (
	maxValues = 200_000
	maxText   = 4 << 20
	maxKeys   = 1000
	maxDepth  = 100
)

// Budget counts the documents of one file. Its zero value is ready to use.
type Budget struct{ values, text int }

// Add counts a document. If that exceeds a limit, it returns an error and the line at which it did.
func (b *Budget) Add(document *yaml.Node) (line int, err error) { return b.add(document, 0) }

func (b *Budget) add(n *yaml.Node, depth int) (line int, err error) {
	b.values, b.text = b.values+1, b.text+len(n.Value)
	switch {
	case b.values > maxValues || b.text > maxText:
		return n.Line, i18n.Errorf("with its aliases expanded, the file exceeds the limit of %d values or %s", maxValues, i18n.Size(maxText))
	case depth > maxDepth:
		return n.Line, i18n.Errorf("values are nested more than %d levels deep", maxDepth)
	case n.Kind == yaml.MappingNode && len(n.Content) > 2*maxKeys:
		return n.Line, i18n.Errorf("a mapping has %d keys, but the limit is %d", len(n.Content)/2, maxKeys)
	case n.Alias != nil:
		_, err := b.add(n.Alias, depth+1)
		return n.Line, err
	}
	for _, child := range n.Content {
		if line, err := b.add(child, depth+1); err != nil {
			return line, err
		}
	}
	return 0, nil
}
