package changes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/edit"
)

func TestRulesOfARoleAreMerged(t *testing.T) {
	role := func(verbs string) []byte {
		var rules []string
		for verb := range strings.FieldsSeq(verbs) {
			rules = append(rules, fmt.Sprintf(`{"verbs":[%q]}`, verb))
		}
		return fmt.Appendf(nil, `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"Role","metadata":{"uid":"1"},"rules":[%s]}`, strings.Join(rules, ","))
	}
	for _, c := range []struct {
		before, after, later, want string
		conflicts                  int
	}{
		{"get", "*", "* list", "list get", 0},
		{"get", "get *", "list get *", "list get", 0},
		{"get watch", "get", "get list", "get list watch", 0},
		{"get", "*", "patch list", "patch list", 1},
		{"get", "get *", "get patch", "get patch", 1},
	} {
		const key = "/registry/roles/shop/reader"
		bad, _ := Interpret(Write{Key: key, Before: role(c.before), After: role(c.after), Replaces: 5}, nil, nil)
		later, _ := Interpret(Write{Key: key, Before: role(c.after), After: role(c.later), Replaces: 6}, nil, nil)
		_, live, _ := later.versions()
		r, err := Revert(live, []Change{later, bad}, func(one Change) bool { return one.ID == bad.ID }, false)
		var got []string
		for _, rule := range edit.List(r.Body, "rules") {
			got = append(got, fmt.Sprint(edit.List(rule, "verbs")...))
		}
		if err != nil || strings.Join(got, " ") != c.want || len(r.Conflicts) != c.conflicts {
			t.Errorf("%+v: got %q, %v, %v", c, got, r.Conflicts, err)
		}
	}
}
