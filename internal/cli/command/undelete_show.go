package command

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/repair/deletions"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/repair/rewrite"
	"github.com/salvor-project/salvor/internal/workflow/undelete"
)

// deletedLine is one deleted object.
type deletedLine struct {
	worklist.Ref
	Revision int64 `json:"revision"`
	// At is the estimated time of the deletion. Between gives its earliest and latest possible time.
	At      time.Time          `json:"at,omitzero"`
	Between deletions.Span     `json:"between"`
	By      *deletions.Request `json:"by,omitempty"`
	Bytes   int                `json:"bytes"`
	Child   bool               `json:"child,omitempty"`
	Why     string             `json:"why,omitempty"` // why its content cannot be read
}

// DeletedDocument lists recently deleted objects.
type DeletedDocument struct {
	// FromRevision is the oldest revision in etcd's history.
	FromRevision int64 `json:"fromRevision"`
	// Since is the approximate time of that revision. It is in the year 1 if it is unknown.
	Since time.Time `json:"since"`
	// Audited is true if audit logs were found. They show who deleted each object.
	Audited bool `json:"audited"`
	// Unasked lists the hosts whose audit logs could not be read, with the reason.
	Unasked []string `json:"unasked"`
	// Hidden counts the omitted objects that controllers create and delete themselves.
	// --with-children includes them.
	Hidden int `json:"hidden"`
	// Objects lists the deleted objects, newest first.
	Objects []deletedLine `json:"objects"`
	// Unread explains which resources of a managed cluster the list does not cover.
	Unread []string `json:"unread,omitempty"`
}

// listDeleted prints the recently deleted objects.
func listDeleted(ctx context.Context, sess *session.Session, opts undeleteOptions) error {
	cfg, err := opts.historyConfig(sess)
	if err != nil {
		return err
	}
	fleet, err := sess.Workflow().Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	r, err := undelete.ReadRecent(ctx, fleet)
	if err != nil {
		return err
	}
	lines, hiddenChildren := []deletedLine{}, 0
	inScope := opts.Scope()
	for _, d := range r.Deleted {
		l := deletedLine{d.Ref, d.Revision, d.When.Middle(), d.When, d.By, d.Bytes, d.SkippedByDefault(), d.Unreadable.String()}
		switch {
		case !inScope(d.Ref):
		case l.Child && !opts.WithChildren:
			hiddenChildren++
		default:
			lines = append(lines, l)
		}
	}
	if sess.UI.IsJSON() {
		return sess.UI.JSON("Deleted", DeletedDocument{r.From, r.Since, r.Audited, i18n.Strings(r.AuditErrors), hiddenChildren, lines, i18n.Strings(r.Unread)})
	}
	return showDeleted(sess.UI, r, lines, hiddenChildren, opts.targetFlags())
}

func showDeleted(ui *console.UI, r undelete.Recent, lines []deletedLine, hiddenChildren int, targetFlags string) error {
	since := r.Since.Local().Format(time.TimeOnly)
	notes := []string{ui.Sprintf("etcd's own history goes back to about %s. It is compacted every few minutes, so restore what you need soon.", since)}
	if len(lines) == 0 {
		notes = []string{ui.Sprintf("No user-created objects were deleted since about %s. For earlier deletions, use a backup: salvor undelete --source vault:newest KIND/NAME", since)}
	} else {
		t := report.Table{Head: []string{ui.Sprintf("deleted"), ui.Sprintf("object"), ui.Sprintf("by"), ui.Sprintf("bytes")}}
		for _, l := range lines {
			t.Rows = append(t.Rows, report.Row{Cells: []string{deletionTime(ui, l.Between), l.String(), requester(l.By), strconv.Itoa(l.Bytes)}})
		}
		ui.Table(t)
		notes = append(notes, ui.Sprintf("Times marked \"about\" are estimates, because etcd stores no timestamps."))
		if r.Managed {
			notes = append(notes, ui.Sprintf("The provider's audit log shows who deleted them."))
		} else if !r.Audited {
			notes = append(notes, ui.Sprintf("Who deleted them is unknown, because no API server writes an audit log."))
		}
	}
	if r.Since.IsZero() {
		notes[0] = ui.Sprintf("Deletions in etcd's history: %d. It is unknown how far back it goes. For earlier ones, add --source vault:newest.", len(lines))
	}
	if hiddenChildren > 0 {
		notes = append(notes, ui.Sprintf("%d more {is|are} not shown: controllers recreate {it, or it is|them, or they are} obsolete. --with-children shows {it|them}.", hiddenChildren))
	}
	if i := slices.IndexFunc(lines, func(l deletedLine) bool { return l.Why != "" }); i >= 0 {
		notes = append(notes, ui.Sprintf("Some objects cannot be read, such as %s: %s", lines[i].String(), lines[i].Why))
	}
	for _, u := range r.Unread {
		notes = append(notes, ui.Sprintf("%s", u))
	}
	for _, u := range r.AuditErrors {
		notes = append(notes, ui.Sprintf("The audit log could not be read: %s", u))
	}
	if err := ui.Items("", report.MarkNone, notes); err != nil || len(lines) == 0 {
		return err
	}
	return ui.Linef("Next: salvor undelete %s", undeleteArgs(lines[0].Ref)+targetFlags)
}

