package undo

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// batchBytes is the size of the objects in one dry run request, which is a single message.
const batchBytes = 512 << 10

// try sorts the targets into those that the API server accepts and those that it does not.
func (p *planner) try(ctx context.Context) error {
	byID := map[worklist.Need]target{}
	q := recreate.Question{Conflict: recreate.Skip, Mode: worklist.Undelete, Manager: plan.FieldManager(p.Case)}
	var all []recreate.Object
	for _, t := range p.ordered() {
		byID[t.ID()] = t
		if why := recreate.SkipReason(recreate.Object{Ref: t.Ref, Body: t.wanted}, false); why != "" && t.live == nil {
			p.skip(t.Ref, recreate.Tried{Why: why}.ExplainWhy())
			continue
		}
		if all = append(all, t.object(p.AllowDelete)); t.live == nil {
			q.Coming = append(q.Coming, t.Ref)
		} else if t.IsAdmission() || t.IsDefinition() && t.wanted != nil {
			q.Gates = append(q.Gates, t.Ref)
		}
	}
	for len(all) > 0 {
		q.Objects = nil
		for size := 0; len(all) > 0 && size < batchBytes; all = all[1:] {
			b, _ := recreate.Encode(all[0].Body) // it came from JSON
			q.Objects, size = append(q.Objects, all[0]), size+len(b)
		}
		a, err := p.api.Try(ctx, p.cfg, q)
		if err != nil {
			return i18n.Errorf("query the API server on %s: %w", p.api.Name, err)
		}
		q.Gone, q.Blocked, q.Planned = a.Gone, a.Blocked, a.Planned
		for _, tried := range a.Tried {
			p.add(tried, byID[tried.ID()])
		}
	}
	return nil
}

// ordered returns the targets in the order of the writes. What can reject the other writes goes first, unless
// it is created. The other deletions come last, when nothing refers to their objects any more.
func (p *planner) ordered() []target {
	byID := map[worklist.Need]target{}
	var selected []recreate.Selected
	for _, t := range p.targets {
		byID[t.ID()], selected = t, append(selected, recreate.Select(recreate.Object{Ref: t.Ref, Body: t.wanted}))
	}
	var first, writes, last []target
	for _, r := range recreate.Order(selected) {
		switch t := byID[r.ID()]; {
		case t.live != nil && (t.IsAdmission() || t.IsQuota()):
			first = append(first, t)
		case t.wanted == nil:
			last = append(last, t)
		default:
			writes = append(writes, t)
		}
	}
	slices.Reverse(last)
	return slices.Concat(first, writes, last)
}

func (t target) object(mayRecreate bool) recreate.Object {
	o := recreate.Object{Ref: t.Ref, Intent: worklist.Edited, Body: recreate.Edit{From: t.live, To: t.wanted}.Content()}
	switch {
	case t.live == nil:
		o.Intent, o.Body, o.AsDeleted = "", recreate.AsNew(t.Ref, t.wanted), t.asDeleted
	case t.wanted == nil:
		o.Intent = worklist.Removed
	case mayRecreate:
		o.Intent = worklist.Recreated
	}
	return o
}

// add records the result of a dry run. t is the zero value for an object that a target refers to.
func (p *planner) add(tried recreate.Tried, t target) {
	if tried.Why == recreate.WhyRefused && tried.DetailText.IsZero() {
		tried.DetailText = safeMessage(tried.Ref, tried.Detail)
		tried.Detail = tried.DetailText.String()
	}
	o := Outcome{Object: tried.Ref, Change: tried.Change, Fields: t.fields, Notes: tried.Notes, Destroys: tried.Destroys, content: tried.Body}
	if tried.Kind == "Secret" {
		o.Notes = nil // a warning may quote its values
	}
	body := t.live
	if body == nil {
		body = t.wanted
	}
	if note, isManaged := recreate.GitOpsNote(body); isManaged && !slices.ContainsFunc(o.Notes, func(other i18n.Text) bool { return other.Key == note.Key }) {
		o.Notes = append(o.Notes, note)
	} else if release, isHelm := recreate.ReleaseOf(recreate.Object{Ref: t.Ref, Body: body}); isHelm && !isManaged && o.Change != "" {
		p.noteRelease(release)
	}
	if !tried.Advice.IsZero() {
		o.Notes = append(o.Notes, tried.Advice)
	}
	switch {
	case o.Change != "":
		p.Objects = append(p.Objects, o)
	case tried.Why == recreate.WhySame:
		p.Unchanged = append(p.Unchanged, o.Object)
	case !slices.ContainsFunc(p.Skipped, func(other Outcome) bool { return other.Object == o.Object }):
		o.Why = tried.ExplainWhy()
		p.Skipped = append(p.Skipped, o)
	}
}

// safeMessage hides what the API server says about a Secret, because a webhook can quote its values in any encoding.
func safeMessage(r worklist.Ref, message string) i18n.Text {
	if r.Kind == "Secret" {
		return i18n.Textf("(hidden, because it may quote the Secret)")
	}
	return i18n.Verbatim(string(redact.Secrets([]byte(message))))
}

// noteRelease says once for each Helm release that an undo does not change Helm's record.
func (p *planner) noteRelease(r recreate.Release) {
	note := i18n.Textf("The next upgrade of the Helm release %[1]s/%[2]s sets what its chart and values say. To take back a whole upgrade, `helm rollback %[2]s -n %[1]s` is the better tool, because it keeps Helm's record true.", r.Namespace, r.Name)
	if !slices.ContainsFunc(p.Notes, func(other i18n.Text) bool { return other.String() == note.String() }) {
		p.Notes = append(p.Notes, note)
	}
}
