// Package undo plans the undo of changes to Kubernetes objects. The plan writes them as an undelete does. The
// package changes nothing itself.
package undo

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/workflow/contents"
)

// Request says what to undo.
type Request struct {
	// History has the chosen changes and all later ones of their objects, newest first.
	History []changes.Change
	// Chosen has the IDs of the changes to undo. The value is true if a creation may be undone by a deletion.
	Chosen map[string]bool
	// Overwrite decides the conflicts with later edits in favor of the undo. Otherwise those edits stay.
	Overwrite bool
	// AllowDelete allows deleting any created object, and recreating one to change an immutable field.
	AllowDelete bool
	// Restart also restarts the workloads in Preview.Stale.
	Restart bool
	// Wait is how long the workloads may take to become ready. Zero means not to wait.
	Wait time.Duration
	// AlsoStale are workloads that count as stale whatever they read, if anything is undone.
	AlsoStale []worklist.Ref
	// OnlyRestart restarts AlsoStale although no change is chosen.
	OnlyRestart bool
	// Case is the name of the case that would make the writes.
	Case string
}

// Preview is what an undo would do, according to a server-side dry run. Its JSON has no secret values.
type Preview struct {
	// Objects would be written, in this order.
	Objects []Outcome `json:"objects"`
	// Skipped cannot be undone, or need another flag. Unchanged need no write.
	Skipped   []Outcome      `json:"skipped,omitempty"`
	Unchanged []worklist.Ref `json:"unchanged,omitempty"`
	// Conflicts are the later edits of the same fields.
	Conflicts []changes.Conflict `json:"conflicts,omitempty"`
	// Stale are the workloads whose pods read a reverted ConfigMap or Secret only when they start.
	Stale []worklist.Ref `json:"stale,omitempty"`
	// NotRestarted lists those of them that keep some of their pods.
	NotRestarted []worklist.Ref `json:"notRestarted,omitempty"`
	// Notes are about the undo as a whole.
	Notes []i18n.Text `json:"notes,omitempty"`

	// wait is how long the workloads get, and restarted are those of Stale that the undo restarts.
	wait           time.Duration
	restarted      []worklist.Ref
	host, caseName string
	// untrustedSigner is set if a chosen change is from an untrusted backup.
	untrustedSigner string
}

// Outcome is what happens to one object.
type Outcome struct {
	Object worklist.Ref `json:"object"`
	// Change is absent if the object is skipped. Why then gives the reason.
	Change worklist.Change `json:"change,omitempty"`
	Why    i18n.Text       `json:"why,omitzero"`
	// Fields have the current value as Old.
	Fields []changes.Field `json:"fields,omitempty"`
	Notes  []i18n.Text     `json:"notes,omitempty"`
	// Destroys names the data that Kubernetes deletes because of the write.
	Destroys i18n.Text `json:"destroys,omitzero"`

	content map[string]any
}

// startsPods reports whether the write gives a workload new pods.
func (o Outcome) startsPods() bool {
	if o.Change.IsEdit() {
		return recreate.EditOf(o.content).AsWrite(o.Object, o.Change).StartsPods()
	}
	return recreate.Edit{To: o.content}.AsWrite(o.Object, o.Change).StartsPods()
}

// target is an object with its current and its wanted content. Either is nil if it does not exist.
type target struct {
	worklist.Ref
	live, wanted map[string]any
	fields       []changes.Field
	// asDeleted is set for an autoscaler that is recreated.
	asDeleted map[string]any
}

