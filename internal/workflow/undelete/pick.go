package undelete

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/repair/rewrite"
)

// Wanted selects the objects to restore.
type Wanted struct {
	// Names have the form KIND/NAME, or KIND for all objects of a kind.
	Names []string
	// Namespace and Labels narrow the selection. Several namespaces are separated by commas.
	Namespace string
	Labels    string
	// AllIn lists namespaces to restore with everything in them.
	AllIn string
	// All selects every object.
	All bool
	// CreatedAfter narrows the selection to the objects that were created after this revision, unless it is 0.
	CreatedAfter int64
	// WithoutStatus omits the status of custom resources.
	WithoutStatus bool
	// WithChildren includes objects that controllers would recreate.
	WithChildren bool
	// Rules exclude and modify objects.
	Rules rewrite.Rules
	// Target decides what is held back, apart from the objects that Release matches by their new names.
	Target
	Release rewrite.Patterns
}

// SelectionError reports that the requested objects cannot be found or identified in a pool.
type SelectionError struct {
	what, hint i18n.Text
}

// Error returns Text in English.
func (m *SelectionError) Error() string { return m.Text().String() }

// Text describes the problem.
func (m *SelectionError) Text() i18n.Text { return m.what }

// Hint suggests alternatives.
func (m *SelectionError) Hint() i18n.Text { return m.hint }

// suggest adds a line with similar names, if there are any, to the start of the hint.
func (m *SelectionError) suggest(similar []string) *SelectionError {
	if len(similar) > 0 {
		m.hint = i18n.Textf("did you mean %s?\n%s", strings.Join(similar, ", "), m.hint)
	}
	return m
}

// Picked holds the selected objects in the order in which they must be created, and those that are
// skipped. They have the names that they get in the target.
type Picked struct {
	Objects []worklist.Ref
	Skipped []recreate.Tried
	// Unread lists the selected resources that the source lacks.
	Unread []string

	// named are the objects that were requested as KIND/NAME.
	named map[worklist.Need]bool
	// excluded are the objects that the user has left out.
	excluded map[worklist.Need]bool
	// choice reads the objects again, because their contents are not kept in memory.
	choice *choice
}

// Pick returns the selected objects and their dependencies.
func (p Pool) Pick(ctx context.Context, w Wanted) (Picked, error) {
	matchesLabels := func(map[string]string) bool { return true }
	if w.Labels != "" {
		var err error
		if matchesLabels, err = kube.Selector(w.Labels); err != nil {
			return Picked{}, err
		}
	}
	found, err := p.find(w)
	if err != nil {
		return Picked{}, err
	}
	if w.CreatedAfter > 0 {
		found = slices.DeleteFunc(found, func(f hit) bool { return p.entries[f.index].created <= w.CreatedAfter })
		if len(found) == 0 {
			return Picked{}, p.notFound(i18n.Textf("objects that are known to be created after revision %d", w.CreatedAfter))
		}
	}
	c, matched := newChoice(p, w), false
	for _, f := range found {
		if f.named {
			c.named[w.Rules.Target(p.entries[f.index].Ref).ID()] = true
		}
	}
	for _, f := range found {
		o, err := p.get(ctx, p.entries[f.index])
		if err != nil {
			return Picked{}, err
		}
		if o.Body == nil || matchesLabels(o.Labels()) { // the labels of an unreadable object may match
			matched = true
			if err := c.take(f.index, o, requested); err != nil {
				return Picked{}, err
			}
		}
	}
	if !matched {
		return Picked{}, p.notFound(i18n.Textf("objects with the labels %s", w.Labels))
	}
	if err := c.addDependencies(ctx); err != nil {
		return Picked{}, err
	}
	if err := c.checkRules(); err != nil {
		return Picked{}, err
	}
	c.holdCallers()
	ordered := recreate.Order(c.selected)
	c.selected = nil
	return Picked{Objects: ordered, Skipped: c.skipped, Unread: p.unreadFor(w), named: c.named, excluded: c.excluded, choice: c}, nil
}

// hit is a selected entry. named is true if it was requested by name.
type hit struct {
	index int
	named bool
}

// find returns the entries that w selects by name, kind or namespace. It ignores the labels.
func (p Pool) find(w Wanted) (out []hit, err error) {
	namespaces, inScope, known := w.namespaces(), w.Scope(), map[string]bool{}
	for _, e := range p.entries {
		known[e.Home()] = true
	}
	for _, name := range namespaces {
		if !known[name] && (len(w.Names) == 0 || len(namespaces) > 1) { // otherwise findNamed has better suggestions
			return nil, p.unknownNamespaceError(name)
		}
	}
	if len(w.Names) > 0 {
		return p.findAllNamed(w)
	}
	for i, e := range p.entries {
		if inScope(e.Ref) && (w.Namespace == "" || e.Namespace != "") { // -n does not select the Namespace itself
			out = append(out, hit{i, false})
		}
	}
	if len(out) == 0 {
		return nil, p.notFound(i18n.Textf("Kubernetes objects"))
	}
	return out, nil
}

