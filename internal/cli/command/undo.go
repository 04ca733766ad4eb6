package command

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/contents"
	"github.com/salvor-project/salvor/internal/workflow/history"
	"github.com/salvor-project/salvor/internal/workflow/undo"
)

// undoOptions holds the flags and arguments of `salvor undo`.
type undoOptions struct {
	changeSelection
	ids, fileIDs                 []string
	conflict                     string
	allowDelete, restart, dryRun bool
	wait                         time.Duration
	approval                     caserun.Approval
}

// Undo returns `salvor undo`.
func Undo(sess *session.Session) *cobra.Command {
	var o undoOptions
	c := &cobra.Command{
		Use:   "undo [ID … | KIND/NAME …]",
		Short: "Undo changes to Kubernetes objects or to the nodes' files",
		Long: `Undo the changes or groups with these IDs from "salvor cluster changes", or all changes
to some objects or in a namespace since a time. Only the fields of those changes are
reverted, so later edits of other fields stay. Deleted objects are recreated. A created
object is deleted only if you name the ID of its creation, or add --allow-delete.

A file returns to its last known good state, and the programs that read it are restarted.

The plan for objects comes from a server-side dry run. It is shown for approval and saved
as a case, so "salvor case resume" and "salvor case rollback" work on it. The exit code
is 13 if the affected workloads or programs do not become ready.`,
		Example: `  salvor undo 3f9a1c2e5b70 77b0d415c9e2
  salvor undo file-5be1c07a
  salvor undo deploy/web -n shop --since 15:04
  salvor undo -n shop --since 10m
  salvor undo --rewind CASE`,
	}
	o.observe.AddClusterFlags(c)
	o.observe.UseDefaultTimeout()
	o.addFlags(c)
	flagSet := c.Flags()
	flagSet.StringVar(&o.since, "since", "", "undo the objects' changes since this `TIME`: 15:04, \"yesterday 15:04\", \"2026-01-02 15:04 UTC\", 2h or \"10 minutes ago\"; with IDs, search that far back (default: one day)")
	flagSet.StringVar(&o.rewind, "rewind", "", "apply again the changes that the restore or downgrade of this `CASE` took away: all of them, or the selected ones")
	flagSet.StringVar(&o.conflict, "conflict", "", "what to do with a field that was changed again: skip or replace (default: ask)")
	flagSet.BoolVar(&o.allowDelete, "allow-delete", false, "delete the objects that were created, and recreate those in which an immutable field must change")
	flagSet.BoolVar(&o.restart, "restart", true, "restart the pods that read a reverted ConfigMap or Secret only when they start")
	flagSet.DurationVar(&o.wait, "wait", 5*time.Minute, "how long to wait for the workloads to become ready")
	flagSet.BoolVar(&o.dryRun, "dry-run", false, "show what would be undone without changing anything")
	o.approval.AddFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := o.parse(args); err != nil {
			return err
		}
		if err := o.approval.Begin(sess.UI); err != nil {
			return err
		}
		return runUndo(c.Context(), sess, &o)
	}
	return c
}

func (o *undoOptions) parse(args []string) error {
	const hint = "`salvor cluster changes` lists the changes with their IDs"
	for _, arg := range args {
		switch {
		case strings.HasPrefix(arg, fileIDPrefix) && !strings.Contains(arg, "/"):
			o.fileIDs = append(o.fileIDs, arg)
		case changes.IsID(arg):
			o.ids = append(o.ids, arg)
		case strings.Contains(arg, "/"):
			o.objects = append(o.objects, arg)
		default:
			return i18n.WithHint(exit.Usagef("%q is neither the ID of a change nor KIND/NAME", arg), hint)
		}
	}
	switch {
	case len(o.fileIDs) > 0 && (len(o.fileIDs) < len(args) || o.rewind != "" || o.namespace != ""):
		return exit.Usagef("undo the changes to files and those to objects with separate commands")
	case len(args) == 0 && o.rewind == "" && o.namespace == "":
		return i18n.WithHint(exit.Usagef("no changes specified"), hint)
	case len(o.ids) > 0 && (len(o.objects) > 0 || o.namespace != ""):
		return exit.Usagef("IDs cannot be combined with KIND/NAME or -n")
	case len(o.ids)+len(o.fileIDs) == 0 && o.since == "" && o.rewind == "":
		return i18n.WithHint(exit.Usagef("KIND/NAME and -n need --since TIME"), hint)
	case !slices.Contains([]recreate.Conflict{"", recreate.Skip, recreate.Replace}, recreate.Conflict(o.conflict)):
		return exit.Usagef("invalid --conflict %s: use skip or replace", o.conflict)
	}
	_, err := o.query()
	return err
}

// longSearch is how far back an ID is searched if the default period lacks it.
const longSearch = 24 * time.Hour

// request finds the selected changes.
func (o *undoOptions) request(ctx context.Context, sess *session.Session, fleet *rpc.Fleet) (undo.Request, error) {
	r := undo.Request{Chosen: map[string]bool{}, Overwrite: o.conflict == string(recreate.Replace), AllowDelete: o.allowDelete, Restart: o.restart, Wait: o.wait}
	q, err := o.query()
	if err != nil {
		return r, err
	}
	q.WithoutFields = true
	l, err := o.read(ctx, sess, fleet, q)
	isMissing := func(id string) bool {
		whole, err := changes.Resolve(l.Changes, id)
		return whole == "" && err == nil
	}
	if err == nil && q.Since.IsZero() && o.rewind == "" && slices.ContainsFunc(o.ids, isMissing) {
		q.Since = l.Since.Add(-longSearch)
		l, err = history.Read(ctx, fleet, q)
	}
	if err != nil {
		return r, err
	}
	for _, note := range l.Notes {
		sess.UI.Noticef("Note: %s", note)
	}
	if r.History = l.Changes; o.rewind != "" {
		r.History = reversed(l.Changes)
	}
	if len(o.ids) == 0 {
		return r, o.chooseAll(l, r.Chosen)
	}
	return r, o.chooseByID(l, r.Chosen)
}

