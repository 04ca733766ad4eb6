package apiwrite

import (
	"cmp"
	"context"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// editOne changes, recreates or deletes an existing object, which it saves first.
func (m *creator) editOne(ctx context.Context, i worklist.Item) error {
	content, err := m.content(i)
	if err != nil {
		return err
	}
	e := recreate.EditOf(content)
	live, found, err := m.api.Live(ctx, i.Ref)
	if err != nil {
		return err
	}
	saved, wasBegun, err := m.log.loadSaved(i)
	isIntact := found && e.IsFor(live) && !recreate.Terminating(live)
	switch {
	case err != nil:
		return err
	case !isIntact && i.Change == worklist.Removed:
		return m.log.add(Record{Item: i, Replaced: wasBegun})
	case !isIntact && i.Change == worklist.Recreated && wasBegun:
		body, _ := e.On(saved) // the first attempt has checked its conflicts and its consequences
		return m.recreateOne(ctx, i, saved, body)
	case !isIntact:
		return rejectf(http.StatusNotFound, "it has been deleted since the plan was made")
	case i.Change == worklist.Removed && len(changes.Differences(i.Ref, e.From, live)) > 0:
		return rejectf(http.StatusBadRequest, "it was changed after the plan was made: run salvor undo again")
	case i.Change == worklist.Removed:
		return m.removeOne(ctx, i, live)
	}
	body, conflicts := e.On(live)
	if len(conflicts) > 0 {
		return rejectf(http.StatusBadRequest, "%s changed after the plan was made: run salvor undo again", strings.Join(conflicts, ", "))
	}
	if err := cmp.Or(m.checkConsequences(ctx, i, live, body), m.checkAdmitted(ctx, i, e, body)); err != nil {
		return err
	}
	if isDone := reflect.DeepEqual(body, live); !wasBegun || !isDone {
		if err := m.log.save(i, live); err != nil {
			return err
		}
	}
	if i.Change == worklist.Recreated {
		return m.recreateOne(ctx, i, live, body)
	}
	return m.update(ctx, staged{i, body, e.Managers()})
}

// checkConsequences refuses a write that would destroy data, unless the plan has shown that. It also refuses to start
// pods on a ConfigMap or Secret that could not be reverted.
func (m *creator) checkConsequences(ctx context.Context, i worklist.Item, live, body map[string]any) error {
	w := recreate.Edit{From: live, To: body}.AsWrite(i.Ref, i.Change)
	set, withTarget := m.createdTarget(w)
	w.WithTarget = withTarget
	isShown := i.Destroys || set.Destroys // the plan names such an autoscaler's loss with its StatefulSet
	data, err := m.api.Destroys(ctx, w)
	switch {
	case err != nil:
		return err
	case !data.IsZero() && !isShown:
		return rejectf(http.StatusBadRequest, "it would now delete %s, which the plan has not shown: make a new plan", data)
	case live == nil || !w.StartsPods(): // load has checked what a new object needs
		return nil
	}
	for _, n := range recreate.Needs(recreate.Object{Ref: i.Ref, Body: body}) {
		if m.refused[n.Need] {
			return rejectf(http.StatusFailedDependency, "it depends on %s %s", n.Kind, n.Name)
		}
	}
	return nil
}

// createdTarget returns the StatefulSet of a new autoscaler, if this plan has already created it.
func (m *creator) createdTarget(w recreate.Write) (worklist.Item, bool) {
	target, isAutoscaler := w.ScaledSet()
	if !isAutoscaler || w.From != nil {
		return worklist.Item{}, false
	}
	for _, i := range m.Objects {
		if i.ID() == target.ID() && i.Change == worklist.Created && m.log.has(i.Ref) {
			return i, true
		}
	}
	return worklist.Item{}, false
}

// checkAdmitted postpones an edit while the API server drops or resets its fields. The plan could not test that if it
// also changes the CRD or admission control, and such a change takes a moment to have its effect.
func (m *creator) checkAdmitted(ctx context.Context, i worklist.Item, e recreate.Edit, body map[string]any) error {
	definition := recreate.Object{Ref: i.Ref}.Definition().ID()
	isGate := func(o worklist.Item) bool { return o.IsAdmission() || i.Custom() && o.ID() == definition }
	if i.Change != worklist.Edited || !slices.ContainsFunc(m.Objects, isGate) {
		return nil
	}
	after, _, err := m.api.Replace(ctx, i.Path(), body, client.WriteOptions{Manager: m.Manager, Dry: true})
	if paths := e.UnchangedIn(after); err == nil && len(paths) > 0 {
		return rejectf(http.StatusConflict, "its CRD or admission control does not keep %s", strings.Join(paths, ", "))
	}
	return nil // the write itself reports any other error
}

func (m *creator) update(ctx context.Context, o staged) error {
	options := client.WriteOptions{Manager: m.Manager}
	after, _, err := m.api.Replace(ctx, o.Path(), o.body, options)
	for len(recreate.DropAllocated(o.body, err)) > 0 {
		after, _, err = m.api.Replace(ctx, o.Path(), o.body, options)
	}
	if err == nil {
		err = m.restoreManagers(ctx, o, after)
	}
	if err != nil {
		return err
	}
	return m.record(o.Item, after)
}

func (m *creator) removeOne(ctx context.Context, i worklist.Item, live map[string]any) error {
	if err := m.checkConsequences(ctx, i, live, nil); err != nil {
		return err
	}
	if err := m.log.save(i, live); err != nil {
		return err
	}
	uid, version := recreate.Identity(live)
	if err := m.api.Delete(ctx, i.Path(), uid, version); err != nil {
		return err
	}
	return m.log.add(Record{Item: i, Replaced: true})
}

func (m *creator) recreateOne(ctx context.Context, i worklist.Item, former, body map[string]any) error {
	after, err := m.swap(ctx, i, former, body)
	if err != nil {
		return err
	}
	return m.record(i, after)
}

// deletionTimeout covers a pod's default grace period.
const deletionTimeout = 2 * time.Minute

// swap deletes an object if it still exists, and creates another of the same name. former may be nil.
func (m *creator) swap(ctx context.Context, i worklist.Item, former, body map[string]any) (map[string]any, error) {
	formerUID, _ := recreate.Identity(former)
	begun := time.Now()
	for range wait.UpTo(ctx, deletionTimeout, 100*time.Millisecond) {
		live, found, err := m.api.Live(ctx, i.Ref)
		switch uid, _ := recreate.Identity(live); {
		case err != nil:
		case !found:
			return m.createAgain(ctx, i, body)
		case recreate.Terminating(live):
			if uid == formerUID && awaitsOrphaning(i.Ref, live) && time.Since(begun) > collectorTimeout {
				err = m.finishOrphaning(ctx, i.Ref, live)
			}
		case uid == formerUID:
			err = m.makeWay(ctx, recreate.Edit{From: live, To: body}.AsWrite(i.Ref, worklist.Recreated))
		case m.wrote(live):
			return live, nil
		default:
			err = rejectf(http.StatusBadRequest, "another client has created it")
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, cmp.Or(ctx.Err(), rejectf(http.StatusBadRequest, "an object with this name is still being deleted"))
}

// makeWay deletes an object that is about to be created again.
func (m *creator) makeWay(ctx context.Context, w recreate.Write) error {
	uid, version := recreate.Identity(w.From)
	if !w.OrphansPods() {
		return m.api.Delete(ctx, w.Path(), uid, version)
	}
	options := edit.Object{"propagationPolicy": "Orphan", "preconditions": edit.Object{"uid": uid, "resourceVersion": version}}
	_, err := m.api.Do(ctx, http.MethodDelete, w.Path(), options, nil)
	return err
}

func (m *creator) createAgain(ctx context.Context, i worklist.Item, body map[string]any) (map[string]any, error) {
	o := staged{Item: i, body: recreate.AsNew(i.Ref, body)}
	o.Change, o.managers = worklist.Created, recreate.TakeManagers(o.body)
	if _, err := recreate.Link(o.body, i.Namespace, func(w worklist.Ref) (string, bool, error) { return m.api.UID(ctx, w) }); err != nil {
		return nil, err
	}
	after, err := m.post(ctx, i, o.body)
	if err != nil {
		return nil, err
	}
	return after, m.complete(ctx, o, after)
}

// undoDeletion brings back an object that editOne has deleted, whether or not it has created it again.
func (b *undoer) undoDeletion(ctx context.Context, i worklist.Item) error {
	former, wasSaved, err := b.log.loadSaved(i)
	if err != nil || !wasSaved {
		return err
	}
	live, found, err := b.api.Live(ctx, i.Ref)
	if err != nil {
		return err
	}
	var why i18n.Text
	if found && !recreate.Terminating(live) {
		if len(recreate.Differences(i.Ref, live, former)) == 0 {
			return nil
		}
		record, recorded := b.log.records[i.Ref]
		if record.Replaced = true; recorded || !b.wrote(live) {
			why, err = b.reasonToKeep(ctx, record, live)
		}
	} else if i.HoldsData() {
		why = i18n.Textf("its data was deleted with it")
	} else {
		why, err = b.wouldDelete(ctx, recreate.Edit{To: former}.AsWrite(i.Ref, worklist.Created))
	}
	if err != nil || !why.IsZero() {
		b.keep(i.Ref, live, why)
		return err
	}
	if b.foundWork = true; b.dryRun {
		return nil
	}
	if _, err = b.swap(ctx, i, live, former); err == nil {
		b.result.Restored++
	}
	return err
}
