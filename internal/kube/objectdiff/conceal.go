package objectdiff

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/json"

	"github.com/salvor-project/salvor/internal/base/jsontree"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/fielddiff"
)

const (
	// hidden replaces a value, as in package redact.
	hidden = "«cut out»"
	// changeMark makes two hidden values differ until the lines are aligned.
	changeMark = "«changed»"
	// gzipBase64 starts compressed data, such as a Helm release, which cannot be searched for secrets.
	gzipBase64 = "H4sI"
)

// concealed is a JSON value, and a copy of it that is safe to show.
type concealed struct{ actual, shown any }

// conceal copies an object without the fields that the API server sets.
func conceal(object map[string]any) (c concealed, err error) {
	if object == nil {
		return c, nil
	}
	text, err := json.Marshal(withoutServerFields(object))
	if err == nil {
		err = json.Unmarshal(text, &c.actual)
	}
	if err == nil {
		c.shown, err = withoutSecrets(text)
	}
	return c, err
}

func withoutServerFields(object map[string]any) map[string]any {
	object, metadata := maps.Clone(object), maps.Clone(edit.Map(object, "metadata"))
	for _, name := range []string{"uid", "resourceVersion", "generation", "creationTimestamp", "managedFields", "selfLink"} {
		delete(metadata, name)
	}
	object["metadata"] = metadata
	delete(object, "status")
	return object
}

// withoutSecrets decodes JSON in a form that is safe to show.
func withoutSecrets(text []byte) (shown any, err error) {
	shown, err = jsontree.Parse(redact.Secrets(text))
	hideValues(shown)
	return shown, err
}

// hideValues hides what is secret because of its place, whatever it looks like. It includes the
// objects that a custom resource embeds.
func hideValues(v any) {
	for _, item := range edit.List(v) {
		hideValues(item)
	}
	object := edit.Map(v)
	secret := []map[string]any{edit.Map(v, "stringData"), edit.Map(v, "binaryData")}
	if object["kind"] == "Secret" { // tools keep copies and hashes of the data in the metadata
		secret = append(secret, edit.Map(v, "data"), edit.Map(v, "metadata", "annotations"), edit.Map(v, "metadata", "labels"))
	}
	for _, values := range secret {
		for name := range values {
			values[name] = hidden
		}
	}
	for name, value := range object {
		if text, isText := value.(string); isText && (holdsCopy(name) || strings.HasPrefix(text, gzipBase64)) {
			object[name] = hidden
		}
		hideValues(value)
	}
}

// holdsCopy reports whether an annotation has a copy or a hash of a manifest.
func holdsCopy(name string) bool {
	return slices.ContainsFunc([]string{"last-applied", "/applied", "/original", "checksum/"}, func(part string) bool { return strings.Contains(name, part) })
}

// markHiddenChanges adds changeMark to the strings in b.shown that only look like those in a.shown,
// and returns b.shown.
func markHiddenChanges(a, b concealed) any {
	switch shown := b.shown.(type) {
	case map[string]any:
		for name := range shown {
			shown[name] = markHiddenChanges(a.field(name), b.field(name))
		}
	case []any:
		for i := range shown {
			counterpart := i
			if name := edit.Text(shown[i], "name"); name != "" && name != edit.Text(a.item(i).shown, "name") {
				counterpart = slices.IndexFunc(edit.List(a.shown), func(item any) bool { return edit.Text(item, "name") == name })
			}
			shown[i] = markHiddenChanges(a.item(counterpart), b.item(i))
		}
	case string:
		if a.shown == shown && !reflect.DeepEqual(a.actual, b.actual) {
			text := strings.TrimRight(shown, "\n")
			return text + changeMark + shown[len(text):]
		}
	}
	return b.shown
}

func (c concealed) field(name string) concealed {
	return concealed{edit.Map(c.actual)[name], edit.Map(c.shown)[name]}
}

func (c concealed) item(i int) concealed {
	actual, shown := edit.List(c.actual), edit.List(c.shown)
	if i < 0 || i >= min(len(actual), len(shown)) {
		return concealed{}
	}
	return concealed{actual[i], shown[i]}
}

// ConcealedAt returns the fields at some paths of an object, in a form that is safe to show, as in YAML. Most other
// fields are absent. It returns nil if that fails.
func ConcealedAt(object map[string]any, paths []fielddiff.Path) map[string]any {
	text, err := json.Marshal(withoutServerFields(edit.Map(excerpt(object, paths))))
	if err != nil {
		return nil
	}
	shown, err := withoutSecrets(text)
	if err != nil {
		return nil
	}
	return edit.Map(shown)
}

// excerpt returns the parts of a value that some paths lead to, and the single words and lines beside each step. Those
// can mark a value as secret, as the name of a variable or the kind of an object does.
func excerpt(v any, paths []fielddiff.Path) any {
	below := map[fielddiff.Step][]fielddiff.Path{}
	for _, p := range paths {
		if len(p) == 0 {
			return v
		}
		below[p[0]] = append(below[p[0]], p[1:])
	}
	switch v := v.(type) {
	case []any:
		var items []any
		for step, rest := range below {
			items = append(items, excerpt(step.Get(v), rest))
		}
		return items
	case map[string]any:
		members := map[string]any{}
		for name, value := range v {
			if rest, isOnPath := below[fielddiff.Step{Name: name}]; isOnPath {
				members[name] = excerpt(value, rest)
			} else if isOneLine(value) {
				members[name] = value
			}
		}
		return members
	}
	return v
}

func isOneLine(v any) bool {
	switch v := v.(type) {
	case map[string]any, []any:
		return false
	case string:
		return !strings.Contains(v, "\n")
	}
	return true
}
