package recreate

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// tryUpdate determines what would happen to an existing object.
func (t *dryRun) tryUpdate(ctx context.Context, o Object, live map[string]any) (Tried, error) {
	if volume, bound := worklist.VolumeOf(o.Ref, o.Body); bound && volume.Name != edit.Text(live, "spec", "volumeName") {
		return t.tryRebind(ctx, o, volume, live)
	}
	conflict := t.Conflict
	if o.Dependency || o.KeepExisting {
		conflict = Skip
	}
	if isSameSnapshot(o, live) {
		o.Body["spec"] = live["spec"]
	}
	if isPaused(o.Ref, live) {
		return t.tryPaused(ctx, o, live, conflict)
	}
	if conflict == Skip && IsPausedUntilRestored(live) && !o.Dependency && !o.KeepExisting {
		// An earlier restore did not finish. This one lifts its pause, and keeps everything else.
		o.Body, conflict = copyOf(live), Replace
		Prepare(o)
	}
	out, err := t.tryChange(ctx, o, live, conflict)
	switch {
	case out.Why == WhyExists && o.KeepExisting:
		return skipped(WhyTarget, ""), err
	case out.Change != "" && o.Hold != "": // what runs in the target is neither paused nor aimed at the source
		return skipped(WhyHeld, ""), err
	}
	return out, err
}

// tryPaused activates an object that an earlier restore has paused, unless there is still a reason for that.
func (t *dryRun) tryPaused(ctx context.Context, o Object, live map[string]any, conflict Conflict) (Tried, error) {
	switch {
	case o.Hold != "", len(o.usedClaims(t.goneClaimsFor(o))) > 0:
		pause(o)
	case conflict == Skip:
		o.Body, conflict = activated(o, live), Replace
	}
	out, err := t.tryChange(ctx, o, live, conflict)
	out.Held = o.Hold
	return out, err
}

// tryChange applies a conflict strategy to an existing object.
func (t *dryRun) tryChange(ctx context.Context, o Object, live map[string]any, conflict Conflict) (Tried, error) {
	out := Tried{Differences: Differences(o.Ref, live, o.Body)}
	switch {
	case len(out.Differences) == 0:
		out.Why = WhySame
		return out, nil
	case conflict == Skip && !o.Dependency && t.differsOnlyInDefaults(ctx, o, live, out.Differences):
		return Tried{Why: WhySame}, nil
	case conflict == Skip:
		out.Why = WhyExists
		return out, nil
	}
	out.Body, out.live = copyOf(o.Body), live
	body := copyOf(o.Body)
	TakeManagers(body)
	if _, err := Link(body, o.Namespace, t.ownerUIDLookup(ctx)); err != nil {
		return out, err
	}
	w := client.WriteOptions{Manager: t.Manager, Dry: true}
	var after map[string]any
	var err error
	if conflict == Merge {
		out.Change = worklist.Merged
		after, _, err = t.Merge(ctx, o.Path(), body, w)
	} else {
		out.Change = worklist.Replaced
		after, _, err = t.Replace(ctx, o.Path(), ForReplace(o.Ref, body, live), w)
	}
	if out, err = interpret(out, err, true); err != nil || out.Change == "" || after == nil {
		return out, err
	}
	if out.Differences = Differences(o.Ref, live, after); len(out.Differences) == 0 {
		return Tried{Why: WhySame}, nil
	}
	out.result = after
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
