package recreate

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/fielddiff"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Edit is a change to an existing object. It is made on the object as it is at that time, so that what
// others have written since the plan stays.
type Edit struct {
	// From is the object when the plan was made. To is nil if it is deleted.
	From, To map[string]any
}

// Content returns the form in which an Edit is sent and stored.
func (e Edit) Content() map[string]any { return map[string]any{"from": e.From, "to": e.To} }

// EditOf is the reverse of Edit.Content.
func EditOf(content map[string]any) Edit {
	return Edit{edit.Map(content, "from"), edit.Map(content, "to")}
}

// IsFor reports whether live is the object for which the edit was planned, and not a later one of that name.
func (e Edit) IsFor(live map[string]any) bool {
	return edit.Text(live, "metadata", "uid") == edit.Text(e.From, "metadata", "uid")
}

// Managers returns the field managers to set afterwards, if any.
func (e Edit) Managers() []any { return ManagersToRestore(e.To) }

// On returns the edited live object, and the paths of the fields that others have changed since the plan.
func (e Edit) On(live map[string]any) (body map[string]any, conflicts []string) {
	body, blocked := fielddiff.Merge(live, e.fields())
	for _, f := range blocked {
		conflicts = append(conflicts, f.Path.String())
	}
	return copyOf(body), conflicts
}

func (e Edit) fields() []fielddiff.Field {
	from, to := copyOf(e.From), copyOf(e.To)
	TakeManagers(from)
	TakeManagers(to)
	return fielddiff.Diff(from, to)
}

// UnchangedIn returns the paths of the edited fields that still have their old value in the result of the write.
func (e Edit) UnchangedIn(result map[string]any) (paths []string) {
	for _, f := range e.fields() {
		if f.Fits(result) {
			paths = append(paths, f.Path.String())
		}
	}
	return paths
}

// AsNew returns a copy of an object that can be created after the original is gone.
func AsNew(r worklist.Ref, body map[string]any) map[string]any {
	o := Object{Ref: r, Body: copyOf(body)}
	Prepare(o)
	return o.Body
}

// KeepAllocated returns a copy of a former object with the immutable fields that were allocated to the live one.
// A Service that must become headless, or stop being so, keeps its own.
func KeepAllocated(r worklist.Ref, former, live map[string]any) map[string]any {
	if isHeadless(former) != isHeadless(live) {
		return former
	}
	return ForReplace(r, former, live)
}

func isHeadless(service map[string]any) bool {
	return edit.Text(service, "spec", "clusterIP") == "None"
}

// tryEdit dry-runs an object whose Intent is set.
func (t *dryRun) tryEdit(ctx context.Context, o Object) (Tried, error) {
	e, out := EditOf(o.Body), Tried{Change: o.Intent, Body: o.Body}
	if o.Intent == worklist.Removed {
		_, err := t.Do(ctx, http.MethodDelete, o.Path()+"?dryRun=All", nil, nil)
		return interpret(out, err, true)
	}
	body, _ := e.On(e.From)
	drop(body, "metadata", "resourceVersion") // its status may have changed since
	options := client.WriteOptions{Manager: t.Manager, Dry: true}
	after, err := t.replaceLatest(ctx, o.Ref, body, options)
	if paths := e.UnchangedIn(after); err == nil && len(paths) > 0 {
		return refused(i18n.Textf("an admission webhook or policy sets %s again: change that first", strings.Join(paths, ", "))), nil
	}
	for !isImmutable(err) {
		fields := DropAllocated(body, err)
		if len(fields) == 0 {
			out.Change = worklist.Edited
			return interpret(out, err, true)
		}
		out.Notes = append(out.Notes, takenNote(strings.Join(slices.Compact(fields), ", ")))
		_, err = t.replaceLatest(ctx, o.Ref, body, options)
	}
	if o.HoldsData() {
		return interpret(out, err, true)
	}
	if o.Intent != worklist.Recreated {
		return skipped(WhyImmutable, ""), nil
	}
	if e.AsWrite(o.Ref, o.Intent).OrphansPods() {
		out.Notes = append(out.Notes, i18n.Textf("keeps its pods, as after `kubectl delete --cascade=orphan`"))
	} else if o.IsWorkload() && !o.Is("/Pod") {
		out.Notes = append(out.Notes, i18n.Textf("loses all its pods at once, and is down until the new ones are ready"))
	}
	fresh := AsNew(o.Ref, body)
	TakeManagers(fresh)
	if _, _, err = t.Create(ctx, o.Collection(), fresh, options); client.HasStatus(err, http.StatusConflict) || len(DropAllocated(fresh, err)) > 0 {
		err = nil // the name and the addresses are checked last, and are free by then
	}
	return interpret(out, err, true)
}

// replaceLatest replaces whatever version the object has. Custom resources need an explicit resourceVersion.
func (t *dryRun) replaceLatest(ctx context.Context, r worklist.Ref, body map[string]any, options client.WriteOptions) (after map[string]any, err error) {
	for range 5 {
		var live map[string]any
		if live, _, err = t.Live(ctx, r); err != nil {
			return nil, err
		}
		_, edit.Map(body, "metadata")["resourceVersion"] = Identity(live)
		if after, _, err = t.Replace(ctx, r.Path(), body, options); !client.HasStatus(err, http.StatusConflict) {
			break
		}
	}
	return after, err
}

// isImmutable reports whether the API server has rejected an update because a field cannot be changed.
func isImmutable(err error) bool {
	status, is := errors.AsType[*client.StatusError](err)
	return is && status.Code == http.StatusUnprocessableEntity && slices.ContainsFunc(
		[]string{"immutable", "may not change", "cannot change", "may not be changed", "are forbidden"},
		func(words string) bool { return strings.Contains(status.Message, words) })
}

// ReturnNote returns a note if a tool will put back what is undone in an object.
func ReturnNote(o Object) (i18n.Text, bool) {
	if note, isManaged := GitOpsNote(o.Body); isManaged {
		return note, true
	}
	_, isRecord := RecordOf(o.Ref)
	release, isManaged := ReleaseOf(o)
	return i18n.Textf("belongs to the Helm release %s/%s, whose next upgrade sets what its chart and values say", release.Namespace, release.Name), isManaged && !isRecord
}
