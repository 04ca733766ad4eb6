package changes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/edit"
)

// roleHistory returns the changes between the versions of a role, newest first. A version has a rule for each of its
// verbs. It starts with "undo:" if Salvor has written it, and with "new:" if the role was created again.
func roleHistory(versions []string) (all []Change) {
	var before []byte
	for i, version := range versions {
		verbs, isUndo := strings.CutPrefix(version, "undo:")
		verbs, isNew := strings.CutPrefix(verbs, "new:")
		var rules []string
		for verb := range strings.FieldsSeq(verbs) {
			rules = append(rules, fmt.Sprintf(`{"verbs":[%q]}`, verb))
		}
		w := Write{Key: "/registry/roles/shop/reader", Before: before, Replaces: int64(i),
			After: fmt.Appendf(nil, `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"Role","metadata":{"uid":"1"},"rules":[%s]}`, strings.Join(rules, ","))}
		if before = w.After; isNew {
			w.Before, w.Replaces = nil, 0
		}
		c, _ := Interpret(w, nil, nil)
		if isUndo {
			c.Manager = "salvor-test"
		}
		all = append(all, c)
	}
	slices.Reverse(all)
	return all[:len(all)-1]
}

func TestRulesOfARoleAreMerged(t *testing.T) {
	for _, c := range []struct {
		versions string
		// kept and replaced are the rules after an undo of the first edit, if it loses or wins its conflicts.
		kept, replaced string
		conflicts      int
	}{
		{"get,*,* list", "list get", "list get", 0},
		{"get,get *,list get *", "list get", "list get", 0},
		{"get watch,get,get list", "get list watch", "get list watch", 0},
		{"get,*,patch list", "patch list", "patch list get", 1},
		{"get,get *,get patch", "get patch", "get patch", 1},
		{"get,get * list,get * watch", "get watch", "get watch", 1},
		{"get *,get,get *,get", "get", "get *", 1},
		{"get *,get,get * list,get list", "get list", "get list *", 1},
		{"get,get *,get,get * list", "get * list", "get list", 1},
		{"get *,get,new:get list", "get list", "get list *", 1},
		{"get *,get,get *,undo:get", "get *", "get *", 0},
		{"get *,get,get * list", "get * list", "get * list", 0},
		{"get,*,* list,undo:list get", "list get", "list get", 0},
		{"get,*,* list,undo:list get,list get watch", "list get watch", "list get watch", 0},
	} {
		history := roleHistory(strings.Split(c.versions, ","))
		_, live, _ := history[0].versions()
		for overwrite, want := range map[bool]string{false: c.kept, true: c.replaced} {
			r, err := Revert(live, history, func(one Change) bool { return one.ID == history[len(history)-1].ID }, overwrite)
			var got []string
			for _, rule := range edit.List(r.Body, "rules") {
				got = append(got, fmt.Sprint(edit.List(rule, "verbs")...))
			}
			if err != nil || strings.Join(got, " ") != want || len(r.Conflicts) != c.conflicts {
				t.Errorf("%+v, overwrite %v: got %q, %v, %v", c, overwrite, got, r.Conflicts, err)
			}
		}
	}
}
