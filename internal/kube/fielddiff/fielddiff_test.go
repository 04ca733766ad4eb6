package fielddiff

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"sigs.k8s.io/yaml"
)

func parse(t *testing.T, text string) (object map[string]any) {
	t.Helper()
	b, err := yaml.YAMLToJSON([]byte(text))
	if err == nil {
		err = utiljson.Unmarshal(b, &object)
	}
	if err != nil {
		t.Fatal(err)
	}
	return object
}

func TestMerge(t *testing.T) {
	for name, c := range map[string]struct{ from, to, object, want, conflict string }{
		"another field stays":  {"{a: 1, b: 1}", "{a: 2, b: 1}", "{a: 1, b: 3}", "{a: 2, b: 3}", ""},
		"changed again":        {"{a: 1}", "{a: 2}", "{a: 3}", "{a: 3}", "a"},
		"already done":         {"{a: 1}", "{a: 2}", "{a: 2}", "{a: 2}", ""},
		"a later key stays":    {"{m: {a: 1}}", "{}", "{m: {a: 1, b: 2}}", "{m: {b: 2}}", ""},
		"empty parents go":     {"{m: {k: {a: 1}}}", "{}", "{m: {k: {a: 1}}}", "{}", ""},
		"an empty one stays":   {"{m: {a: 1}}", "{m: {}}", "{m: {a: 1}}", "{m: {}}", ""},
		"an empty one returns": {"{}", "{m: {}}", "{b: 1}", "{m: {}, b: 1}", ""},
		"an item's position": {"{l: [{name: a}, {name: c}]}", "{l: [{name: a}, {name: b}, {name: c}]}",
			"{l: [{name: z}, {name: a}, {name: c}]}", "{l: [{name: z}, {name: a}, {name: b}, {name: c}]}", ""},
		"the last item goes":    {"{l: [{port: 1}]}", "{}", "{l: [{port: 1}]}", "{}", ""},
		"an edited item stays":  {"{l: [{name: a}]}", "{}", "{l: [{name: a, v: 1}]}", "{l: [{name: a, v: 1}]}", "l[a]"},
		"its item is gone":      {"{l: [{name: a}]}", "{l: [{name: a, v: 1}]}", "{l: [{name: b}]}", "{l: [{name: b}]}", "l[a].v"},
		"the order":             {"{l: [{name: a}, {name: b}]}", "{l: [{name: b}, {name: a}]}", "{l: [{name: a}, {name: b}]}", "{l: [{name: b}, {name: a}]}", ""},
		"a list without names":  {"{l: [a]}", "{l: [b]}", "{l: [a, c]}", "{l: [a, c]}", "l"},
		"another type above it": {"{m: {}}", "{m: {a: 1}}", "{m: text}", "{m: text}", "m.a"},
	} {
		object := parse(t, c.object)
		got, conflicts := Merge(object, Diff(parse(t, c.from), parse(t, c.to)))
		conflict := ""
		for _, f := range conflicts {
			conflict += f.Path.String()
		}
		if diff := cmp.Diff(parse(t, c.want), got); diff != "" || conflict != c.conflict {
			t.Errorf("%s: got the conflict %q, want %q\n%s", name, conflict, c.conflict, diff)
		}
		if diff := cmp.Diff(parse(t, c.object), object); diff != "" {
			t.Errorf("%s: the argument was modified\n%s", name, diff)
		}
	}
}