// undeleteArgs returns the arguments of `salvor undelete` that select an object.
func undeleteArgs(r worklist.Ref) string {
	if r.Kind == "Namespace" {
		return "--all-in " + r.Name
	}
	out := r.Resource + "/" + r.Name
	if r.Namespace != "" {
		out += " -n " + r.Namespace
	}
	return out
}

func deletionTime(ui *console.UI, s deletions.Span) string {
	switch {
	case s.After.IsZero() && s.Before.IsZero():
		return ui.Sprintf("unknown")
	case s.After.IsZero():
		return ui.Sprintf("before %s", s.Before.Local().Format(time.TimeOnly))
	}
	return ui.Sprintf("about %s", s.Middle().Local().Format(time.TimeOnly))
}

// requester returns a short description of who requested a deletion.
func requester(q *deletions.Request) string {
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

// undeleteLine describes what would happen to one object.
type undeleteLine struct {
	worklist.Ref
	Change worklist.Change `json:"change,omitempty"`
	// Why is the reason why the object is skipped. Detail is the API server's message about it.
	Why    recreate.Why `json:"why,omitempty"`
	Detail string       `json:"detail,omitempty"`
	// Notes are warnings for the operator about this object.
	Notes []string `json:"notes,omitempty"`
	// Differences lists how the existing object differs. For a Secret, only lengths are shown.
	Differences []recreate.Difference `json:"differences,omitempty"`
	// Held is why the object is paused or left out.
	Held recreate.Hazard `json:"held,omitempty"`
	// Data is what a PVC will contain.
	Data recreate.Data `json:"data,omitempty"`
}

// UndeletePreview is the result of the server-side dry run.
type UndeletePreview struct {
	// Source describes where the objects come from.
	Source string `json:"source"`
	// At is the source's point in time. From etcd's history, each object comes in its last version.
	At time.Time `json:"at,omitzero"`
	// Changes lists the objects that would be created or changed, and Left those that are skipped.
	Changes []undeleteLine `json:"changes"`
	Left    []undeleteLine `json:"left"`
	// Unread lists the selected resources that the source lacks.
	Unread []string `json:"unread,omitempty"`
	// Mode is the purpose of the restore.
	Mode worklist.Mode `json:"mode"`
	// Cluster says whether the target is the source cluster.
	Cluster undelete.Relation `json:"cluster"`
	// Rewritten lists the objects that mappings or patches apply to.
	Rewritten []rewrite.Effect `json:"rewritten,omitempty"`
	// Unproven is set if the source has failed its checksum, so that any value may be wrong. It says why, in English.
	Unproven string `json:"unproven,omitempty"`
}

// newUndeletePreview returns the JSON document of a preview. It omits the objects' contents.
func newUndeletePreview(from undelete.Pool, p undelete.Preview) UndeletePreview {
	lines := func(all []recreate.Tried) []undeleteLine {
		out := []undeleteLine{}
		for _, t := range all {
			l := undeleteLine{Ref: t.Ref, Change: t.Change, Why: t.Why, Detail: t.Detail, Differences: t.Differences, Held: t.Held, Data: t.Data}
			for _, n := range t.Notes {
				l.Notes = append(l.Notes, n.String())
			}
			out = append(out, l)
		}
		return out
	}
	return UndeletePreview{from.What.String(), from.At, lines(p.Changes), lines(p.Skipped), p.Unread, p.Mode, p.Relation, p.Effects, p.Unproven.String()}
}

// describeNotes returns the notes on a preview. Many objects with the same note share a line.
func describeNotes(ui *console.UI, p undelete.Preview) (out []string) {
	if len(p.Unread) > 0 {
		out = append(out, ui.Sprintf("The source is incomplete, so objects of these resources may be missing: %s", strings.Join(p.Unread, ", ")))
	}
	subjects, untested := map[string][]string{}, 0
	var notes []string
	for _, t := range p.Changes {
		for _, n := range t.Notes {
			note := n.In(ui.Language())
			if subjects[note] == nil {
				notes = append(notes, note)
			}
			subjects[note] = append(subjects[note], t.String())
		}
		if t.Untested {
			untested++
		}
	}
	for _, note := range notes {
		names := subjects[note]
		if len(names) > 3 && !ui.Style().Verbose {
			names = []string{ui.Sprintf("%s, like %d {other|others},", names[0], len(names)-1)}
		}
		for _, name := range names {
			out = append(out, name+" "+note)
		}
	}
	if untested > 0 {
		out = append(out, ui.Sprintf("Some objects (%d) were not tested with a dry run, because their namespace does not exist yet.", untested))
	}
	return out
}

// countsByKind returns the number of objects of the most frequent kinds, up to limit.
func countsByKind(ui *console.UI, all []worklist.Ref, limit int) string {
	counts, others := map[string]int{}, 0
	for _, r := range all {
		counts[r.Kind]++
	}
	kinds := slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) })
	if len(kinds) <= limit {
		return formatCounts(counts)
	}
	for _, kind := range kinds[limit:] {
		others += counts[kind]
		delete(counts, kind)
	}
	return formatCounts(counts) + " " + ui.Sprintf("… and %d more", others)
}

