package changes

import (
	"reflect"
	"slices"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/fielddiff"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// isRules reports whether a field is the list of a role's rules. They have no names, but their order has no meaning.
func isRules(r worklist.Ref, f fielddiff.Field) bool {
	return r.Group == worklist.RBACGroup && slices.Equal(f.Path, fielddiff.Path{{Name: "rules"}})
}

// mergeRules makes an edit of a role's rules on a later version, whose other rules stay. It returns false if a rule
// that the edit removes has been changed or removed since.
func mergeRules(role map[string]any, f fielddiff.Field) (map[string]any, bool) {
	current, from, to := edit.List(role, "rules"), edit.List(f.From), edit.List(f.To)
	removed := rulesNotIn(from, to)
	if len(rulesNotIn(removed, current)) > 0 {
		return role, false
	}
	merged := fielddiff.Field{Path: f.Path}
	if rules := append(rulesNotIn(current, removed), rulesNotIn(rulesNotIn(to, from), current)...); len(rules) > 0 {
		merged.To = rules
	}
	return merged.Set(role)
}

func rulesNotIn(rules, others []any) []any {
	return slices.DeleteFunc(slices.Clone(rules), func(rule any) bool {
		return slices.ContainsFunc(others, func(other any) bool { return reflect.DeepEqual(rule, other) })
	})
}
