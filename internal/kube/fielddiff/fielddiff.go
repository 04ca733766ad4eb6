// Package fielddiff finds the fields in which two JSON objects differ, and makes the same change to a
// third. It needs no schema, so it treats custom resources like built-in ones. It hides no secrets.
package fielddiff

import (
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/jsontree"
)

// Step selects a member of an object by Name or, if Key is set, the item of a list whose Key is Name.
type Step struct{ Key, Name string }

// position is the Key of a Step whose Name is the index of an item.
const position = "#"

// Path leads to a field.
type Path []Step

// ParsePath reads a path in the form that plans store. An element such as "name=web" selects the item whose name is web.
func ParsePath(elements ...string) Path {
	p := make(Path, len(elements))
	for i, e := range elements {
		p[i] = ParseStep(e)
	}
	return p
}

// ParseStep reads one element of a stored path.
func ParseStep(element string) Step {
	if key, name, isItem := strings.Cut(element, "="); isItem {
		return Step{key, name}
	}
	return Step{Name: element}
}

// String returns the path for display, such as "spec.containers[web].image".
func (p Path) String() string {
	var b strings.Builder
	for i, s := range p {
		switch {
		case s.Key != "":
			b.WriteString("[" + s.Name + "]")
		case i > 0:
			b.WriteString("." + s.Name)
		default:
			b.WriteString(s.Name)
		}
	}
	return b.String()
}

// Overlaps reports whether two paths lead to the same field, or one to a part of the other.
func (p Path) Overlaps(other Path) bool {
	n := min(len(p), len(other))
	return slices.Equal(p[:n], other[:n])
}

// Get returns the field's value in v, or nil if there is none.
func (p Path) Get(v any) any {
	for _, s := range p {
		v = s.Get(v)
	}
	return v
}

// Get returns the part of v that the step selects, or nil if there is none.
func (s Step) Get(v any) any {
	if s.Key == "" {
		object, _ := v.(map[string]any)
		return object[s.Name]
	}
	list, _ := v.([]any)
	if i := s.index(list); i >= 0 {
		return list[i]
	}
	return nil
}

func (s Step) index(list []any) int {
	if s.Key != position {
		return slices.IndexFunc(list, func(item any) bool { return s.Name != "" && nameOf(item, s.Key) == s.Name })
	}
	if i, err := strconv.Atoi(s.Name); err == nil && i < len(list) {
		return i
	}
	return -1
}

func nameOf(item any, key string) string {
	object, _ := item.(map[string]any)
	switch name := object[key].(type) {
	case string:
		return name
	case int64:
		return strconv.FormatInt(name, 10)
	}
	return ""
}

// Field is a value that differs. From is nil if it is added, and To if it is removed.
type Field struct {
	Path     Path
	From, To any
	// kept is the number of steps of Path that lead to something in the second object.
	kept int
	// follows names the items that precede an added item of a list.
	follows []string
	// isLast is true if an added item goes to the end of its list instead.
	isLast bool
}

// Assignment returns a Field that sets or removes one value. It appends a new item, and leaves an emptied parent.
func Assignment(path Path, to any) Field {
	return Field{Path: path, To: to, kept: len(path), isLast: true}
}

// Diff returns the fields in which two objects differ. The items of a list are compared one by one if
// they have names and keep their order. Any other list is a single value.
func Diff(from, to map[string]any) []Field {
	return diffObjects(from, to, Field.parts)
}

// Compare is Diff for fields that are only shown. It ignores the order of items that have a name, and compares other
// items by their position. What is added or removed is one field.
func Compare(from, to map[string]any) []Field {
	return slices.DeleteFunc(diffObjects(from, to, Field.shownParts), Field.staysEmpty)
}

// staysEmpty reports whether both values are empty objects or empty lists, of which one is nil.
func (f Field) staysEmpty() bool {
	from, to := reflect.ValueOf(f.From), reflect.ValueOf(f.To)
	isCollection := from.Kind() == reflect.Map || from.Kind() == reflect.Slice
	return isCollection && from.Kind() == to.Kind() && from.Len()+to.Len() == 0
}

func diffObjects(from, to map[string]any, parts func(Field) []Step) []Field {
	if jsontree.Equal(from, to) {
		return nil
	}
	return diff(nil, Field{From: from, To: to}, parts)
}

// diff adds the parts of a field that differs.
func diff(found []Field, f Field, parts func(Field) []Step) []Field {
	if f.To != nil {
		f.kept = len(f.Path)
	}
	steps := parts(f)
	if len(steps) == 0 {
		return append(found, f)
	}
	var follows []string
	for _, s := range steps {
		from, to := s.Get(f.From), s.Get(f.To)
		if !jsontree.Equal(from, to) {
			found = diff(found, Field{Path: append(slices.Clip(f.Path), s), From: from, To: to, kept: f.kept, follows: slices.Clip(follows)}, parts)
		}
		if s.Key != "" && to != nil {
			follows = append(follows, s.Name)
		}
	}
	return found
}