// findAllNamed resolves w.Names. Of several kinds, some may have no objects.
func (p Pool) findAllNamed(w Wanted) (out []hit, err error) {
	for _, text := range w.splitNames() {
		kind, name, named := strings.Cut(text, "/")
		if named && name == "" { // possibly from an empty shell variable, which must not select everything
			return nil, &SelectionError{i18n.Textf("the name is missing in %s", text), i18n.Textf("use KIND/NAME, or KIND alone for all objects of a kind")}
		}
		var found []int
		if found, err = p.findNamed(kind, name, w.namespaces()); err != nil && (named || !p.knows(recreate.ParseKind(kind))) {
			return nil, err
		}
		for _, i := range found {
			out = append(out, hit{i, named})
		}
	}
	if len(out) == 0 {
		return nil, err
	}
	return out, nil
}

// knows reports whether a kind exists, as opposed to being misspelled.
func (p Pool) knows(kind recreate.KindName) bool {
	_, isBuiltin := kind.Builtin()
	return isBuiltin || slices.ContainsFunc(p.unread, kind.MayBe) ||
		slices.ContainsFunc(p.entries, func(e entry) bool { return kind.Matches(e.Ref) || e.IsDefinition() && kind.MayBe(e.Name) })
}

// splitNames returns the names, with a list such as "cm,secret" split into its kinds.
func (w Wanted) splitNames() []string {
	var out []string
	for _, text := range w.Names {
		if strings.Contains(text, "/") {
			out = append(out, text)
		} else {
			out = append(out, strings.Split(text, ",")...)
		}
	}
	return out
}

// namespaces returns the selected namespaces, or nil if the selection is not limited.
func (w Wanted) namespaces() []string {
	if list := cmp.Or(w.AllIn, w.Namespace); list != "" {
		return strings.Split(list, ",")
	}
	return nil
}

// Scope returns a function that reports whether an object is one of the selected namespaces or is in one.
func (w Wanted) Scope() func(worklist.Ref) bool {
	selected := map[string]bool{}
	for _, name := range w.namespaces() {
		selected[name] = true
	}
	return func(r worklist.Ref) bool { return len(selected) == 0 || selected[r.Home()] }
}

// findNamed returns the object with a kind and a name, or all objects of the kind if name is empty.
func (p Pool) findNamed(typed, name string, within []string) ([]int, error) {
	kind, kindFound := recreate.ParseKind(typed), ""
	var out []int
	var names, namespaces, otherNamespaces []string
	for i, e := range p.entries {
		if !kind.Matches(e.Ref) {
			continue
		}
		kindFound = e.Kind
		if len(within) > 0 && e.Namespace != "" && !slices.Contains(within, e.Namespace) {
			if e.Name == name {
				otherNamespaces = append(otherNamespaces, "-n "+e.Namespace)
			}
			continue
		}
		names = append(names, e.Name)
		if name == "" || e.Name == name {
			out, namespaces = append(out, i), append(namespaces, e.Namespace)
		}
	}
	switch {
	case kindFound == "":
		return nil, p.unknownKindError(typed)
	case len(out) == 0:
		m := p.notFound(i18n.Textf("%s %s", kindFound, name))
		return nil, m.suggest(append(nearest(name, names), otherNamespaces[:min(len(otherNamespaces), 3)]...))
	case name != "" && len(out) > max(1, len(within)):
		slices.Sort(namespaces)
		return nil, &SelectionError{i18n.Textf("%s %s is in several namespaces: %s", kindFound, name, strings.Join(namespaces, ", ")), i18n.Textf("select one with -n NAMESPACE")}
	}
	return out, nil
}

// notFound returns the error for something that is not in the pool. For etcd's history, it also
// says how far back that goes.
func (p Pool) notFound(what i18n.Text) *SelectionError {
	if len(p.unread) > 0 {
		p.What = i18n.Textf("%s (incomplete: it lacks %s)", p.What, strings.Join(p.unread[:min(len(p.unread), 5)], ", "))
	}
	if p.Since.IsZero() {
		return &SelectionError{i18n.Textf("no %s in %s", what, p.What),
			i18n.Textf("`salvor backup browse SOURCE` shows the contents of a source; `salvor vault ls` lists other backups")}
	}
	return &SelectionError{i18n.Textf("no %s in %s, which goes back to about %s", what, p.What, p.Since.Local().Format("15:04:05")),
		i18n.Textf("`salvor undelete` lists what was deleted since then; `--source vault:newest` searches the newest backup")}
}

func (p Pool) unknownKindError(kind string) error {
	var kinds, objects []string
	for _, e := range p.entries {
		kinds = append(kinds, strings.ToLower(e.Kind))
		if one := strings.ToLower(e.Kind) + "/" + e.Name; e.Name == kind && !slices.Contains(objects, one) { // as in "deploy web"
			objects = append(objects, one)
		}
	}
	slices.Sort(kinds)
	kinds = slices.Compact(kinds)
	return p.notFound(i18n.Textf("objects of kind %s", kind)).suggest(append(objects, nearest(strings.ToLower(kind), kinds)...))
}

func (p Pool) unknownNamespaceError(name string) error {
	var names []string
	for _, e := range p.entries {
		names = append(names, e.Namespace)
	}
	return p.notFound(i18n.Textf("objects of namespace %s", name)).suggest(nearest(name, slices.Compact(names)))
}
