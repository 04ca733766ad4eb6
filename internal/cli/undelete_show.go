package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/repair/deletions"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/workflow/undelete"
)

// deletedLine is an object that was deleted, in a list.
type deletedLine struct {
	recreate.Ref
	Revision int64 `json:"revision"`
	// At is the estimate; After and Before are what it lies between.
	At      time.Time          `json:"at,omitzero"`
	Between deletions.Span     `json:"between"`
	By      *deletions.Request `json:"by,omitempty"`
	Bytes   int                `json:"bytes"`
	Child   bool               `json:"child,omitempty"`
	Why     string             `json:"why,omitempty"` // its content cannot be read
}

// deletedDocument is what was deleted lately.
type deletedDocument struct {
	// FromRevision is the revision from which on the history of etcd is known.
	FromRevision int64 `json:"fromRevision"`
	// Since is about when that was written.
	Since time.Time `json:"since"`
	// Audited tells that audit logs were found, which say who has deleted what.
	Audited bool `json:"audited"`
	// Unasked are the machines whose audit logs could not be read, with the reason.
	Unasked []string `json:"unasked"`
	// Hidden counts the objects that controllers make and remove by themselves; they are
	// left out unless they are asked for.
	Hidden int `json:"hidden"`
	// Objects are what was deleted, the newest first.
	Objects []deletedLine `json:"objects"`
}

// listDeleted shows what was deleted lately.
func (a *app) listDeleted(ctx context.Context, f undeleteFlags) error {
	fleet, err := a.fleet()
	if err != nil {
		return err
	}
	defer fleet.Close()
	r, err := undelete.ReadRecent(ctx, fleet)
	if err != nil {
		return err
	}
	lines, children := []deletedLine{}, 0
	for _, d := range r.Deleted {
		l := deletedLine{d.Ref, d.Revision, d.When.Middle(), d.When, d.By, d.Bytes, d.Child(), d.Unreadable}
		switch {
		case f.Namespace != "" && d.Namespace != f.Namespace:
		case l.Child && !f.WithChildren:
			children++
		default:
			lines = append(lines, l)
		}
	}
	if a.output == "json" {
		return report.JSON(a.out, "Deleted", deletedDocument{r.From, r.Since, r.Audited, r.Unasked, children, lines})
	}
	return a.showDeleted(r, lines, children)
}

func (a *app) showDeleted(r undelete.Recent, lines []deletedLine, children int) error {
	since := r.Since.Local().Format(time.TimeOnly)
	notes := []string{a.words("undelete.reach", since)}
	if len(lines) == 0 {
		notes = []string{a.words("undelete.none", since)}
	} else {
		t := report.Table{Head: []string{a.words("undelete.column.when"), a.words("undelete.column.object"), a.words("undelete.column.by"), a.words("undelete.column.size")}}
		for _, l := range lines {
			t.Rows = append(t.Rows, report.Row{Cells: []string{a.when(l.Between), l.String(), asker(l.By), strconv.Itoa(l.Bytes)}})
		}
		if err := report.Sheet(a.out, t, a.style()); err != nil {
			return err
		}
		notes = append(notes, a.words("undelete.times"))
		if !r.Audited {
			notes = append(notes, a.words("undelete.no-audit"))
		}
	}
	if children > 0 {
		notes = append(notes, a.words("undelete.children", children))
	}
	for _, u := range r.Unasked {
		notes = append(notes, a.words("undelete.unasked", u))
	}
	if err := report.Items(a.out, "", report.MarkNone, notes, a.style()); err != nil || len(lines) == 0 {
		return err
	}
	return a.say("%s\n", a.words("undelete.next", argument(lines[0].Ref)))
}

// argument names an object as undelete takes it.
func argument(r recreate.Ref) string {
	if r.Kind == "Namespace" {
		return "--all-in " + r.Name
	}
	out := r.Resource + "/" + r.Name
	if r.Namespace != "" {
		out += " -n " + r.Namespace
	}
	return out
}

func (a *app) when(s deletions.Span) string {
	switch {
	case s.After.IsZero() && s.Before.IsZero():
		return ""
	case s.After.IsZero():
		return a.words("undelete.before", s.Before.Local().Format(time.TimeOnly))
	}
	return a.words("undelete.about", s.Middle().Local().Format(time.TimeOnly))
}

// asker names who asked for a deletion, in a few words.
func asker(q *deletions.Request) string {
	if q == nil {
		return ""
	}
	name := strings.TrimPrefix(q.User, "system:serviceaccount:")
	if q.As != "" {
		name += " (as " + q.As + ")"
	}
	if q.Program != "" {
		name += ", " + q.Program
	}
	return name
}

// undeleteLine is what would become of one object.
type undeleteLine struct {
	recreate.Ref
	Change recreate.Change `json:"change,omitempty"`
	// Why nothing is done, Detail what the API server says to that.
	Why    recreate.Why `json:"why,omitempty"`
	Detail string       `json:"detail,omitempty"`
	// Notes are what a person has to know of it.
	Notes []string `json:"notes,omitempty"`
	// Differences are those of an object that is there; of a Secret only lengths.
	Differences []recreate.Difference `json:"differences,omitempty"`
}

// undeletePreview is what would become of objects, as the API server says.
type undeletePreview struct {
	// Source names what they are taken from.
	Source string `json:"source"`
	// At is when they were so; a history has each as it was last.
	At time.Time `json:"at,omitzero"`
	// Changes are the objects that would be made or changed, Left those that would not.
	Changes []undeleteLine `json:"changes"`
	Left    []undeleteLine `json:"left"`
}