// parts returns the steps to the parts of a field, or none if it changes as a whole.
func (f Field) parts() (steps []Step) {
	if isItem := len(f.Path) > 0 && f.Path[len(f.Path)-1].Key != ""; isItem && (f.From == nil || f.To == nil) {
		return nil
	}
	from, to, areObjects := both[map[string]any](f)
	if !areObjects {
		if from, to, areLists := both[[]any](f); areLists {
			return items(from, to)
		}
		return nil
	}
	names := make([]string, 0, len(from)+len(to))
	return sortedSteps("", slices.AppendSeq(slices.AppendSeq(names, maps.Keys(from)), maps.Keys(to)))
}

// shownParts is parts for Compare.
func (f Field) shownParts() (steps []Step) {
	from, to, areLists := both[[]any](f)
	n := max(len(from), len(to))
	switch {
	case f.From == nil || f.To == nil:
		return nil
	case !areLists:
		return f.parts()
	case n <= maxItems:
		if a, b := names(from, "name"), names(to, "name"); len(a) == len(from) && len(b) == len(to) {
			return sortedSteps("name", append(a, b...))
		}
	}
	for i := range n {
		steps = append(steps, Step{position, strconv.Itoa(i)})
	}
	return steps
}

func sortedSteps(key string, names []string) []Step {
	slices.Sort(names)
	names = slices.Compact(names)
	steps := make([]Step, len(names))
	for i, name := range names {
		steps[i] = Step{key, name}
	}
	return steps
}

// both returns a field's values if each is a T or absent.
func both[T any](f Field) (from, to T, ok bool) {
	from, fromFits := f.From.(T)
	to, toFits := f.To.(T)
	return from, to, (fromFits || f.From == nil) && (toFits || f.To == nil)
}

// maxItems is the length above which a list is a single value, because finding an item takes as long as the list.
const maxItems = 500

// items returns a step for each item of two lists, if one of the usual merge keys identifies them.
func items(from, to []any) (steps []Step) {
	if max(len(from), len(to)) > maxItems {
		return nil
	}
	for _, key := range []string{"mountPath", "name", "containerPort", "port", "key", "ip"} {
		a, b := names(from, key), names(to, key)
		if len(a) != len(from) || len(b) != len(to) {
			continue
		}
		if !slices.Equal(shared(a, b), shared(b, a)) {
			return nil
		}
		for _, name := range a {
			if !slices.Contains(b, name) {
				steps = append(steps, Step{key, name})
			}
		}
		for _, name := range b {
			steps = append(steps, Step{key, name})
		}
		return steps
	}
	return nil
}

// names returns the distinct names of a list's items.
func names(list []any, key string) (all []string) {
	for _, item := range list {
		if name := nameOf(item, key); name != "" && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

func shared(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(name string) bool { return !slices.Contains(b, name) })
}

// IsDone reports whether the field has its second value in an object.
func (f Field) IsDone(object map[string]any) bool { return jsontree.Equal(f.Path.Get(object), f.To) }

// Fits reports whether the field still has its first value in an object.
func (f Field) Fits(object map[string]any) bool { return jsontree.Equal(f.Path.Get(object), f.From) }

// Set returns an object in which the field has its second value. It modifies neither argument, and the
// result shares values with both. It returns false if the field belongs to a list item that is gone, or
// is below a value of another type.
func (f Field) Set(object map[string]any) (map[string]any, bool) {
	if f.IsDone(object) {
		return object, true
	}
	changed, ok := f.set(object, 0)
	if !ok {
		return object, false
	}
	result, _ := changed.(map[string]any)
	return result, true
}

func (f Field) set(v any, depth int) (any, bool) {
	if depth == len(f.Path) {
		return f.To, true
	}
	s := f.Path[depth]
	part, ok := f.set(s.Get(v), depth+1)
	if s.Key != "" {
		list, fits := f.setItem(v, depth, part)
		if len(list) == 0 && depth > f.kept {
			return nil, ok && fits
		}
		return list, ok && fits
	}
	former, isObject := v.(map[string]any)
	object := map[string]any{}
	maps.Copy(object, former)
	if object[s.Name] = part; part == nil {
		delete(object, s.Name)
	}
	if len(object) == 0 && depth > f.kept {
		return nil, ok
	}
	return object, ok && (isObject || v == nil)
}

func (f Field) setItem(v any, depth int, item any) ([]any, bool) {
	list, isList := v.([]any)
	list, s := slices.Clone(list), f.Path[depth]
	switch i := s.index(list); {
	case i >= 0 && item == nil:
		return slices.Delete(list, i, i+1), true
	case i >= 0:
		list[i] = item
		return list, true
	}
	at := 0
	if f.isLast {
		at = len(list)
	}
	for _, name := range f.follows {
		at = max(at, Step{s.Key, name}.index(list)+1)
	}
	return slices.Insert(list, at, item), depth == len(f.Path)-1 && (isList || v == nil)
}

// Merge sets the fields that still have their first value in an object. It returns the result, and the
// fields that have neither of their values.
func Merge(object map[string]any, fields []Field) (_ map[string]any, conflicts []Field) {
	for _, f := range fields {
		ok := f.IsDone(object)
		if f.Fits(object) {
			object, ok = f.Set(object)
		}
		if !ok {
			conflicts = append(conflicts, f)
		}
	}
	return object, conflicts
}
