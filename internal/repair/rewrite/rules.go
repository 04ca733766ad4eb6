// Package rewrite applies a user's exclusions, mappings and patches to Kubernetes objects, in the same way
// for a restore and an export. It does no I/O.
package rewrite

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/patch"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Options are the rules as the user typed them.
type Options struct {
	// Exclude has patterns, as for ParsePatterns.
	Exclude, ExcludeNamespaces []string
	ExcludeSelector            string
	// The mappings have the form OLD=NEW.
	Namespaces, StorageClasses, Registries []string
	Patches                                []patch.Patch
}

// Rules are validated Options. The zero value changes nothing. All rules use the source's names.
type Rules struct {
	exclusions
	namespaces, classes, registries mapping
	patches                         []targetedPatch
	inText, inYAML                  *regexp.Regexp
}

type targetedPatch struct {
	patch.Patch
	rule    string
	objects Pattern
	labels  func(map[string]string) bool
}

// New validates options.
func New(o Options) (r Rules, err error) {
	r.inText, r.inYAML = regexp.MustCompile(namespaceInText), regexp.MustCompile(namespaceInYAML)
	var errs [4]error
	r.exclusions, errs[0] = newExclusions(o)
	r.namespaces, errs[1] = parseMapping("--map-namespace", o.Namespaces, `[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?`)
	r.classes, errs[2] = parseMapping("--map-storage-class", o.StorageClasses, `[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?`)
	r.registries, errs[3] = parseMapping("--map-registry", o.Registries, `\w[-.\w]*(:\d+)?(/[-._a-z0-9]+)*`)
	if err := errors.Join(errs[:]...); err != nil {
		return r, err
	}
	if len(r.namespaces.from) < len(r.namespaces.to) {
		return r, i18n.Errorf("--map-namespace cannot merge namespaces: give each its own new name")
	}
	for i, p := range o.Patches {
		labels, err := kube.Selector(p.Target.Selector)
		if err != nil {
			return r, i18n.Errorf("patch %d: %w", i+1, err)
		}
		objects := Pattern{kind: recreate.ParseKind(p.Target.Kind), namespace: p.Target.Namespace, name: p.Target.Name}
		r.patches = append(r.patches, targetedPatch{p, fmt.Sprintf("--patch-file #%d", i+1), objects, labels})
	}
	return r, nil
}

// Effect is what the rules do to one object.
type Effect struct {
	// Ref is the object's new name.
	worklist.Ref
	// Rules are the mappings and patches that apply to it.
	Rules []string `json:"rules"`
	// Fields are the changed fields, apart from its namespace. For a Secret, only lengths are shown.
	Fields []recreate.Difference `json:"fields,omitempty"`
	// Patched is true if a patch has changed it.
	Patched bool `json:"patched,omitempty"`
}

// Apply returns an object after the patches and then the mappings. It does not modify its argument.
func (r Rules) Apply(o recreate.Object) (recreate.Object, Effect, error) {
	out, effect := o, Effect{Ref: r.Target(o.Ref)}
	out.Ref = effect.Ref
	if o.Body == nil || len(r.patches)+len(r.namespaces.to)+len(r.classes.to)+len(r.registries.to) == 0 {
		return out, effect, nil
	}
	out = out.Clone()
	for _, p := range r.patches {
		if !p.objects.matches(o.Ref) || !p.labels(o.Labels()) {
			continue
		}
		patched, err := p.Apply(out.Body)
		if err != nil {
			return o, effect, i18n.Errorf("%s cannot be applied to %s: %w", p.rule, o.Ref, err)
		}
		effect.Patched = effect.Patched || !reflect.DeepEqual(out.Body, patched)
		out.Body, effect.Rules = patched, append(effect.Rules, p.rule)
	}
	if effect.Patched && o.IsAutoscaler() {
		out.AsDeleted = o.Body
	}
	m := mapper{r, map[string]bool{}}
	m.mapObject(out)
	effect.Rules = append(effect.Rules, slices.Sorted(maps.Keys(m.used))...)
	effect.Fields = slices.DeleteFunc(recreate.AllDifferences(o.Ref, o.Body, out.Body),
		func(d recreate.Difference) bool { return d.Path == "metadata.namespace" })
	return out, effect, nil
}

// CheckUsed returns an error if a mapping or a patch applies to no object, because it is probably misspelled.
func (r Rules) CheckUsed(effects []Effect) error {
	rules := slices.Concat(r.namespaces.rules(), r.classes.rules(), r.registries.rules())
	for _, p := range r.patches {
		rules = append(rules, p.rule)
	}
	for _, rule := range rules {
		if !slices.ContainsFunc(effects, func(e Effect) bool { return slices.Contains(e.Rules, rule) }) {
			return i18n.Errorf("%s matches none of the selected objects: use the names in the source, or remove it", rule)
		}
	}
	return nil
}

// CheckCollision returns an error if a selected object stays in a namespace that another one is mapped to.
func (r Rules) CheckCollision(selected worklist.Ref) error {
	name := selected.Home()
	if old := r.namespaces.from[name]; old != "" && r.namespaces.to[name] == "" {
		return i18n.Errorf("%s would merge two selected namespaces: add --exclude-namespace %s, or choose another name", r.namespaces.rule(old), name)
	}
	return nil
}

// MapsNamespaces reports whether objects move to other namespaces.
func (r Rules) MapsNamespaces() bool { return len(r.namespaces.to) > 0 }

// StorageClasses returns the classes that others are mapped to.
func (r Rules) StorageClasses() []string { return slices.Sorted(maps.Keys(r.classes.from)) }

// Target returns the name that an object of the source gets.
func (r Rules) Target(o worklist.Ref) worklist.Ref {
	id := move(o.ID(), r.namespaces.to)
	o.Namespace, o.Name = id.Namespace, id.Name
	return o
}

// Source is the inverse of Target.
func (r Rules) Source(n worklist.Need) worklist.Need { return move(n, r.namespaces.from) }

func move(n worklist.Need, names map[string]string) worklist.Need {
	if n.Group == "" && n.Kind == "Namespace" {
		n.Name = cmp.Or(names[n.Name], n.Name)
	}
	n.Namespace = cmp.Or(names[n.Namespace], n.Namespace)
	return n
}
