package config

import (
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/spelling"
)

type problem struct {
	// path leads to the value: field names and list indices.
	path []any
	text i18n.Text
	// line is set by the field check. For other problems, it is looked up from path.
	line int
}

func (p problem) Error() string { return p.Text().String() }

// Text returns the message, prefixed with the path of the field.
func (p problem) Text() i18n.Text {
	if len(p.path) == 0 {
		return p.text
	}
	return i18n.Textf("%s: %s", pathName(p.path), p.text)
}

// pathName formats a path as in "hosts[0].name".
func pathName(path []any) string {
	var b strings.Builder
	for _, step := range path {
		switch s := step.(type) {
		case int:
			fmt.Fprintf(&b, "[%d]", s)
		default:
			if b.Len() > 0 {
				b.WriteByte('.')
			}
			fmt.Fprint(&b, s)
		}
	}
	return b.String()
}

// subPath returns a copy of a field's path with more steps appended.
func subPath(path []any, more ...any) []any { return append(slices.Clone(path), more...) }

// lineOf returns the line of a problem's value, or of its nearest ancestor that is in the file.
func lineOf(root *yaml.Node, p problem) int {
	if p.line > 0 {
		return p.line
	}
	n, line := root, root.Line
	for _, step := range p.path {
		n = deref(n)
		next := (*yaml.Node)(nil)
		switch s := step.(type) {
		case int:
			if n.Kind == yaml.SequenceNode && s < len(n.Content) {
				next = n.Content[s]
				line = next.Line
			}
		case string:
			for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
				if n.Content[i].Value == s {
					next, line = n.Content[i+1], n.Content[i].Line
				}
			}
		}
		if next == nil {
			return line
		}
		n = next
	}
	return line
}

func deref(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode && n.Alias != nil {
		return n.Alias
	}
	return n
}

// checkFields checks a document against the configuration's Go type. Every field must be known, and
// every value must have the right type.
func checkFields(root *yaml.Node) []problem {
	c := fieldCheck{}
	c.checkValue(root, reflect.TypeFor[cluster.Config](), nil)
	return c.problems
}

type fieldCheck struct{ problems []problem }

func (c *fieldCheck) add(n *yaml.Node, path []any, format string, args ...any) {
	c.problems = append(c.problems, problem{path: path, text: i18n.Textf(format, args...), line: n.Line})
}

// checkValue records a problem if a YAML node cannot be decoded into type t.
func (c *fieldCheck) checkValue(n *yaml.Node, t reflect.Type, path []any) {
	if len(c.problems) > maxProblems {
		return
	}
	n = deref(n)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if n.Tag == "!!null" {
		return // same as an absent field
	}
	if text, ok := reflect.New(t).Interface().(encoding.TextUnmarshaler); ok {
		c.checkText(n, text, path)
		return
	}
	switch t.Kind() {
	case reflect.Struct:
		c.checkMapping(n, t, path)
	case reflect.Slice:
		if n.Kind != yaml.SequenceNode {
			c.add(n, path, "must be a list")
			return
		}
		for i, item := range n.Content {
			c.checkValue(item, t.Elem(), subPath(path, i))
		}
	case reflect.Bool:
		if n.Kind != yaml.ScalarNode || n.Tag != "!!bool" {
			c.add(n, path, "must be true or false")
		}
	case reflect.Int, reflect.Int64:
		if n.Kind != yaml.ScalarNode || n.Tag != "!!int" {
			c.add(n, path, "must be an integer")
		}
	case reflect.String:
		if n.Kind != yaml.ScalarNode {
			c.add(n, path, "must be a string, not a %s", kindName(n.Kind))
		}
	}
}

func (c *fieldCheck) checkText(n *yaml.Node, into encoding.TextUnmarshaler, path []any) {
	if n.Kind != yaml.ScalarNode {
		c.add(n, path, "must be a string, not a %s", kindName(n.Kind))
		return
	}
	if err := into.UnmarshalText([]byte(n.Value)); err != nil {
		c.add(n, path, "%s", err)
	}
}

func kindName(k yaml.Kind) i18n.Text {
	if k == yaml.SequenceNode {
		return i18n.Textf("list")
	}
	return i18n.Textf("mapping")
}

// checkMapping checks the fields of a YAML mapping against the struct type t.
func (c *fieldCheck) checkMapping(n *yaml.Node, t reflect.Type, path []any) {
	if n.Kind != yaml.MappingNode {
		c.add(n, path, "must be a mapping with the fields %s", strings.Join(fieldNames(t), ", "))
		return
	}
	seen := map[string]int{}
	for i := 0; i+1 < len(n.Content) && len(c.problems) <= maxProblems; i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		if first, twice := seen[key.Value]; twice {
			c.add(key, path, "duplicate field %q, first set on line %d", key.Value, first)
			continue
		}
		seen[key.Value] = key.Line
		f, ok := fieldByName(t, key.Value)
		if !ok {
			c.add(key, path, "unknown field %q: %s", key.Value, suggestion(key.Value, t))
			continue
		}
		c.checkValue(value, f.Type, subPath(path, key.Value))
	}
}

func yamlName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
	return name
}

// yamlFields returns the fields of a struct that can be set in the file.
func yamlFields(t reflect.Type) []reflect.StructField {
	return slices.DeleteFunc(slices.Collect(t.Fields()), func(f reflect.StructField) bool { return yamlName(f) == "-" })
}

func fieldNames(t reflect.Type) []string {
	var names []string
	for _, f := range yamlFields(t) {
		names = append(names, yamlName(f))
	}
	return names
}

func fieldByName(t reflect.Type, name string) (reflect.StructField, bool) {
	for f := range t.Fields() {
		if yamlName(f) == name && name != "-" {
			return f, true
		}
	}
	return reflect.StructField{}, false
}

// suggestion proposes the most similar known field, or lists all of them if none is similar.
func suggestion(name string, t reflect.Type) i18n.Text {
	names := fieldNames(t)
	best, distance := "", len(name)/2+2
	for _, n := range names {
		if d := spelling.Distance(normalize(name), normalize(n)); d < distance {
			best, distance = n, d
		}
	}
	if best != "" {
		return i18n.Textf("did you mean %q?", best)
	}
	return i18n.Textf("valid fields are %s", strings.Join(names, ", "))
}

// normalize makes spellings such as data-dir, data_dir and DataDir equal.
func normalize(s string) string {
	return strings.ToLower(strings.NewReplacer("-", "", "_", "").Replace(s))
}