// chooseByID chooses the changes that the IDs name.
func (o *undoOptions) chooseByID(l history.List, chosen map[string]bool) error {
	for _, typed := range o.ids {
		id, err := changes.Resolve(l.Changes, typed)
		if err != nil {
			return err
		}
		if id == "" {
			return i18n.WithHint(i18n.Errorf("no change %s was found", typed),
				"check the ID in `salvor cluster changes`; for an older change, add --since TIME")
		}
		for _, c := range changes.Find(l.Changes, id) {
			chosen[c.ID] = chosen[c.ID] || c.ID == id
		}
	}
	return nil
}

// chooseAll chooses every change of a list, which must be complete and unambiguous.
func (o *undoOptions) chooseAll(l history.List, chosen map[string]bool) error {
	if gaps := l.Gaps(time.Now()); len(gaps) > 0 {
		return i18n.WithHint(i18n.Errorf("%s", gaps[0]),
			"pass a later --since, or the IDs of the changes that `salvor cluster changes` lists")
	}
	for _, c := range l.Changes {
		if isLeftOut := o.rewind != "" && c.Action == changes.Deleted && !o.allowDelete; !isLeftOut { // it may be the reason for the rewind
			chosen[c.ID] = false
		}
	}
	for _, object := range o.objects {
		one, namespaces := changeSelection{namespace: o.namespace, objects: []string{object}}, map[string]bool{}
		for _, c := range l.Changes {
			if one.matches(c.Object) {
				namespaces[c.Object.Namespace] = true
			}
		}
		if len(namespaces) == 0 {
			return i18n.WithHint(i18n.Errorf("no change to %s was found", object),
				"check the name and the time in `salvor cluster changes`")
		}
		if len(namespaces) > 1 {
			return exit.Usagef("%s has changed in several namespaces: select one with -n NAMESPACE", object)
		}
	}
	return nil
}

func runUndo(ctx context.Context, sess *session.Session, o *undoOptions) error {
	if len(o.fileIDs) > 0 {
		return undoFiles(ctx, sess, o)
	}
	fleet, err := o.connect(ctx, sess, flags.ForDiagnosis)
	if err != nil {
		return err
	}
	defer fleet.Close()
	r, err := o.request(ctx, sess, fleet)
	if err != nil {
		return err
	}
	staged, err := contents.New(o.scratch.Dir)
	if err != nil {
		return err
	}
	defer staged.Close()
	var preview undo.Preview
	_, err = caserun.Run(ctx, sess, fleet, workflow.Case{
		Plan: func(ctx context.Context, name string) (p plan.Plan, err error) {
			r.Case = name
			if preview, err = o.preview(ctx, sess.UI, fleet, r); err != nil || o.dryRun {
				return p, err
			}
			if len(preview.Objects) == 0 && len(preview.Skipped)+len(preview.Conflicts) > 0 {
				return p, i18n.Errorf("%w: none of the changes can be undone", plan.ErrRefused)
			}
			return preview.Plan(fleet.Config, staged)
		},
		DryRun:  o.dryRun,
		Approve: caserun.Approver(sess.UI, sess.UI.Err, o.approval),
		Prepare: func(ctx context.Context) error { return preview.Stage(ctx, fleet, staged) },
	})
	if errors.Is(err, plan.ErrNothingToDo) {
		return sess.UI.JSON("Undo", preview)
	}
	return err
}

// preview makes the dry run and shows it. It asks what the flags leave open, if it runs in a terminal.
func (o *undoOptions) preview(ctx context.Context, ui *console.UI, fleet *rpc.Fleet, r undo.Request) (undo.Preview, error) {
	p, err := undo.DryRun(ctx, fleet, r)
	switch {
	case err != nil:
		return p, err
	case o.dryRun && ui.IsJSON():
		return p, ui.JSON("Undo", p)
	case o.dryRun:
		showConflicts(ctx, ui, ui.Out, p, o.conflict)
		showUndoPreview(ui, ui.Out, p)
		return p, nil
	}
	canAsk := ui.Interactive() && !o.approval.Preapproved()
	if showConflicts(ctx, ui, ui.Err, p, o.conflict); len(p.Conflicts) > 0 && o.conflict == "" {
		if r.Overwrite, err = askAboutConflicts(ctx, ui, canAsk); err == nil && r.Overwrite {
			p, err = undo.DryRun(ctx, fleet, r)
		}
	}
	if err == nil {
		showUndoPreview(ui, ui.Err, p)
	}
	return p, err
}

func askAboutConflicts(ctx context.Context, ui *console.UI, canAsk bool) (overwrite bool, err error) {
	answer := ""
	if canAsk {
		answer, err = ui.Ask(ctx, i18n.Textf("Type skip to keep the later edits, or replace to overwrite them: "))
	}
	if overwrite = console.Confirms(answer, "replace"); err == nil && !overwrite && !console.Confirms(answer, "skip") {
		err = i18n.WithHint(console.ErrDeclined, "%s", conflictChoice(ctx))
	}
	return overwrite, err
}
