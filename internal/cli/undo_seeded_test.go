package cli

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/workflow/undo"
	"github.com/salvor-project/salvor/test/sample"
)

// seededObject is an object with a set of settings: its data, its spec or its environment.
type seededObject struct {
	worklist.Ref
	serverSide bool
}

func seededObjects() (all []seededObject) {
	for _, r := range []worklist.Ref{{Resource: "configmaps", Kind: "ConfigMap"}, {Resource: "secrets", Kind: "Secret"}, {Group: "apps", Resource: "deployments", Kind: "Deployment"},
		{Group: "example.com", Resource: "widgets", Kind: "Widget"}, {Group: "example.com", Resource: "vaults", Kind: "Vault"}} { // the last is encrypted too
		for _, tool := range []string{"client", "server"} {
			r.Version, r.Name = "v1", r.Resource+"-"+tool
			all = append(all, seededObject{r, tool == "server"})
		}
	}
	return all
}

// body returns the part of an object that has some settings. An empty value removes one in a patch.
func (o seededObject) body(settings map[string]string) fields {
	values, env := fields{}, []any{}
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		value := settings[key]
		if o.Kind == "Secret" {
			value = base64.StdEncoding.EncodeToString([]byte(value))
		}
		if value == "" {
			values[key], env = nil, append(env, fields{"name": key, "$patch": "delete"})
		} else {
			values[key], env = value, append(env, fields{"name": key, "value": value})
		}
	}
	switch o.Group {
	case "":
		return fields{"data": values}
	case "apps":
		labels := fields{"app": o.Name}
		return fields{"spec": fields{"selector": fields{"matchLabels": labels},
			"template": fields{"metadata": fields{"labels": labels}, "spec": fields{"containers": []any{fields{"name": "app", "image": "app", "env": env}}}}}}
	}
	return fields{"spec": values}
}

func (o seededObject) settings(live fields) map[string]string {
	all := map[string]string{}
	for _, values := range []fields{edit.Map(live, "data"), edit.Map(live, "spec")} {
		for key := range values {
			if value := edit.Text(values, key); o.Kind == "Secret" {
				plain, _ := base64.StdEncoding.DecodeString(value)
				all[key] = string(plain)
			} else if o.Group != "apps" {
				all[key] = value
			}
		}
	}
	for _, e := range edit.List(live, "spec", "template", "spec", "containers", "name=app", "env") {
		all[edit.Text(e, "name")] = edit.Text(e, "value")
	}
	return all
}

// seededChange sets or removes one setting with a tool, or deletes the object.
type seededChange struct {
	object           seededObject
	tool, key, value string
}

// seededWorld is a namespace, and the manifests that are applied to it.
type seededWorld struct {
	apiFixture
	namespace string
	manifests map[string]map[string]string
}

func (s apiFixture) newWorld(namespace string) seededWorld {
	w := seededWorld{s, namespace, map[string]map[string]string{}}
	s.kubectl("create namespace " + namespace)
	for _, o := range seededObjects() {
		w.manifests[o.Name] = map[string]string{}
		s.eventually(func() error { return w.make(seededChange{o, "apply", "base", "first"}) })
	}
	return w
}

func (w seededWorld) live(o seededObject) fields {
	o.Namespace = w.namespace
	live, _, err := w.api.Object(w.Context(), o.Path())
	check(w.TB, err)
	return live
}

func (w seededWorld) make(c seededChange) error {
	o, live := c.object, w.live(c.object)
	run := func(input any, args ...string) error {
		text, _ := json.Marshal(input)
		if args[0] == "patch" {
			args = append(args, "-p", string(text))
		}
		return w.tryKubectl(string(text), append(args, "-n", w.namespace)...)
	}
	with := func(settings map[string]string) fields {
		if settings[c.key] = c.value; c.value == "" {
			delete(settings, c.key)
		}
		return o.body(settings)
	}
	switch {
	case c.tool == "apply":
		manifest := with(w.manifests[o.Name])
		maps.Copy(manifest, fields{"apiVersion": o.APIVersion(), "kind": o.Kind, "metadata": fields{"name": o.Name}})
		return run(manifest, "apply", "--validate=false", "-f", "-", fmt.Sprint("--server-side=", o.serverSide))
	case live == nil:
		return nil
	case c.tool == "delete":
		return run(nil, "delete", o.Resource, o.Name)
	case c.tool == "edit":
		maps.Copy(live, with(o.settings(live)))
		return run(live, "edit", "--validate=false", "-o", "json", o.Resource, o.Name)
	case o.Group == "apps":
		return run(o.body(map[string]string{c.key: c.value}), "patch", o.Resource, o.Name)
	}
	return run(o.body(map[string]string{c.key: c.value}), "patch", "--type=merge", o.Resource, o.Name)
}

