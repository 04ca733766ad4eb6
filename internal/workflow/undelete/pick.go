package undelete

import (
	"context"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/recreate"
)

// Wanted selects the objects to restore.
type Wanted struct {
	// Names have the form KIND/NAME, or KIND for all objects of a kind.
	Names []string
	// Namespace and Labels narrow the selection.
	Namespace string
	Labels    string
	// AllIn is a namespace to restore with everything in it.
	AllIn string
	// WithChildren includes objects that controllers would recreate.
	WithChildren bool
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
// skipped.
type Picked struct {
	Objects []recreate.Object
	Skipped []recreate.Tried

	// named are the objects that were requested as KIND/NAME.
	named map[recreate.Need]bool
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
	c := choice{pool: p, wanted: w, taken: map[recreate.Need]bool{}, out: Picked{named: map[recreate.Need]bool{}}}
	for _, f := range found {
		o, err := p.get(ctx, f.entry)
		if err != nil {
			return Picked{}, err
		}
		if matchesLabels(o.labels()) {
			c.take(o, f.named, false)
		}
	}
	if len(c.taken) == 0 {
		return Picked{}, p.notFound(i18n.Textf("objects with the labels %s", w.Labels))
	}
	if err := c.addClusterBindings(ctx); err != nil {
		return Picked{}, err
	}
	if err := c.addDependencies(ctx); err != nil {
		return Picked{}, err
	}
	c.out.Objects = recreate.Order(c.out.Objects)
	return c.out, nil
}

// hit is a selected entry. named is true if it was requested by name.
type hit struct {
	entry
	named bool
}

// find returns the entries that w selects by name, kind or namespace. It ignores the labels.
func (p Pool) find(w Wanted) ([]hit, error) {
	var out []hit
	if len(w.Names) == 0 {
		for _, e := range p.entries {
			if w.inScope(e.Ref) {
				out = append(out, hit{e, false})
			}
		}
		if len(out) == 0 {
			return nil, p.unknownNamespaceError(w.AllIn + w.Namespace)
		}
		return out, nil
	}
	for _, text := range w.splitNames() {
		kind, name, named := strings.Cut(text, "/")
		if named && name == "" { // possibly from an empty shell variable, which must not select everything
			return nil, &SelectionError{i18n.Textf("the name is missing in %s", text), i18n.Textf("use KIND/NAME, or KIND alone for all objects of a kind")}
		}
		found, err := p.findNamed(kindName(kind), name, w.Namespace)
		if err != nil {
			return nil, err
		}
		for _, e := range found {
			out = append(out, hit{e, named})
		}
	}
	return out, nil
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

// inScope reports whether an object is in the selected namespace, if one is selected.
func (w Wanted) inScope(r recreate.Ref) bool {
	switch {
	case w.AllIn != "":
		return r.Namespace == w.AllIn || r.ID() == recreate.Need{Kind: "Namespace", Name: w.AllIn}
	case w.Namespace != "":
		return r.Namespace == w.Namespace
	}
	return true
}

// findNamed returns the object with a kind and a name, or all objects of the kind if name is empty.
func (p Pool) findNamed(kind kindName, name, namespace string) ([]entry, error) {
	var ofKind, out []entry
	var names, namespaces, otherNamespaces []string
	for _, e := range p.entries {
		if !kind.matches(e.Ref) {
			continue
		}
		ofKind = append(ofKind, e)
		if namespace != "" && e.Namespace != "" && e.Namespace != namespace {
			if e.Name == name {
				otherNamespaces = append(otherNamespaces, "-n "+e.Namespace)
			}
			continue
		}
		names = append(names, e.Name)
		if name == "" || e.Name == name {
			out, namespaces = append(out, e), append(namespaces, e.Namespace)
		}
	}
	switch {
	case len(ofKind) == 0:
		return nil, p.unknownKindError(string(kind))
	case len(out) == 0:
		m := p.notFound(i18n.Textf("%s %s", ofKind[0].Kind, name))
		return nil, m.suggest(append(nearest(name, names), otherNamespaces[:min(len(otherNamespaces), 3)]...))
	case name != "" && len(out) > 1:
		slices.Sort(namespaces)
		return nil, &SelectionError{i18n.Textf("%s %s is in several namespaces: %s", out[0].Kind, name, strings.Join(namespaces, ", ")), i18n.Textf("select one with -n NAMESPACE")}
	}
	return out, nil
}

// notFound returns the error for something that is not in the pool. For etcd's history, it also
// says how far back that goes.
func (p Pool) notFound(what i18n.Text) *SelectionError {
	if p.Since.IsZero() {
		return &SelectionError{i18n.Textf("no %s in %s", what, p.What),
			i18n.Textf("`salvor browse SOURCE` shows the contents of a source; `salvor vault ls` lists other backups")}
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
	return p.notFound(i18n.Textf("objects of namespace %s", name)).suggest(nearest(name, names))
}

// choice accumulates the selected objects and their dependencies.
type choice struct {
	pool   Pool
	wanted Wanted
	taken  map[recreate.Need]bool
	needs  []recreate.Need
	out    Picked
}

// take selects an object and queues its dependencies, or records why it is skipped. named and
// dependency are as in recreate.Object.
func (c *choice) take(o Decoded, named, dependency bool) {
	if c.taken[o.ID()] {
		return
	}
	c.taken[o.ID()], c.out.named[o.ID()] = true, named
	r := recreate.Object{Ref: o.Ref, Body: o.Body, Named: named, Dependency: dependency}
	why, detail := recreate.WhyUnreadable, o.Unreadable
	if detail.IsZero() {
		why = recreate.SkipReason(r, c.wanted.WithChildren)
	}
	if why != "" {
		if !dependency {
			c.out.Skipped = append(c.out.Skipped, recreate.Tried{Ref: o.Ref, Why: why, Detail: detail.String(), DetailText: detail})
		}
		return
	}
	c.needs = append(c.needs, recreate.Needs(r)...)
	recreate.Clean(r)
	c.out.Objects = append(c.out.Objects, r)
}

// addClusterBindings adds the ClusterRoleBindings of a namespace's service accounts, if the whole
// namespace is restored. Without them, components such as CoreDNS start but do not work.
func (c *choice) addClusterBindings(ctx context.Context) error {
	if c.wanted.AllIn == "" || c.wanted.Labels != "" {
		return nil
	}
	for _, e := range c.pool.entries {
		if !e.IsClusterBinding() {
			continue
		}
		o, err := c.pool.get(ctx, e)
		if err != nil {
			return err
		}
		if recreate.GrantsOnlyTo(o.Object, c.wanted.AllIn) {
			c.take(o, false, true)
		}
	}
	return nil
}

// addDependencies adds the objects that the selected ones depend on, if the pool has them. The dry
// run later skips those that still exist.
func (c *choice) addDependencies(ctx context.Context) error {
	byID := map[recreate.Need]entry{}
	for _, e := range c.pool.entries {
		byID[e.ID()] = e
	}
	for len(c.needs) > 0 {
		n := c.needs[0]
		c.needs = c.needs[1:]
		e, there := byID[n]
		if !there || c.taken[n] {
			continue
		}
		o, err := c.pool.get(ctx, e)
		if err != nil {
			return err
		}
		if o.Unreadable.IsZero() && !recreate.SurvivesDeletion(o.Object) {
			c.taken[n] = true // its disk was deleted along with it
			continue
		}
		c.take(o, false, true)
	}
	return nil
}
