package jsondoc

import "reflect"

// member is one field of a JSON object.
type member struct {
	field
	// name is the field's in Go.
	name string
	of   reflect.Type
	opt  bool
	// in is the struct in which it is declared.
	in reflect.Type
}

// members gives the fields of a struct as JSON has them, those of embedded structs
// among them; others are the embedded ones that have a section of their own.
func (w *writer) members(t reflect.Type, opt bool) (own []member, others []reflect.Type) {
	known := w.source(t.PkgPath()).types[goName(t)]
	for i := range t.NumField() {
		f := t.Field(i)
		name, options := tag(f)
		embedded := f.Type
		if embedded.Kind() == reflect.Pointer {
			embedded = embedded.Elem()
		}
		switch {
		case f.Anonymous && name == "" && w.uses[embedded] > 0 && w.brief(embedded) == "":
			others = append(others, embedded)
		case f.Anonymous && name == "" && embedded.Kind() == reflect.Struct:
			theirs, further := w.members(embedded, opt || f.Type.Kind() == reflect.Pointer)
			own, others = append(own, theirs...), append(others, further...)
		case !f.IsExported() || name == "-":
		case name == "":
			w.complain("%s.%s has no name for JSON", t, f.Name)
		default:
			own = append(own, member{known.fields[f.Name], f.Name, f.Type, opt || options != "", t})
		}
	}
	return own, others
}

// core is the type that a list, a pointer or a generic struct is made of.
func (w *writer) core(t reflect.Type) reflect.Type {
	if f, formed := w.form(t); formed {
		if f.As != nil {
			return f.As
		}
		return t
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return w.core(t.Elem())
	}
	if argument, generic := w.argument(t); generic {
		return w.core(argument)
	}
	return t
}

// count notes how many fields are made of a type, other than by embedding it: what is
// used once may be described where it is used.
func (w *writer) count(t reflect.Type, seen map[reflect.Type]bool) {
	if seen[t] {
		return
	}
	seen[t] = true
	if f, formed := w.form(t); formed {
		for _, k := range f.Kinds {
			w.count(k.Of, seen)
		}
		return
	}
	if t.Kind() != reflect.Struct {
		return
	}
	for i := range t.NumField() {
		f := t.Field(i)
		name, _ := tag(f)
		if name == "-" || !f.IsExported() && !f.Anonymous {
			continue
		}
		of := w.core(f.Type)
		if name != "" {
			w.uses[of]++
		}
		w.count(of, seen)
	}
}

// visit puts a type and those that it leads to into the order of the page.
func (w *writer) visit(t reflect.Type) {
	if w.seen[t] {
		return
	}
	w.seen[t] = true
	f, formed := w.form(t)
	if f.Kinds != nil || !formed && (t.Kind() == reflect.Struct && w.brief(t) == "" || w.listed(t)) {
		w.order = append(w.order, t)
	}
	if formed || t.Kind() != reflect.Struct {
		for _, k := range f.Kinds {
			w.further(k.Of)
		}
		return
	}
	w.further(t)
}

// further visits the types of a struct's fields.
func (w *writer) further(t reflect.Type) {
	own, others := w.members(t, false)
	for _, o := range others {
		w.visit(o)
	}
	for _, m := range own {
		w.visit(w.core(m.of))
	}
}
