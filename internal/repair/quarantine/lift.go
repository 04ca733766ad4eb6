package quarantine

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// Lifting lets go of one wave, or of some of its objects.
type Lifting struct {
	Wave  Wave
	Edits []edit.Edit
	// Whole tells that all of it is let go, Policy that it has one.
	Whole, Policy bool
}

// Lift gives the edits that let go of what is named: waves, "all", or single objects. The
// notes say what follows from it, and what stays because it fails its check. A single
// object is put back as it was, unchecked.
func Lift(in *inventory.Inventory, names []string, now time.Time) (out []Lifting, notes []i18n.Text, err error) {
	for _, name := range names {
		if name != "all" && !slices.Contains(Waves(), Wave(name)) && !slices.ContainsFunc(in.Marked, func(m inventory.Whole) bool { return m.String() == name }) {
			return nil, nil, i18n.Errorf("%q is neither a wave %v nor an object that is held", name, Waves())
		}
	}
	abandoned := in.Abandoned()
	for _, h := range Look(in, now).Waves {
		l, whole := Lifting{Wave: h.Wave}, slices.Contains(names, "all") || slices.Contains(names, string(h.Wave))
		for _, m := range in.Marked {
			single := slices.Contains(names, m.String())
			if waveIn(m) != h.Wave || !whole && !single {
				continue
			}
			if why := stays(in, m); why.Key != "" && !single {
				notes = append(notes, why)
				h.Would = slices.DeleteFunc(h.Would, func(t i18n.Text) bool { return t.Key == "would.start" && t.Args[0] == m.ID() })
				continue
			}
			loses := m.Resource == "persistentvolumes" && abandoned[m.Name]
			if loses && single {
				notes = append(notes, i18n.New("would.delete-disk", m.Name))
			}
			e, err := release(m, loses && !single)
			if err != nil {
				return nil, nil, err
			}
			l.Edits, l.Policy = append(l.Edits, e), l.Policy || isPolicy(m)
		}
		if len(l.Edits) == 0 {
			continue
		}
		l.Whole = whole
		if out = append(out, l); whole {
			notes = append(notes, h.Would...)
		}
	}
	return out, notes, nil
}

// stays says why an object fails the check of its wave, if it does.
func stays(in *inventory.Inventory, m inventory.Whole) i18n.Text {
	for _, owner := range m.Owners { // a StatefulSet replaces no pod that is Pending
		if newest := in.Revisions[owner]; newest != "" && newest != edit.Text(m.Object, "metadata", "labels", "controller-revision-hash") {
			return i18n.New("quarantine.outdated", m.Namespace, m.Name)
		}
	}
	for _, w := range in.Webhooks {
		for _, h := range w.Hooks {
			if w.Ref == m.Ref && h.Service != "" && len(in.Backends[h.Service]) == 0 && strings.Contains(note(m, noteBack), `"name=`+h.Name+`"`) {
				return i18n.New("quarantine.stays", m, h.Service)
			}
		}
	}
	return i18n.Text{}
}

// release takes an object's marks away and, unless they are kept, its changes.
func release(m inventory.Whole, keep bool) (edit.Edit, error) {
	e := edit.Edit{Op: edit.Change, Object: m.Ref, Why: i18n.New("edit.lifts", waveIn(m))}
	if isPolicy(m) {
		e.Op, e.Body = edit.Park, edit.Fresh(m.Object)
		return e, nil
	}
	switch {
	case keep:
		e.Why = i18n.New("edit.keeps-retain")
	case m.Resource == "pods":
		e.Fields = []edit.Field{edit.Force(nil, "spec", "schedulingGates", "name="+inventory.Mark)}
	case m.Namespace != "" && m.Resource != "rolebindings": // nothing that a quarantine changes: somebody has copied the label
	default:
		if err := json.Unmarshal([]byte(cmp.Or(note(m, noteBack), "[]")), &e.Fields); err != nil {
			return e, i18n.Errorf("%s: its annotation %s is damaged: %w", m, noteBack, err)
		}
	}
	if len(e.Fields) > 0 && slices.Equal(e.Fields[0].Path, []string{"subjects"}) {
		e.Fields[0] = rejoin(e.Fields[0], edit.List(m.Object, "subjects"))
	}
	e.Fields = append(e.Fields, edit.Back(marks(waveIn(m), note(m, noteBack), note(m, kube.QuarantineSince)))...)
	for i := range e.Fields { // a pod that has been scheduled cannot be held again
		e.Fields[i].Forced = m.Resource == "pods"
	}
	return e, nil
}

// rejoin adds the subjects that were taken out to those of today.
func rejoin(back edit.Field, today []any) edit.Field {
	all := slices.Clone(today)
	for _, s := range edit.List(back.To) {
		if !slices.ContainsFunc(slices.Concat(today, edit.List(back.From)), func(x any) bool { return reflect.DeepEqual(x, s) }) {
			all = append(all, s)
		}
	}
	return edit.Set(today, all, back.Path...)
}