// undeleteDocument is what would be done, without the objects' contents.
func undeleteDocument(from undelete.Pool, p undelete.Preview) undeletePreview {
	lines := func(all []recreate.Tried) []undeleteLine {
		out := []undeleteLine{}
		for _, t := range all {
			l := undeleteLine{Ref: t.Ref, Change: t.Change, Why: t.Why, Detail: t.Detail, Differences: t.Differences}
			for _, n := range t.Notes {
				l.Notes = append(l.Notes, n.String())
			}
			out = append(out, l)
		}
		return out
	}
	return undeletePreview{from.What, from.At, lines(p.Changes), lines(p.Left)}
}

// showPreview says what would be created and changed, what is left alone and why, and what
// one has to know of it.
func (a *app) showPreview(w io.Writer, from undelete.Pool, p undelete.Preview) error {
	what := from.What
	source := a.words("undelete.source", what)
	if !from.At.IsZero() {
		source = a.words("undelete.source-at", what, from.At.Local().Format(time.DateTime))
	}
	var created, changed []recreate.Tried
	var notes []string
	for _, t := range p.Changes {
		if t.Change == recreate.Created {
			created = append(created, t)
		} else {
			changed = append(changed, t)
		}
		for _, n := range t.Notes {
			notes = append(notes, t.String()+" "+n.In(a.language()))
		}
	}
	parts := []struct {
		head  string
		mark  report.Mark
		texts []string
	}{
		{source, report.MarkNone, nil},
		{a.words("undelete.head.create", len(created)), report.MarkGood, a.byKind(created)},
		{a.words("undelete.head.change", len(changed)), report.MarkWarn, a.differences(changed)},
		{a.words("undelete.head.left", len(p.Left)), report.MarkNone, a.leftAlone(p.Left)},
		{a.words("undelete.head.notes"), report.MarkWarn, notes},
	}
	for i, s := range parts {
		if i > 0 && len(s.texts) == 0 {
			continue
		}
		if err := report.Items(w, s.head, s.mark, s.texts, a.style()); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintln(w)
	return err
}

// namesShown is how many names stand behind a kind.
const namesShown = 12

// byKind names objects, a kind of a namespace in each line.
func (a *app) byKind(all []recreate.Tried) []string {
	sorted := slices.Clone(all)
	slices.SortStableFunc(sorted, func(x, y recreate.Tried) int {
		return cmp.Or(cmp.Compare(x.Namespace, y.Namespace), recreate.Compare(x.Ref, y.Ref))
	})
	var out []string
	for i := 0; i < len(sorted); {
		first, names := sorted[i], []string(nil)
		for ; i < len(sorted) && sorted[i].Kind == first.Kind && sorted[i].Group == first.Group && sorted[i].Namespace == first.Namespace; i++ {
			names = append(names, sorted[i].Name)
		}
		if more := len(names) - namesShown; more > 0 {
			names = append(names[:namesShown], a.words("undelete.more", more))
		}
		first.Name = strings.Join(names, ", ")
		out = append(out, first.String())
	}
	return out
}

// fieldsShown is how many fields of an object stand behind it.
const fieldsShown = 20

// differences says of each object what would change in it.
func (a *app) differences(all []recreate.Tried) []string {
	var out []string
	for _, t := range all {
		lines := []string{t.String()}
		for i, d := range t.Differences {
			key, args := "undelete.field.change", []any{d.Path, d.Before, d.After}
			switch {
			case i == fieldsShown:
				key, args = "undelete.more", []any{len(t.Differences) - i}
			case d.Before == "":
				key, args = "undelete.field.new", []any{d.Path, d.After}
			case d.After == "":
				key, args = "undelete.field.gone", []any{d.Path, d.Before}
			}
			lines = append(lines, a.words(key, args...))
			if i == fieldsShown {
				break
			}
		}
		out = append(out, strings.Join(lines, "; "))
	}
	return out
}

// leftAlone names what nothing is done with, by the reason.
func (a *app) leftAlone(all []recreate.Tried) []string {
	by := map[string][]recreate.Tried{}
	var reasons []string
	var out []string
	for _, t := range all {
		why := a.words("undelete.why."+string(t.Why), t.Detail)
		if len(t.Differences) > 0 {
			out = append(out, why+": "+a.differences([]recreate.Tried{t})[0])
			continue
		}
		if by[why] == nil {
			reasons = append(reasons, why)
		}
		by[why] = append(by[why], t)
	}
	for _, why := range reasons {
		out = append(out, strings.Join(a.byKind(by[why]), "; ")+": "+why)
	}
	return out
}

// stayed says what a way back has left, because somebody has changed it since.
func (a *app) stayed(folder casefile.Folder) error {
	entries, err := casefile.ReadJournal(folder.Path(casefile.JournalFile))
	if err != nil || a.output == "json" {
		return err
	}
	for _, e := range entries {
		var r struct {
			Left []string `json:"left"`
		}
		if e.Event == casefile.EventDone && json.Unmarshal(e.Result, &r) == nil && len(r.Left) > 0 {
			return report.Items(a.out, a.words("undelete.head.stays", len(r.Left)), report.MarkWarn, r.Left, a.style())
		}
	}
	return nil
}