func formatCounts(counts map[string]int) string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		out = append(out, fmt.Sprintf("%s (%d)", name, counts[name]))
	}
	return strings.Join(out, ", ")
}

// namesShown is the maximum number of names that are printed for one kind, without --verbose.
const namesShown = 12

// namesByKind returns the names of the objects, with one line for each namespace and kind.
func namesByKind(ui *console.UI, all []worklist.Ref) []string {
	sorted := slices.Clone(all)
	slices.SortFunc(sorted, func(x, y worklist.Ref) int {
		return cmp.Or(cmp.Compare(x.Namespace, y.Namespace), recreate.Compare(x, y))
	})
	var out []string
	for i := 0; i < len(sorted); {
		first, names := sorted[i], []string(nil)
		for ; i < len(sorted) && sorted[i].Kind == first.Kind && sorted[i].Group == first.Group && sorted[i].Namespace == first.Namespace; i++ {
			names = append(names, sorted[i].Name)
		}
		if more := len(names) - namesShown; more > 0 && !ui.Style().Verbose {
			names = append(names[:namesShown], ui.Sprintf("… and %d more", more))
		}
		first.Name = strings.Join(names, ", ")
		out = append(out, first.String())
	}
	return out
}

// fieldsShown is the maximum number of changed fields that are printed for one object.
const fieldsShown = 20

// describeDifferences returns a line for each object, with the fields that would change.
func describeDifferences(ui *console.UI, all []recreate.Tried) []string {
	var out []string
	for _, t := range all {
		out = append(out, strings.Join(append([]string{t.String()}, describeFields(ui, t.Differences)...), "; "))
	}
	return out
}

func describeFields(ui *console.UI, all []recreate.Difference) (lines []string) {
	for i, d := range all {
		if i == fieldsShown {
			lines = append(lines, ui.Sprintf("… and %d more", len(all)-i))
			break
		}
		switch {
		case d.Before == "":
			lines = append(lines, ui.Sprintf("%s: new: %s", d.Path, d.After))
		case d.After == "":
			lines = append(lines, ui.Sprintf("%s: removed, was %s", d.Path, d.Before))
		default:
			lines = append(lines, ui.Message("undelete.field.change", "%s: %s → %s", d.Path, d.Before, d.After))
		}
	}
	return lines
}
