package patch

import (
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/kube/edit"
)

func patchDeployment(file string) (string, error) {
	all, err := Parse([]byte(file))
	if err != nil {
		return "", err
	}
	patched, err := all[0].Apply(edit.Object{"apiVersion": "apps/v1", "kind": "Deployment",
		"metadata": edit.Object{"name": "web", "generation": int64(1<<53 + 1)}, "spec": edit.Object{"replicas": 3}})
	return fmt.Sprint(patched), err
}

func TestApply(t *testing.T) {
	for fields, want := range map[string]string{
		"merge: {spec: {replicas: 1}}":                                                   "9007199254740993 name:web] spec:map[replicas:1]",
		"patch: [{op: replace, path: /spec/replicas, value: 2}]":                         "9007199254740993 name:web] spec:map[replicas:2]",
		"patch: [{op: test, path: /spec/replicas, value: 9}, {op: remove, path: /spec}]": "replicas:3",
		"patch: [{op: remove, path: /spec/a/b}]":                                         "missing",
		"patch: [{op: set, path: /spec}]":                                                "invalid op",
		"patch: [{op: add, path: /spec/paused}]":                                         "needs the field value",
		"patch: [{op: remove, path: spec.paused}]":                                       "needs a path",
		"merge: {spec: {replicas: many}}":                                                "cannot unmarshal string",
		"merge: {metadata: {name: other}}":                                               "cannot change metadata.name",
		"marge: {}":                                                                      "line 1: field marge",
		"":                                                                               "either patch or merge",
	} {
		got, err := patchDeployment("- {target: {kind: deploy}, " + fields + "}")
		if !strings.Contains(fmt.Sprint(got, err), want) {
			t.Errorf("%s: got %s, %v; want %q", fields, got, err, want)
		}
	}
}

func FuzzApply(f *testing.F) {
	f.Add("- {target: {kind: a}, patch: [{op: add, path: /spec, value: null}, {op: test, path: /spec, value: {a: null}}]}")
	f.Fuzz(func(t *testing.T, file string) {
		if got, err := patchDeployment(file); err == nil && !strings.Contains(got, "name:web") {
			t.Errorf("the object has lost its name: %s", got)
		}
	})
}

func TestValuesMeanWhatTheyMeanToKubectl(t *testing.T) {
	for value, want := range map[string]string{
		"2027-01-03": `"2027-01-03"`, "2027-01-03 10:00:00": `"2027-01-03 10:00:00"`, "yes": "true", "'yes'": `"yes"`,
		"0644": "420", "9007199254740993": "9007199254740993", "{80: a, true: b}": `{"80":"a","true":"b"}`,
	} {
		entry := "- target: {kind: a}\n  merge:\n    v: " + value + "\n"
		for _, file := range []string{entry, "---\n" + entry + "--- # more\n" + entry} {
			all, err := Parse([]byte(file))
			if err != nil || string(all[len(all)-1].merge) != `{"v":`+want+"}" {
				t.Errorf("%q: got %+v, %v; want %s", file, all, err, want)
			}
		}
	}
}

func TestLimits(t *testing.T) {
	var copies, aliases string
	for i := range 40 {
		copies += fmt.Sprintf("{op: copy, from: /spec, path: /spec/k%d},", i)
		aliases += fmt.Sprintf(", k%d: &a%d [*a%[1]d, *a%[1]d]", i, i+1)
	}
	for want, file := range map[string]string{
		"larger than the limit of 3.0 MiB": "- {target: {kind: a}, patch: [" + copies + "]}",
		"with its aliases expanded":        "- {target: {kind: a}, merge: {a: &a0 x" + aliases + "}}",
		"the file has 1001 patches":        strings.Repeat("- {target: {kind: a}, merge: {a: 1}}\n", 1001),
	} {
		if _, err := patchDeployment(file); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
