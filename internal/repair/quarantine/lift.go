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

// Lifting releases one wave, or some of its objects.
type Lifting struct {
	Wave  Wave
	Edits []edit.Edit
	// WholeWave is true if the entire wave is lifted, and RemovesPolicy if the edits remove its admission policy.
	WholeWave, RemovesPolicy bool
}

// Lift returns the edits that release the named waves, single objects, or "all". The notes describe
// the consequences, and the objects that stay in quarantine because they fail their wave's check.
// An object named individually is released without that check.
func Lift(in *inventory.Inventory, names []string, now time.Time) (out []Lifting, notes []i18n.Text, err error) {
	for _, name := range names {
		if name != "all" && !slices.Contains(Waves(), Wave(name)) && !slices.ContainsFunc(in.Marked, func(m inventory.FullObject) bool { return m.String() == name }) {
			return nil, nil, i18n.Errorf("%q is neither a wave %v nor an object in quarantine", name, Waves())
		}
	}
	abandoned := in.Abandoned()
	for _, held := range StatusOf(in, now).Waves {
		lifting, wholeWave := Lifting{Wave: held.Wave}, slices.Contains(names, "all") || slices.Contains(names, string(held.Wave))
		for _, m := range in.Marked {
			namedItself := slices.Contains(names, m.String())
			if labeledWave(m) != held.Wave || !wholeWave && !namedItself {
				continue
			}
			if why, stays := reasonToStay(in, m); stays && !namedItself {
				notes = append(notes, why)
				held.Objects = slices.DeleteFunc(held.Objects, func(name string) bool { return name == m.String() })
				continue
			}
			losesDisk := m.Resource == "persistentvolumes" && abandoned[m.Name]
			if losesDisk && namedItself {
				notes = append(notes, i18n.New("would.delete-disk",
					"The disk of volume %s will be DELETED once the storage quarantine is lifted.", m.Name))
			}
			e, err := release(m, losesDisk && !namedItself)
			if err != nil {
				return nil, nil, err
			}
			lifting.Edits, lifting.RemovesPolicy = append(lifting.Edits, e), lifting.RemovesPolicy || isPolicy(m)
		}
		if len(lifting.Edits) == 0 {
			continue
		}
		lifting.WholeWave = wholeWave
		out = append(out, lifting)
		if wholeWave {
			notes = append(notes, predictEffects(in, held, now)...)
		}
	}
	return out, notes, nil
}

// reasonToStay reports whether an object fails its wave's check, and why.
func reasonToStay(in *inventory.Inventory, m inventory.FullObject) (why i18n.Text, stays bool) {
	for _, owner := range m.Owners { // a StatefulSet does not replace a Pending pod
		if newest := in.Revisions[owner]; newest != "" && newest != edit.Text(m.Object, "metadata", "labels", "controller-revision-hash") {
			return i18n.New("quarantine.outdated",
				"Pod %[1]s/%[2]s stays suspended because its StatefulSet has a newer template. Run `kubectl -n %[1]s delete pod %[2]s` to start it from that template.",
				m.Namespace, m.Name), true
		}
	}
	for _, w := range in.Webhooks {
		for _, h := range w.Hooks {
			bypassed := w.Ref == m.Ref && strings.Contains(annotation(m, annotationUndo), `"name=`+h.Name+`"`)
			if bypassed && h.Service != "" && len(in.Backends[h.Service]) == 0 {
				return i18n.New("quarantine.stays",
					"%[1]s stays bypassed because service %[2]s has no ready pod. Start the service, or run `kubectl delete %[1]s`.", m, h.Service), true
			}
		}
	}
	return i18n.Text{}, false
}

// release returns the edit that removes an object's quarantine label and annotations and, unless
// keepChanges is true, undoes the quarantine's changes.
func release(m inventory.FullObject, keepChanges bool) (edit.Edit, error) {
	e := edit.Edit{Op: edit.Change, Object: m.Ref, Why: i18n.New("edit.lifts", "Lifts the %s quarantine.", labeledWave(m))}
	if isPolicy(m) {
		e.Op, e.Body = edit.Park, edit.WithoutServerFields(m.Object)
		return e, nil
	}
	switch {
	case keepChanges:
		e.Why = i18n.New("edit.keeps-retain", "Keeps the Retain policy, because Delete would delete its disk immediately.")
	case m.Resource == "pods":
		e.Fields = []edit.Field{edit.Force(nil, "spec", "schedulingGates", "name="+inventory.QuarantineLabel)}
	case m.Namespace != "" && m.Resource != "rolebindings": // a quarantine changes no such object, so the label was copied from elsewhere
	default:
		if err := json.Unmarshal([]byte(cmp.Or(annotation(m, annotationUndo), "[]")), &e.Fields); err != nil {
			return e, i18n.Errorf("%s: invalid annotation %s: %w", m, annotationUndo, err)
		}
	}
	if len(e.Fields) > 0 && slices.Equal(e.Fields[0].Path, []string{"subjects"}) {
		e.Fields[0] = restoreSubjects(e.Fields[0], edit.List(m.Object, "subjects"))
	}
	e.Fields = append(e.Fields, edit.ReverseFields(marks(labeledWave(m), annotation(m, annotationUndo), annotation(m, kube.QuarantineSince)))...)
	for i := range e.Fields { // a scheduled pod cannot be gated again
		e.Fields[i].Forced = m.Resource == "pods"
	}
	return e, nil
}

// restoreSubjects adds the subjects that the quarantine removed to a binding's current subjects.
func restoreSubjects(undo edit.Field, current []any) edit.Field {
	all := slices.Clone(current)
	for _, s := range edit.List(undo.To) {
		if !slices.ContainsFunc(slices.Concat(current, edit.List(undo.From)), func(x any) bool { return reflect.DeepEqual(x, s) }) {
			all = append(all, s)
		}
	}
	return edit.Set(current, all, undo.Path...)
}