// choose returns a change that has an effect. The manifests have their own settings, because an apply that
// only repeats a value leaves no trace.
func (w seededWorld) choose(random *rand.Rand, step int) seededChange {
	all := seededObjects()
	c := seededChange{object: all[random.IntN(len(all))], value: fmt.Sprint("value-of-step-", step)}
	live := w.live(c.object)
	c.tool, c.key = []string{"apply", "apply", "apply", "edit", "edit", "patch", "patch", "delete"}[random.IntN(8)], fmt.Sprint("manual", random.IntN(2))
	if c.tool == "apply" || live == nil {
		c.tool, c.key = "apply", fmt.Sprint("applied", random.IntN(2))
	}
	if c.object.settings(live)[c.key] != "" && random.IntN(2) == 0 {
		c.value = ""
	}
	return c
}

func (w seededWorld) state(o seededObject) []any {
	live := w.live(o)
	applied := edit.Text(live, "metadata", "annotations", "kubectl.kubernetes.io/last-applied-configuration")
	return []any{live != nil, o.settings(live), strings.ReplaceAll(applied, w.namespace, "")}
}

// TestIntegrationUndoSeeded undoes a random part of random changes. Each object must then have a conflict, or be
// as in a namespace in which that part was never made.
func TestIntegrationUndoSeeded(t *testing.T) {
	s := newAPIFixture(t)
	for _, kind := range []string{"Widget", "Vault"} {
		s.apply(crdOf(kind))
	}
	var worlds [][2]seededWorld
	for seed := range sample.Size(1, 10) {
		worlds = append(worlds, [2]seededWorld{s.newWorld(fmt.Sprint("all-", seed)), s.newWorld(fmt.Sprint("some-", seed))})
	}
	vault := s.shipLog() // its backup has the first versions
	for seed, pair := range worlds {
		checkSeed(t, vault, pair[0], pair[1], rand.New(rand.NewPCG(uint64(seed), 0)))
	}
}

func crdOf(kind string) string {
	return fmt.Sprintf(`apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.example.com}
spec: {group: example.com, scope: Namespaced, names: {kind: %[2]s, plural: %[1]s},
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}`, strings.ToLower(kind)+"s", kind)
}

func checkSeed(t *testing.T, vault etcdFixture, all, some seededWorld, random *rand.Rand) {
	var made []seededChange
	var undone []bool
	for step := range 40 {
		c, isUndone := all.choose(random, step), random.IntN(3) == 0
		check(t, all.make(c))
		if made, undone = append(made, c), append(undone, isUndone); !isUndone {
			check(t, some.make(c))
		}
	}
	listed := all.listChanges("-n " + all.namespace).Changes
	if want := len(made) + len(seededObjects()) + 1; len(listed) != want {
		t.Fatalf("%s: got %d changes, want %d:\n%s", all.namespace, len(listed), want, all.salvor(exit.OK, "changes", "-n", all.namespace))
	}
	all.eventually(func() error { return sameChanges(vault.listChanges("-n "+all.namespace).Changes, listed[:len(made)]) })
	line := "undo --wait 0 --conflict skip --allow-delete"
	for i, c := range made {
		if got := listed[len(made)-1-i]; got.Object.Name != c.object.Name || (got.Action == changes.Deleted) != (c.tool == "delete") {
			t.Fatalf("%s: got %+v, want %+v", all.namespace, got, c)
		} else if undone[i] {
			line += " " + got.ID
		}
	}
	var preview undo.Preview
	all.decodeOutput(exit.OK, line+" --dry-run", &preview)
	code := exit.OK
	for _, o := range preview.Skipped {
		if code = exit.Findings; !strings.Contains(o.Why.String(), "since been deleted") {
			t.Errorf("%s is skipped: %s", o.Object, o.Why)
		}
	}
	out := all.salvor(code, strings.Fields(line+" --yes --accept-loss unknown")...)
	compared := 0
	for _, o := range seededObjects() {
		if slices.ContainsFunc(preview.Conflicts, func(c changes.Conflict) bool { return c.Object.Name == o.Name }) {
			continue
		}
		compared++
		if diff := cmp.Diff(some.state(o), all.state(o)); diff != "" {
			t.Errorf("%s: %s differs (-want +got):\n%s\n%v\n%v\n%s", all.namespace, o.Name, diff, made, undone, out)
		}
		all.manifests[o.Name] = maps.Clone(some.manifests[o.Name])
		for _, w := range []seededWorld{all, some} { // the next apply must still own its fields
			delete(w.manifests[o.Name], "applied1")
			check(t, w.make(seededChange{o, "apply", "applied0", "last"}))
		}
		if diff := cmp.Diff(some.state(o), all.state(o)); diff != "" {
			t.Errorf("%s: %s differs after another apply (-want +got):\n%s", all.namespace, o.Name, diff)
		}
	}
	if t.Logf("%s: compared %d objects", all.namespace, compared); compared < 3 {
		t.Errorf("%s: only %d objects have no conflict:\n%s", all.namespace, compared, out)
	}
}

// sameChanges checks that got starts with want.
func sameChanges(got, want []changes.Change) error {
	describe := func(all []changes.Change) (lines []string) {
		for _, c := range all[:min(len(all), len(want))] {
			lines = append(lines, fmt.Sprint(c.ID, c.Text(), c.Manager, c.Fields, c.Unknown))
		}
		return lines
	}
	if diff := cmp.Diff(describe(want), describe(got)); diff != "" {
		return fmt.Errorf("the shipped log differs from the WAL:\n%s", diff)
	}
	return nil
}
