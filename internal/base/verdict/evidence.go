package verdict

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Evidence lists the facts that a check rests on.
type Evidence []Fact

// Fact is one thing that a check has looked at.
type Fact struct {
	name     string
	observed bool
	why      i18n.Text
}

// Observed returns the evidence of one fact.
func Observed[T any](name string, k cluster.Known[T]) Evidence {
	if !k.OK {
		return Evidence{{name: name, why: k.Explain()}}
	}
	return Evidence{{name: name, observed: true}}
}

// Read returns the evidence of reading something, such as a journal or a setting. err is the error of that.
func Read(name string, err error) Evidence { return Observed(name, cluster.From(true, err)) }

// Inherit returns the evidence of an earlier check, from its result and the names of its facts.
func Inherit[S Scale](r Result[S], names []string) (e Evidence) {
	if !r.Good() {
		return Evidence{{name: "an earlier check"}}
	}
	for _, name := range names {
		e = append(e, Fact{name: name, observed: true})
	}
	return e
}

// Lookup returns the evidence of facts in an observation, which is a pointer to a struct. A path has the JSON
// names that lead to a cluster.Known, such as "node.objects.leases". The fact is observed only if every
// Known on that path is. A path that ends in "?" is left out if the observer did not ask for that fact.
func Lookup(subject string, observation any, paths ...string) (e Evidence) {
	for _, path := range paths {
		path, optional := strings.CutSuffix(path, "?")
		f := lookUp(reflect.ValueOf(observation).Elem(), path)
		if wasAsked := f.observed || !f.why.IsZero(); wasAsked || !optional {
			f.name = subject + ": " + path
			e = append(e, f)
		}
	}
	return e
}

func lookUp(v reflect.Value, path string) Fact {
	isFact := false
	for name := range strings.SplitSeq(path, ".") {
		v = v.FieldByIndex(fieldIndex(v.Type(), name))
		if isFact = strings.HasPrefix(v.Type().Name(), "Known["); !isFact {
			continue
		}
		if !v.FieldByName("OK").Bool() {
			if v.FieldByName("Why").String() == "" {
				return Fact{}
			}
			return Fact{why: v.Interface().(interface{ Explain() i18n.Text }).Explain()}
		}
		v = v.FieldByName("Value")
	}
	return Fact{observed: isFact}
}

type field struct {
	in   reflect.Type
	name string
}

// fieldIndexes caches fieldIndex, which every diagnosis calls hundreds of times.
var fieldIndexes sync.Map

// fieldIndex finds a field by its JSON name. Paths are constants, so a wrong one is a bug that any test shows.
func fieldIndex(t reflect.Type, name string) []int {
	if index, ok := fieldIndexes.Load(field{t, name}); ok {
		return index.([]int)
	}
	for _, f := range reflect.VisibleFields(t) {
		if tag, _, _ := strings.Cut(f.Tag.Get("json"), ","); tag == name {
			fieldIndexes.Store(field{t, name}, f.Index)
			return f.Index
		}
	}
	panic(fmt.Sprintf("%s has no field %q", t, name))
}

// Names returns the distinct names of the facts.
func (e Evidence) Names() (names []string) {
	for _, f := range e {
		if !slices.Contains(names, f.name) {
			names = append(names, f.name)
		}
	}
	return names
}

// Missing explains why the evidence does not suffice for a pass. It returns the zero Text if it does.
func (e Evidence) Missing() i18n.Text {
	switch i := slices.IndexFunc(e, func(f Fact) bool { return !f.observed }); {
	case len(e) == 0:
		return i18n.Textf("nothing was observed")
	case i < 0:
		return i18n.Text{}
	case e[i].why.String() == "":
		return i18n.Textf("%s was not observed", e[i].name)
	default:
		return i18n.Textf("%s was not observed: %s", e[i].name, e[i].why)
	}
}
