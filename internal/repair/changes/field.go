package changes

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/jsontree"
	"github.com/salvor-project/salvor/internal/kube/fielddiff"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Field is a changed field, in a form that is safe to show.
type Field struct {
	// Path is for display. An item of a list is named in brackets.
	Path   string `json:"path"`
	Action Action `json:"action"`
	// Old and New are the values, as JSON unless they are strings. Each is absent if the field did not exist.
	Old string `json:"old,omitempty"`
	New string `json:"new,omitempty"`
	// Lines takes their place for a text with several lines, and for a list that has changed.
	Lines []cluster.DiffLine `json:"lines,omitempty"`
	// Secret is true if the difference is not shown.
	Secret bool `json:"secret,omitempty"`
}

// Describe sets the Fields of an edit.
func (c *Change) Describe() {
	if len(c.paths) == 0 || c.Fields != nil {
		return
	}
	if before, after, err := c.versions(); err == nil {
		c.Fields = describe(c.Object, before, after, c.paths)
	}
}

// describe compares two versions of an object at some paths.
func describe(r worklist.Ref, before, after map[string]any, paths []fielddiff.Path) (all []Field) {
	before, after = essence(r, before), essence(r, after)
	var shownBefore, shownAfter map[string]any
	if mayShow := func(p fielddiff.Path) bool { return !recreate.IsSecretField(r, p) }; slices.ContainsFunc(paths, mayShow) {
		shownBefore, shownAfter = objectdiff.ConcealedAt(before, paths), objectdiff.ConcealedAt(after, paths)
	}
	for _, p := range paths {
		f := Field{Path: p.String(), Action: Changed}
		switch {
		case p.Get(before) == nil:
			f.Action = Created
		case p.Get(after) == nil:
			f.Action = Deleted
		}
		from, to := p.Get(shownBefore), p.Get(shownAfter)
		isConcealed := jsontree.Equal(from, to) && !jsontree.Equal(p.Get(before), p.Get(after))
		f.Secret = recreate.IsSecretField(r, p) || isConcealed
		if !f.Secret {
			f.show(from, to)
		}
		all = append(all, f)
	}
	return all
}

func (f *Field) show(from, to any) {
	a, b := linesOf(from), linesOf(to)
	if len(a) <= 1 && len(b) <= 1 {
		f.Old, f.New = format(from), format(to)
		return
	}
	for _, l := range objectdiff.Align(a, b) {
		switch l.Kind {
		case objectdiff.Deleted:
			f.Lines = append(f.Lines, cluster.DiffLine{Op: "-", Text: l.Text})
		case objectdiff.Created:
			f.Lines = append(f.Lines, cluster.DiffLine{Op: "+", Text: l.Text})
		default:
		}
	}
}

func linesOf(v any) (lines []string) {
	switch v := v.(type) {
	case nil:
		return nil
	case string:
		return strings.Split(v, "\n")
	case []any:
		for _, item := range v {
			lines = append(lines, format(item))
		}
		return lines
	}
	return []string{format(v)}
}

func format(v any) string {
	if text, isText := v.(string); isText && text != "" || v == nil {
		return text
	}
	b, _ := json.Marshal(v) // it came from JSON
	return string(b)
}
