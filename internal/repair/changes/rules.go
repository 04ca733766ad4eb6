package changes

import (
	"reflect"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/fielddiff"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// isRules reports whether a field is the list of a role's rules. They have no names, but their order has no meaning.
func isRules(r worklist.Ref, f fielddiff.Field) bool {
	return r.Group == worklist.RBACGroup && slices.Equal(f.Path, fielddiff.Path{{Name: "rules"}})
}

// undoRules removes the rules that an edit has added, and adds those that it has removed. The role's other rules stay.
func (r *reverter) undoRules(c Change, f fielddiff.Field) {
	if f.IsDone(r.body) {
		return
	}
	current, from, to := edit.List(r.body, "rules"), edit.List(f.From), edit.List(f.To)
	revoked, granted := rulesNotIn(from, to), rulesNotIn(rulesNotIn(to, from), current)
	if !f.Fits(r.body) {
		f = fielddiff.Field{Path: f.Path}
		if rules := append(rulesNotIn(current, revoked), granted...); len(rules) > 0 {
			f.To = rules
		}
	}
	merged, _ := f.Set(r.body) // a top-level field can always be set
	isContested := func(rule any) bool {
		if last, found := r.lastChangeOf(rule, f.Path); found {
			return !last.IsBySalvor()
		}
		return hasRule(revoked, rule) && !hasRule(current, rule) // it may live on in another form
	}
	if !slices.ContainsFunc(slices.Concat(revoked, granted), isContested) ||
		r.conflict(c, i18n.Textf("the same rule was changed again"), Differences(c.Object, r.body, merged)) {
		r.body = merged
		return
	}
	// Nothing is granted, because the later edit may have taken that rule's place. What is still as this edit added it goes.
	if rules := rulesNotIn(current, slices.DeleteFunc(revoked, isContested)); len(rules) < len(current) {
		r.body, _ = fielddiff.Field{Path: f.Path, To: rules}.Set(r.body)
	}
}

// lastChangeOf returns the newest change that stays, and that has added or removed a rule, or has created its role.
func (r *reverter) lastChangeOf(rule any, rules fielddiff.Path) (Change, bool) {
	for _, c := range r.later {
		if c.Action == Created {
			return c, true
		}
		if !c.touches(rules) {
			continue
		}
		before, after, _ := c.versions() // it has paths only if they could be decoded
		if hasRule(edit.List(before, "rules"), rule) != hasRule(edit.List(after, "rules"), rule) {
			return c, true
		}
	}
	return Change{}, false
}

func hasRule(rules []any, rule any) bool {
	return slices.ContainsFunc(rules, func(other any) bool { return reflect.DeepEqual(rule, other) })
}

func rulesNotIn(rules, others []any) []any {
	return slices.DeleteFunc(slices.Clone(rules), func(rule any) bool { return hasRule(others, rule) })
}
