package changes

import (
	"encoding/json"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/fielddiff"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Conflict is a later edit that stands in the way of an undo.
type Conflict struct {
	// Change is the ID of the change to undo.
	Change string       `json:"change"`
	Object worklist.Ref `json:"object"`
	Why    i18n.Text    `json:"why"`
	// Fields have the current value as Old, and the one from before the change as New.
	Fields []Field `json:"fields,omitempty"`
}

// Reverted is an object as it would be without some changes.
type Reverted struct {
	// Body is nil if it would not exist.
	Body map[string]any
	// Fields are its differences from the live object, if both exist.
	Fields    []Field
	Conflicts []Conflict
}

// Revert undoes the chosen changes of one object on its live version, which is nil if there is none. history has
// the object's changes, newest first. If overwrite is false, the later edits win the conflicts.
func Revert(live map[string]any, history []Change, chosen func(Change) bool, overwrite bool) (Reverted, error) {
	r := reverter{body: live, overwrite: overwrite}
	for _, c := range history {
		if !chosen(c) {
			r.later = append(r.later, c)
			continue
		}
		before, after, err := c.versions()
		if err != nil {
			return Reverted{}, i18n.Errorf("%s: %w", c.Object, err)
		}
		switch c.Action {
		case Created:
			r.undoCreation(c, after)
		case Deleted:
			r.undoDeletion(c, before)
		case Changed:
			r.undoEdit(c, before, after)
		}
	}
	out := Reverted{Body: r.body, Conflicts: r.conflicts}
	if ref := history[0].Object; live != nil && r.body != nil {
		if uidOf(live) != uidOf(r.body) {
			out.Body = takeOver(ref, live, r.body)
		}
		out.Fields = Differences(ref, live, out.Body)
	}
	return out, nil
}

// AsDeleted returns an object as it was at its last deletion. history is newest first. The result is empty, but not
// nil, if that is unknown.
func AsDeleted(history []Change) map[string]any {
	if i := slices.IndexFunc(history, func(c Change) bool { return c.Action == Deleted }); i >= 0 {
		if before, _, err := history[i].versions(); err == nil && before != nil {
			return before
		}
	}
	return map[string]any{}
}

// Differences compares what users set in two versions of an object.
func Differences(r worklist.Ref, from, to map[string]any) []Field {
	return describe(r, from, to, pathsOf(fielddiff.Diff(essence(r, from), essence(r, to))))
}

func pathsOf(fields []fielddiff.Field) (paths []fielddiff.Path) {
	for _, f := range fields {
		paths = append(paths, f.Path)
	}
	return paths
}

// takeOver returns the live object with the content of a deleted one of the same name.
func takeOver(r worklist.Ref, live, former map[string]any) map[string]any {
	out := live
	for _, f := range fielddiff.Diff(essence(r, live), essence(r, recreate.KeepAllocated(r, former, live))) {
		out, _ = f.Set(out)
	}
	return setLastApplied(out, edit.Get(former, "metadata", "annotations", lastApplied))
}

// reverter undoes changes, newest first.
type reverter struct {
	body      map[string]any
	overwrite bool
	// later are the newer changes that stay, newest first.
	later     []Change
	conflicts []Conflict
}

// conflict records a conflict, and reports whether the undo wins it.
func (r *reverter) conflict(c Change, why i18n.Text, fields []Field) bool {
	r.conflicts = append(r.conflicts, Conflict{c.ID, c.Object, why, fields})
	return r.overwrite
}

func (r *reverter) undoCreation(c Change, created map[string]any) {
	switch {
	case r.body == nil:
	case uidOf(r.body) != uidOf(created):
		if r.conflict(c, i18n.Textf("it has since been deleted and created again"), nil) {
			r.body = nil
		}
	case !slices.ContainsFunc(r.later, func(c Change) bool { return !isSalvor(c.Manager) }), r.conflict(c, i18n.Textf("it has since been modified"), nil):
		r.body = nil
	}
}

func (r *reverter) undoDeletion(c Change, former map[string]any) {
	if r.body != nil {
		fields := Differences(c.Object, r.body, takeOver(c.Object, r.body, former))
		if len(fields) > 0 && !r.conflict(c, i18n.Textf("it has since been created again"), fields) {
			return
		}
	} else if len(r.later) > 0 && !isSalvor(r.later[len(r.later)-1].Manager) && !r.conflict(c, i18n.Textf("it has since been created and deleted again"), nil) {
		return
	}
	r.body, r.later = former, nil
}

func (r *reverter) undoEdit(c Change, before, after map[string]any) {
	if r.body == nil {
		return
	}
	var blocked []fielddiff.Field
	for _, f := range c.fields(before, after) {
		if isRules(c.Object, f) {
			r.undoRules(c, f)
			continue
		}
		ok := false
		if f.Fits(r.body) && !r.isChangedLater(f.Path) {
			r.body, ok = f.Set(r.body)
		}
		if !ok && !f.IsDone(r.body) {
			blocked = append(blocked, f)
		}
	}
	if len(blocked) > 0 && r.conflict(c, i18n.Textf("the same field was changed again"), describe(c.Object, r.body, before, pathsOf(blocked))) {
		for _, f := range blocked {
			r.body, _ = f.Set(r.body) // a field of a removed list item stays removed
		}
	}
	r.revertLastApplied(before, after)
	if writers := revertWriters(edit.List(r.body, "metadata", "managedFields"), before, after); writers != nil {
		r.body, _ = fielddiff.Field{Path: fielddiff.Path{{Name: "metadata"}, {Name: "managedFields"}}, To: writers}.Set(r.body)
	}
}

// isChangedLater reports whether a change that stays has set a field, even if to the same value. An undo of that
// change cancels it.
func (r *reverter) isChangedLater(path fielddiff.Path) bool {
	i := slices.IndexFunc(r.later, func(c Change) bool { return c.Action == Created || c.touches(path) })
	return i >= 0 && !isSalvor(r.later[i].Manager)
}

// revertLastApplied undoes an edit in kubectl's copy of the applied manifest. Otherwise the next apply would
// remove fields that it does not manage, or keep those that were removed from the manifest.
func (r *reverter) revertLastApplied(before, after map[string]any) {
	text := func(body map[string]any) string { return edit.Text(body, "metadata", "annotations", lastApplied) }
	if text(r.body) == text(after) {
		r.body = setLastApplied(r.body, edit.Get(before, "metadata", "annotations", lastApplied))
		return
	}
	var versions []map[string]any
	for _, body := range []map[string]any{r.body, after, before} {
		manifest, err := recreate.Decode([]byte(text(body)))
		if err != nil {
			return
		}
		versions = append(versions, manifest)
	}
	merged, _ := fielddiff.Merge(versions[0], fielddiff.Diff(versions[1], versions[2]))
	if b, err := json.Marshal(merged); err == nil && text(before) != text(after) {
		r.body = setLastApplied(r.body, string(b)+"\n")
	}
}

func setLastApplied(body map[string]any, value any) map[string]any {
	out, _ := fielddiff.Field{Path: fielddiff.Path{{Name: "metadata"}, {Name: "annotations"}, {Name: lastApplied}}, To: value}.Set(body)
	return out
}