// DryRun works out the undo of some changes on the live objects, and tries it on an API server.
func DryRun(ctx context.Context, fleet *rpc.Fleet, r Request) (Preview, error) {
	h, err := fleet.API(ctx)
	if err != nil {
		return Preview{}, err
	}
	p := planner{Preview: Preview{Objects: []Outcome{}, host: h.Name, caseName: r.Case, wait: r.Wait}, Request: r, cfg: fleet.Config, api: h}
	if i := slices.IndexFunc(r.History, func(c changes.Change) bool { return r.isChosen(c) && c.UntrustedSigner != "" }); i >= 0 {
		p.untrustedSigner = r.History[i].UntrustedSigner
	}
	histories := r.byObject()
	live := make([]map[string]any, len(histories))
	err = recreate.InParallel(ctx, len(histories), func(i int) (err error) {
		if ref := r.refOf(histories[i]); ref.Version != "" {
			live[i], err = h.Object(ctx, fleet.Config, ref)
		}
		return err
	})
	for i := 0; i < len(histories) && err == nil; i++ {
		err = p.revert(histories[i], live[i])
	}
	if err != nil {
		return p.Preview, err
	}
	p.leaveAwaitedVolumes()
	return p.tryWithRestarts(ctx)
}

type planner struct {
	Preview
	Request
	cfg     cluster.Config
	api     *rpc.Host
	targets []target
}

func (r Request) isChosen(c changes.Change) bool {
	_, is := r.Chosen[c.ID]
	return is
}

// byObject returns the history of each object that has a chosen change.
func (r Request) byObject() (all [][]changes.Change) {
	index := map[worklist.Ref]int{}
	for _, c := range r.History {
		key := worklist.Ref{Group: c.Object.Group, Resource: c.Object.Resource, Namespace: c.Object.Namespace, Name: c.Object.Name}
		if _, seen := index[key]; !seen {
			index[key], all = len(all), append(all, nil)
		}
		all[index[key]] = append(all[index[key]], c)
	}
	return slices.DeleteFunc(all, func(history []changes.Change) bool { return !slices.ContainsFunc(history, r.isChosen) })
}

// refOf returns the object in the version of its newest chosen change.
func (r Request) refOf(history []changes.Change) worklist.Ref {
	return history[slices.IndexFunc(history, r.isChosen)].Object
}

func (p *planner) skip(r worklist.Ref, why i18n.Text) {
	p.Skipped = append(p.Skipped, Outcome{Object: r, Why: why})
}

// revert adds an object to the targets, unless it must stay as it is.
func (p *planner) revert(history []changes.Change, live map[string]any) error {
	ref := p.refOf(history)
	if i := slices.IndexFunc(history, func(c changes.Change) bool { return p.isChosen(c) && !c.Unknown.IsZero() }); i >= 0 {
		p.skip(ref, i18n.Textf("change %s: %s; `salvor undelete --source vault:newest --conflict replace` restores an object from a backup", history[i].ID, history[i].Unknown))
		return nil
	}
	isTerminating := recreate.Terminating(live)
	if isTerminating {
		live = nil
	}
	reverted, err := changes.Revert(live, history, p.isChosen, p.Overwrite)
	p.Conflicts = append(p.Conflicts, reverted.Conflicts...)
	mayDelete := p.AllowDelete || slices.ContainsFunc(history, func(c changes.Change) bool { return c.Action == changes.Created && p.Chosen[c.ID] })
	switch exists, isWanted := live != nil, reverted.Body != nil; {
	case err != nil:
		return err
	case !exists && !isWanted && !slices.ContainsFunc(history, func(c changes.Change) bool { return c.Action != changes.Changed && p.isChosen(c) }):
		p.skip(ref, i18n.Textf("it has since been deleted: undo that too"))
	case exists == isWanted && len(reverted.Fields) == 0:
		p.Unchanged = append(p.Unchanged, ref)
	case !isWanted && !mayDelete:
		p.skip(ref, i18n.Textf("it would have to be deleted: add --allow-delete, or name the ID of that change"))
	case isTerminating:
		p.skip(ref, recreate.Tried{Why: recreate.WhyTerminating}.ExplainWhy())
	default:
		t := target{Ref: ref, live: live, wanted: reverted.Body, fields: reverted.Fields}
		if !exists && ref.IsAutoscaler() {
			t.asDeleted = changes.AsDeleted(history)
		}
		p.targets = append(p.targets, t)
	}
	return nil
}

