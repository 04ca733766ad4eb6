package undelete

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/recreate"
)

// Wanted says which objects are to come back.
type Wanted struct {
	// Names are KIND/NAME, or KIND for all of it.
	Names []string
	// Namespace narrows them, Labels too.
	Namespace string
	Labels    string
	// AllIn is a namespace that is to come back with everything in it.
	AllIn string
	// WithChildren takes what controllers make by themselves, too.
	WithChildren bool
}

// Missing is returned for what is not in a pool.
type Missing struct {
	what, hint string
}

// Error names what is missing.
func (m *Missing) Error() string { return m.what }

// Hint tells what there is instead.
func (m *Missing) Hint() i18n.Text { return i18n.Verbatim(m.hint) }

// Picked are the objects of a pool that are wanted, in the order in which they are to be
// made, and those that are left to others.
type Picked struct {
	Objects []recreate.Object
	Left    []recreate.Tried

	// named are the objects that were requested as KIND/NAME.
	named map[recreate.Need]bool
}

// Pick finds what is wanted, and with it what that stands on.
func (p Pool) Pick(ctx context.Context, w Wanted) (Picked, error) {
	fits := func(map[string]string) bool { return true }
	if w.Labels != "" {
		var err error
		if fits, err = kube.Selector(w.Labels); err != nil {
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
		if fits(o.labels()) {
			c.take(o, f.named, false)
		}
	}
	if len(c.taken) == 0 {
		return Picked{}, p.nothing("nothing with the labels " + w.Labels)
	}
	if err := c.rights(ctx); err != nil {
		return Picked{}, err
	}
	if err := c.below(ctx); err != nil {
		return Picked{}, err
	}
	c.out.Objects = recreate.Order(c.out.Objects)
	return c.out, nil
}

// hit is an entry that is wanted; named tells that it is so by its own name.
type hit struct {
	entry
	named bool
}

func (p Pool) find(w Wanted) ([]hit, error) {
	var out []hit
	if len(w.Names) == 0 {
		for _, e := range p.all {
			if w.in(e.Ref) {
				out = append(out, hit{e, false})
			}
		}
		if len(out) == 0 {
			return nil, p.noNamespace(w.AllIn + w.Namespace)
		}
		return out, nil
	}
	for _, text := range w.words() {
		kind, name, named := strings.Cut(text, "/")
		if named && name == "" { // as from an empty variable: it must not mean all
			return nil, &Missing{fmt.Sprintf("the name is missing in %s", text), "write KIND/NAME, or KIND alone for all of a kind"}
		}
		some, err := p.named(word(kind), name, w.Namespace)
		if err != nil {
			return nil, err
		}
		for _, e := range some {
			out = append(out, hit{e, named})
		}
	}
	return out, nil
}

// words are the names, with "cm,secret" as two kinds.
func (w Wanted) words() []string {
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

// in tells whether an object lies where everything is wanted.
func (w Wanted) in(r recreate.Ref) bool {
	switch {
	case w.AllIn != "":
		return r.Namespace == w.AllIn || r.ID() == recreate.Need{Kind: "Namespace", Name: w.AllIn}
	case w.Namespace != "":
		return r.Namespace == w.Namespace
	}
	return true
}

// named gives the objects of a kind, or the one of a name.
func (p Pool) named(kind word, name, namespace string) ([]entry, error) {
	var ofKind, out []entry
	var names, in, elsewhere []string
	for _, e := range p.all {
		if !kind.is(e.Ref) {
			continue
		}
		ofKind = append(ofKind, e)
		if namespace != "" && e.Namespace != "" && e.Namespace != namespace {
			if e.Name == name {
				elsewhere = append(elsewhere, "-n "+e.Namespace)
			}
			continue
		}
		if names = append(names, e.Name); name == "" || e.Name == name {
			out, in = append(out, e), append(in, e.Namespace)
		}
	}
	switch {
	case len(ofKind) == 0:
		return nil, p.noKind(string(kind))
	case len(out) == 0:
		m := p.nothing(fmt.Sprintf("no %s %s", ofKind[0].Kind, name))
		if like := append(nearest(name, names), elsewhere[:min(len(elsewhere), 3)]...); len(like) > 0 {
			m.hint = "did you mean " + strings.Join(like, ", ") + "?\n" + m.hint
		}
		return nil, m
	case name != "" && len(out) > 1:
		slices.Sort(in)
		return nil, &Missing{fmt.Sprintf("%s %s is in several namespaces: %s", out[0].Kind, name, strings.Join(in, ", ")), "say which with -n NAMESPACE"}
	}
	return out, nil
}

// nothing says that something is not in the pool, and how far that reaches.
func (p Pool) nothing(what string) *Missing {
	m := &Missing{what: what + " in " + p.What}
	if p.Since.IsZero() {
		m.hint = "`salvor browse SOURCE` shows what a source holds; `salvor vault ls` lists other backups"
		return m
	}
	m.what += fmt.Sprintf(", which reaches back to about %s", p.Since.Local().Format("15:04:05"))
	m.hint = "`salvor undelete` lists what was deleted since; `--from vault:newest` looks into the newest backup"
	return m
}

func (p Pool) noKind(kind string) error {
	var kinds, objects []string
	for _, e := range p.all {
		kinds = append(kinds, strings.ToLower(e.Kind))
		if one := strings.ToLower(e.Kind) + "/" + e.Name; e.Name == kind && !slices.Contains(objects, one) { // as in "deploy web"
			objects = append(objects, one)
		}
	}
	slices.Sort(kinds)
	kinds = slices.Compact(kinds)
	m := p.nothing("nothing of a kind " + kind)
	if like := append(objects, nearest(strings.ToLower(kind), kinds)...); len(like) > 0 {
		m.hint = "did you mean " + strings.Join(like, ", ") + "?\n" + m.hint
	}
	return m
}

func (p Pool) noNamespace(name string) error {
	var names []string
	for _, e := range p.all {
		names = append(names, e.Namespace)
	}
	m := p.nothing("nothing of a namespace " + name)
	if like := nearest(name, names); len(like) > 0 {
		m.hint = "did you mean " + strings.Join(like, ", ") + "?\n" + m.hint
	}
	return m
}

// choice is a set of objects that grows by what they stand on.
type choice struct {
	pool   Pool
	wanted Wanted
	taken  map[recreate.Need]bool
	needs  []recreate.Need
	out    Picked
}

func (c *choice) take(o Object, named, beneath bool) {
	if c.taken[o.ID()] {
		return
	}
	c.taken[o.ID()], c.out.named[o.ID()] = true, named
	r := recreate.Object{Ref: o.Ref, Body: o.Body, Named: named, Beneath: beneath}
	why, detail := recreate.WhyUnreadable, o.Unreadable
	if detail == "" {
		why = recreate.Left(r, c.wanted.WithChildren)
	}
	if why != "" {
		if !beneath {
			c.out.Left = append(c.out.Left, recreate.Tried{Ref: o.Ref, Why: why, Detail: detail})
		}
		return
	}
	c.needs = append(c.needs, recreate.Needs(r)...)
	recreate.Clean(r)
	c.out.Objects = append(c.out.Objects, r)
}

// rights adds to a whole namespace what its service accounts may do in the cluster: without
// that, CoreDNS and its like start and do not work.
func (c *choice) rights(ctx context.Context) error {
	if c.wanted.AllIn == "" || c.wanted.Labels != "" {
		return nil
	}
	for _, e := range c.pool.all {
		if !e.ClusterBinding() {
			continue
		}
		o, err := c.pool.get(ctx, e)
		if err != nil {
			return err
		}
		if recreate.GrantsOnlyTo(o.object(), c.wanted.AllIn) {
			c.take(o, false, true)
		}
	}
	return nil
}

// below adds what the chosen objects stand on, as far as the pool has it. Of what is
// there the API server says so, and it is left alone.
func (c *choice) below(ctx context.Context) error {
	at := map[recreate.Need]entry{}
	for _, e := range c.pool.all {
		at[e.ID()] = e
	}
	for len(c.needs) > 0 {
		n := c.needs[0]
		c.needs = c.needs[1:]
		e, there := at[n]
		if !there || c.taken[n] {
			continue
		}
		o, err := c.pool.get(ctx, e)
		if err != nil {
			return err
		}
		if o.Unreadable == "" && !recreate.Lasting(o.object()) {
			c.taken[n] = true // the disk went with it
			continue
		}
		c.take(o, false, true)
	}
	return nil
}
