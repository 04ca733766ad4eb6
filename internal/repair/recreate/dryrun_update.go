package recreate

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/kube/client"
)

// tryUpdate determines what would happen to an existing object.
func (t *dryRun) tryUpdate(ctx context.Context, o Object, live map[string]any) (Tried, error) {
	out := Tried{Differences: Differences(o.Ref, live, o.Body)}
	switch {
	case len(out.Differences) == 0:
		out.Why = WhySame
		return out, nil
	case t.Conflict == Skip && !o.Dependency && t.differsOnlyInDefaults(ctx, o, live, out.Differences):
		return Tried{Why: WhySame}, nil
	case t.Conflict == Skip, o.Dependency:
		out.Why = WhyExists
		return out, nil
	}
	out.Body = copyOf(o.Body)
	body := copyOf(o.Body)
	TakeManagers(body)
	if _, err := Link(body, o.Namespace, t.ownerUIDLookup(ctx)); err != nil {
		return out, err
	}
	w := client.WriteOptions{Manager: t.Manager, Dry: true}
	var after map[string]any
	var err error
	if t.Conflict == Merge {
		out.Change = Merged
		after, _, err = t.Merge(ctx, o.Path(), body, w)
	} else {
		out.Change = Replaced
		after, _, err = t.Replace(ctx, o.Path(), ForReplace(o.Ref, body, live), w)
	}
	if out, err = interpret(out, err, true); err != nil || out.Change == "" || after == nil {
		return out, err
	}
	if out.Differences = Differences(o.Ref, live, after); len(out.Differences) == 0 {
		return Tried{Why: WhySame}, nil
	}
	if note, managed := GitOpsNote(live); managed {
		out.Notes = append(out.Notes, note)
	}
	return out, nil
}

// differsOnlyInDefaults reports whether replacing the live object would change nothing. An object that an
// older release stored lacks the defaults that have been added since.
func (t *dryRun) differsOnlyInDefaults(ctx context.Context, o Object, live map[string]any, all []Difference) bool {
	if slices.ContainsFunc(all, func(d Difference) bool { return d.Before != "" && d.After != "" }) {
		return false // a default never changes a value, and a replace would keep an allocated one
	}
	after, _, err := t.Replace(ctx, o.Path(), ForReplace(o.Ref, o.Body, live), client.WriteOptions{Manager: t.Manager, Dry: true})
	return err == nil && len(Differences(o.Ref, live, after)) == 0
}