// leaveAwaitedVolumes skips the changes to a volume whose PVC is recreated. It must keep Retain until it is bound
// again, or its disk would be erased before the PVC gets it back.
func (p *planner) leaveAwaitedVolumes() {
	awaited := map[worklist.Need]worklist.Ref{}
	for _, t := range p.targets {
		if volume, isBound := worklist.VolumeOf(t.Ref, t.wanted); isBound && t.live == nil {
			awaited[volume.ID()] = t.Ref
		}
	}
	p.targets = slices.DeleteFunc(p.targets, func(t target) bool {
		claim, isAwaited := awaited[t.ID()]
		if !isAwaited || t.live == nil {
			return false
		}
		p.skip(t.Ref, i18n.Textf("it must wait for %s: undo this change again when that is bound", claim.String()))
		return true
	})
}

// Plan builds the plan, which has only the hashes of the objects. It adds the objects to staged, which Stage must
// copy before the plan runs. The error is plan.ErrNothingToDo if there is nothing to write.
func (p Preview) Plan(cfg cluster.Config, staged contents.File) (plan.Plan, error) {
	r, err := p.restore(staged)
	if err != nil {
		return plan.Plan{}, err
	}
	for _, o := range p.Objects {
		if p.wait > 0 && o.startsPods() {
			r.Workloads = append(r.Workloads, o.Object)
		}
	}
	r.Wait, r.ReplacesPods, r.Restarted = cluster.Duration(p.wait), true, p.restarted
	return plan.Undo(cfg, p.host, r, p.caseName)
}

// ForRepair is Plan for an undo that is part of a repair. A repair destroys no data.
func (p Preview) ForRepair(staged contents.File) (u plan.ObjectUndo, err error) {
	if u.ObjectRestore, err = p.restore(staged); len(u.Destroyed) > 0 {
		return u, i18n.Errorf("the undo would delete %s", u.Destroyed[0])
	}
	u.Host = p.host
	for _, o := range p.Objects {
		c := cluster.SetupChange{Name: o.Object.String(), Kind: cluster.SetupChanged, Lines: changes.DiffLines(o.Fields)}
		if o.Change == worklist.Removed {
			c.Kind = cluster.SetupDeleted
		}
		if o.Change.IsEdit() {
			u.Reverts = append(u.Reverts, c)
		}
		if slices.ContainsFunc(p.Conflicts, func(c changes.Conflict) bool { return c.Object.ID() == o.Object.ID() }) {
			u.Overwrites = append(u.Overwrites, c.Name)
		}
		if note, returns := o.returnNote(); returns {
			u.Notes = append(u.Notes, i18n.Textf("%s: %s", c.Name, note))
		}
	}
	return u, err
}

// returnNote returns a note if a tool will put back what is undone in an existing object.
func (o Outcome) returnNote() (i18n.Text, bool) {
	return recreate.ReturnNote(recreate.Object{Ref: o.Object, Body: recreate.EditOf(o.content).From})
}

// restore adds the objects to staged, and returns their writes.
func (p Preview) restore(staged contents.File) (r plan.ObjectRestore, err error) {
	r.UntrustedSigner = p.untrustedSigner
	for _, o := range p.Objects {
		digest, err := staged.Add(o.content)
		if err != nil {
			return r, err
		}
		r.Objects = append(r.Objects, worklist.Item{Ref: o.Object, Change: o.Change, SHA256: digest, Destroys: !o.Destroys.IsZero()})
		if !o.Destroys.IsZero() {
			r.Destroyed = append(r.Destroyed, o.Destroys)
		} else if o.Change.IsEdit() {
			r.Overwritten++
		} else if recreate.NeedsPause(recreate.Object{Ref: o.Object, Body: o.content}) {
			r.Paused++
		}
	}
	for _, o := range p.Skipped {
		r.Omitted = append(r.Omitted, o.Object.String())
	}
	r.Objects, r.List, err = staged.Items(r.Objects)
	return r, err
}

// Stage copies the objects of an approved plan to its host.
func (p Preview) Stage(ctx context.Context, fleet *rpc.Fleet, staged contents.File) error {
	h, err := fleet.Host(p.host)
	if err != nil {
		return err
	}
	return staged.Stage(ctx, h, p.caseName)
}
