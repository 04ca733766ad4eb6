package objectdiff

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// yamlDiff compares two manifests. A line with a hidden change ends in "!".
func yamlDiff(t *testing.T, manifests ...string) (out string) {
	t.Helper()
	var sides [2]map[string]any
	for i, text := range manifests {
		if err := yaml.Unmarshal([]byte(text), &sides[i]); err != nil {
			t.Fatal(err)
		}
	}
	before := fmt.Sprint(sides)
	lines, err := YAML(sides[0], sides[1])
	if err != nil || fmt.Sprint(sides) != before {
		t.Fatalf("got error %v and objects %v, want them unchanged", err, sides)
	}
	for _, l := range lines {
		if l.Omitted > 0 {
			l.Text = fmt.Sprint("…", l.Omitted)
		}
		out += map[Kind]string{Deleted: "-", Created: "+", "": " "}[l.Kind] + l.Text + map[bool]string{true: "!"}[l.HiddenChange] + "\n"
	}
	return out
}

func TestYAML(t *testing.T) {
	for _, x := range []struct{ name, a, b, want string }{
		{"gone", `{metadata: {name: a, uid: u}, status: {a: b}, zone: 1000000}`, ``, "-metadata:\n-  name: a\n-zone: 1000000\n"},
		{"changed", `{a: 1, b: 2, c: 3}`, `{a: 2, b: 2, d: 4}`, "-a: 1\n+a: 2\n b: 2\n-c: 3\n+d: 4\n"},
		{"secret", `{kind: Secret, data: {a: b2xk, b: b2xk}}`, `{kind: Secret, data: {a: bmV3, b: b2xk}}`, " data:\n-  a: «cut out»\n+  a: «cut out»!\n   b: «cut out»\n"},
		{"moved variable", `{env: [{name: DB_PASSWORD, value: one}]}`, `{env: [{name: API_TOKEN, value: two}, {name: DB_PASSWORD, value: one}]}`,
			" env:\n+- name: API_TOKEN\n+  value: «cut out»\n - name: DB_PASSWORD\n   value: «cut out»\n"},
		{"far from the change", `{a: [` + strings.Repeat("x,", 1000) + `old]}`, `{a: [` + strings.Repeat("x,", 1000) + `new]}`, " …995\n" + strings.Repeat(" - x\n", 6) + "-- old\n+- new\n"},
		{"too large to align", `{a: [` + strings.Repeat("x,", 3000) + `]}`, `{a: [` + strings.Repeat("z,", 3000) + `]}`, " a:\n" + strings.Repeat("-- x\n", 599) + " …5402\n"},
	} {
		if got := yamlDiff(t, x.a, x.b); !strings.HasPrefix(got, x.want) {
			t.Errorf("%s: got\n%swant it to start with\n%s", x.name, got, x.want)
		}
	}
}

func TestYAMLHidesSecrets(t *testing.T) {
	for _, manifest := range []string{
		`{kind: Secret, data: {a: /etc/tangerine}, stringData: {a: tangerine}, metadata: {annotations: {a: tangerine}, labels: {a: tangerine}}}`,
		`{kind: Bundle, spec: {items: [{kind: Secret, data: {a: /etc/tangerine}}], template: {stringData: {a: tangerine}}}}`,
		`{metadata: {annotations: {kubectl.kubernetes.io/last-applied-configuration: tangerine, kapp.k14s.io/original: tangerine}}}`,
		`{kind: ConfigMap, binaryData: {a: tangerine}, data: {release: H4sItangerine}}`,
		`{kind: ConfigMap, data: {app.ini: "password = tangerine\nport = 1\n", url: "postgres://app:tangerine@db/shop"}}`,
		`{args: [--password, tangerine], env: [{name: DB_PASSWORD, value: tangerine}]}`,
	} {
		got := yamlDiff(t, manifest, strings.ReplaceAll(manifest, "tangerine", "tangerine2"))
		if strings.Contains(got, "tangerine") || strings.Count(got, "!\n") != strings.Count(manifest, "tangerine") {
			t.Errorf("got\n%swant each value of %s hidden and marked as changed", got, manifest)
		}
	}
}
