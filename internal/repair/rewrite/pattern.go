package rewrite

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Pattern matches the objects of a kind, or those with a name.
type Pattern struct {
	kind            recreate.KindName
	namespace, name string
	// typed is the flag with its value, for messages.
	typed string
}

func (p Pattern) matches(r worklist.Ref) bool {
	return p.kind.Matches(r) && cmp.Or(p.namespace, r.Namespace) == r.Namespace && cmp.Or(p.name, r.Name) == r.Name
}

// Patterns match an object if any of them does.
type Patterns []Pattern

// ParsePatterns parses the values of a flag, each of the form KIND, KIND/NAME or KIND/NAMESPACE/NAME.
func ParsePatterns(flag string, values []string) (all Patterns, err error) {
	for _, value := range values {
		parts := strings.Split(value, "/")
		if len(parts) > 3 || slices.Contains(parts, "") {
			return nil, i18n.Errorf("invalid %s %q: use KIND, KIND/NAME or KIND/NAMESPACE/NAME", flag, value)
		}
		p := Pattern{kind: recreate.ParseKind(parts[0]), typed: flag + " " + value}
		if len(parts) > 1 {
			p.name = parts[len(parts)-1]
		}
		if len(parts) > 2 {
			p.namespace = parts[1]
		}
		all = append(all, p)
	}
	return all, nil
}

// Match reports whether any pattern matches an object.
func (all Patterns) Match(r worklist.Ref) bool {
	return slices.ContainsFunc(all, func(p Pattern) bool { return p.matches(r) })
}

// Check returns an error for a pattern that matches no object of a source, unless it is a known kind.
func (all Patterns) Check(source iter.Seq[worklist.Ref]) error {
	for _, p := range all {
		_, isKind := p.kind.Builtin()
		found := false
		for r := range source {
			found = found || p.matches(r)
			if r.IsDefinition() && p.kind.MayBe(r.Name) {
				isKind = true
			}
		}
		if isEmptyKind := isKind && p.name == ""; !found && !isEmptyKind {
			return unmatched(p.typed)
		}
	}
	return nil
}

func unmatched(typed string) error {
	return i18n.Errorf("%s matches nothing in the source: correct it or remove it", typed)
}
