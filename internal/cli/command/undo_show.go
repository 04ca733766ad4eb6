package command

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/workflow/undo"
)

// conflictChoice says how to decide the conflicts: with a flag, or in the web console's form.
func conflictChoice(ctx context.Context) i18n.Text {
	if jobs.PromptOf(ctx) != nil {
		return i18n.Textf("Go back to the list of changes, and select “%s” or “%s”.", i18n.Textf("Keep the later edit"), i18n.Textf("Overwrite the later edit"))
	}
	return i18n.Textf("Choose whether the later edits stay (--conflict skip) or are overwritten (--conflict replace).")
}

func showConflicts(ctx context.Context, ui *console.UI, w io.Writer, p undo.Preview, decision string) {
	if len(p.Conflicts) == 0 {
		return
	}
	fmt.Fprintln(w, ui.Sprintf("CONFLICTS: %d", len(p.Conflicts)))
	for _, c := range p.Conflicts {
		writeIndented(w, "  ", []string{ui.Sprintf("%s, change %s: %s", c.Object.String(), c.Change, c.Why)})
		writeIndented(w, "    ", fieldLines(ui, c.Fields))
	}
	switch recreate.Conflict(decision) {
	case recreate.Skip:
		fmt.Fprintln(w, "  "+ui.Sprintf("The later edits stay."))
	case recreate.Replace:
		fmt.Fprintln(w, "  "+ui.Sprintf("The later edits are overwritten."))
	default:
		fmt.Fprintln(w, "  "+conflictChoice(ctx).In(ui.Language()))
	}
	fmt.Fprintln(w)
}

func showUndoPreview(ui *console.UI, w io.Writer, p undo.Preview) {
	showOutcomes(ui, w, ui.Sprintf("TO UNDO: %d", len(p.Objects)), p.Objects)
	showOutcomes(ui, w, ui.Sprintf("SKIPPED: %d", len(p.Skipped)), p.Skipped)
	if len(p.Unchanged) > 0 {
		writeIndented(w, "", []string{ui.Sprintf("Nothing to write for: %s", objectNames(p.Unchanged)), ""})
	}
	if len(p.NotRestarted) > 0 {
		writeIndented(w, "", []string{ui.Sprintf("The pods of %s keep the current values until they restart.", objectNames(p.NotRestarted)), ""})
	}
	for _, note := range p.Notes {
		writeIndented(w, "", []string{note.In(ui.Language()), ""})
	}
}

func showOutcomes(ui *console.UI, w io.Writer, head string, all []undo.Outcome) {
	if len(all) == 0 {
		return
	}
	fmt.Fprintln(w, head)
	for _, o := range all {
		writeIndented(w, "  ", []string{outcomeText(o).In(ui.Language())})
		if !o.Destroys.IsZero() {
			writeIndented(w, "    ", []string{ui.Sprintf("This DELETES %s.", o.Destroys)})
		}
		writeIndented(w, "    ", append(fieldLines(ui, o.Fields), ui.TranslateAll(o.Notes)...))
	}
	fmt.Fprintln(w)
}

func outcomeText(o undo.Outcome) i18n.Text {
	switch name := o.Object.String(); o.Change {
	case "":
		return i18n.Textf("%s: %s", name, o.Why)
	case worklist.Created, worklist.Merged:
		return i18n.Textf("recreate %s", name)
	case worklist.Removed:
		return i18n.Textf("DELETE %s", name)
	case worklist.Recreated:
		return i18n.Textf("DELETE and recreate %s", name)
	case worklist.Kept:
		return i18n.Textf("reserve %s for its PVC", name)
	default:
		return i18n.Textf("edit %s", name)
	}
}

func objectNames(all []worklist.Ref) string {
	var out []string
	for _, r := range all {
		out = append(out, r.String())
	}
	return strings.Join(out, ", ")
}
