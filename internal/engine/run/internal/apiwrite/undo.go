package apiwrite

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// UndoResult is the result of Undo.
type UndoResult struct {
	Removed  int `json:"removed"`
	Restored int `json:"restored"`
	// Left lists the objects that were left as they are, each with the reason.
	Left []string `json:"left,omitempty"`
	// LeftText is Left as translatable messages.
	LeftText []i18n.Text `json:"leftText,omitempty"`
}

func (t *UndoResult) leave(why i18n.Text) {
	t.Left, t.LeftText = append(t.Left, why.String()), append(t.LeftText, why)
}

// Undo deletes the objects that Create created and restores those that it replaced, in reverse
// order. It leaves an object that another client has changed since, the owner of an object that it leaves or of a
// PVC that it would not remove, and a namespace or CRD that contains other objects. It is idempotent.
func Undo(ctx context.Context, c *client.Client, w worklist.Work, count func(int)) (UndoResult, error) {
	log, err := readWriteLog(w.Aside)
	if err != nil {
		return UndoResult{}, err
	}
	if !log.begun {
		some, _, err := NeedsUndo(ctx, c, w)
		if err != nil || !some {
			return UndoResult{}, err // nothing was created
		}
		var result UndoResult
		result.leave(i18n.Textf("all recreated objects: their previous state is unknown, because %s is missing", w.Aside))
		return result, nil
	}
	b := newUndoer(c, w, log)
	for k, i := range slices.Backward(w.Objects) {
		if err := b.undoOne(ctx, i); err != nil {
			return b.result, errors.Join(i18n.Errorf("roll back %s: %w", i.Ref, err), log.close())
		}
		count(len(w.Objects) - k)
	}
	return b.result, log.close()
}

type undoer struct {
	creator
	result UndoResult
	// dryRun only checks whether there is anything to undo, and sets foundWork if so.
	dryRun    bool
	foundWork bool
	// keptUnder has an object that stays by the UID of its owner, whose deletion would take it along.
	keptUnder map[string]worklist.Ref
	// kept is the set of objects that are listed as left.
	kept map[worklist.Ref]bool
}

func newUndoer(c *client.Client, w worklist.Work, log *writeLog) *undoer {
	return &undoer{creator: creator{Work: w, api: recreate.NewAPI(c), log: log}, keptUnder: map[string]worklist.Ref{}, kept: map[worklist.Ref]bool{}}
}

// NeedsUndo reports whether any object still exists as Create wrote it. If none does, the
// result lists the objects that are left as they are.
func NeedsUndo(ctx context.Context, c *client.Client, w worklist.Work) (bool, UndoResult, error) {
	log, err := readWriteLog(w.Aside)
	if err != nil {
		return false, UndoResult{}, err
	}
	b := newUndoer(c, w, log)
	b.dryRun = true
	for _, i := range slices.Backward(w.Objects) {
		if err := b.undoOne(ctx, i); err != nil || b.foundWork {
			return b.foundWork, UndoResult{}, err
		}
	}
	return false, b.result, nil
}

// maxConflicts is the number of attempts to undo an object that keeps changing.
const maxConflicts = 5

// undoOne undoes the write of one object, unless that is already done or there is a reason to keep it.
func (b *undoer) undoOne(ctx context.Context, i worklist.Item) error {
	if i.Change == worklist.Kept {
		return nil
	}
	if i.Change == worklist.Removed || i.Change == worklist.Recreated {
		return b.undoDeletion(ctx, i)
	}
	for range maxConflicts {
		if hasChanged, err := b.tryUndo(ctx, i); !hasChanged {
			return err
		}
	}
	return i18n.Errorf("the object keeps changing")
}

// tryUndo is one attempt of undoOne. hasChanged is true if the object was written again after it was read.
func (b *undoer) tryUndo(ctx context.Context, i worklist.Item) (hasChanged bool, _ error) {
	live, there, err := b.api.Live(ctx, i.Ref)
	if err != nil || !there {
		return false, err
	}
	if recreate.Terminating(live) {
		return false, b.unblockDeletion(ctx, i.Ref, live)
	}
	record, recorded := b.log.records[i.Ref]
	if !recorded && b.wrote(live) && !b.dryRun { // Create was interrupted before it recorded the object
		if err := b.adopt(i, live); err != nil {
			return false, err
		}
		record, recorded = b.log.records[i.Ref], true
	}
	if !recorded {
		b.foundWork = b.foundWork || b.wrote(live)
		return false, nil
	}
	if restored, err := b.isRestored(record, live); err != nil || restored {
		return false, err
	}
	err = b.undoUnlessKept(ctx, record, live)
	return client.HasStatus(err, http.StatusConflict), err
}

// undoUnlessKept undoes a recorded write, or lists the object as left.
func (b *undoer) undoUnlessKept(ctx context.Context, record Record, live map[string]any) error {
	var claims []recreate.Object
	why, err := b.reasonToKeep(ctx, record, live)
	mayOwnClaims := record.Custom() || !record.HoldsData() // a namespace or a CRD is judged by its contents
	if isToBeDeleted := err == nil && why.IsZero() && !record.Replaced; isToBeDeleted && mayOwnClaims {
		claims, why, err = b.claimsUnder(ctx, recreate.Object{Ref: record.Ref, Body: live})
	}
	if err != nil || !why.IsZero() {
		b.keep(record.Ref, live, why)
		return err
	}
	b.foundWork = true
	if b.dryRun {
		return nil
	}
	for _, claim := range claims { // first, so that their volumes are retained before the garbage collector acts
		if err := b.undo(ctx, b.log.records[claim.Ref], claim.Body); err != nil {
			return err
		}
	}
	return b.undo(ctx, record, live)
}

// keep records why an object is left as it is. A pause is left too, because its dependents may be gone now.
func (b *undoer) keep(r worklist.Ref, live map[string]any, why i18n.Text) {
	if why.IsZero() {
		return
	}
	b.kept[r] = true
	for _, owner := range edit.List(live, "metadata", "ownerReferences") {
		b.keptUnder[edit.Text(owner, "uid")] = r
	}
	if recreate.IsPausedUntilRestored(live) {
		b.result.leave(i18n.Textf("%s: %s, and it is still paused", r.String(), why))
	} else {
		b.result.leave(i18n.Textf("%s: %s", r.String(), why))
	}
}

// unblockDeletion unpauses a deleted object of this restore. Its controller would never remove its finalizer.
func (b *undoer) unblockDeletion(ctx context.Context, r worklist.Ref, live map[string]any) error {
	uid, _ := recreate.Identity(live)
	if b.log.records[r].UID != uid || !recreate.IsPausedUntilRestored(live) {
		return nil
	}
	if b.foundWork = true; b.dryRun {
		return nil
	}
	return b.unpause(ctx, r, live)
}

// isRestored reports whether the object is back in the state from before Create.
func (b *undoer) isRestored(n Record, live map[string]any) (bool, error) {
	if !n.Replaced {
		return false, nil
	}
	former, there, err := b.log.loadSaved(n.Item)
	if err != nil || !there {
		return false, err
	}
	formerPrint, err := recreate.Fingerprint(n.Ref, former)
	if err != nil {
		return false, err
	}
	livePrint, err := recreate.Fingerprint(n.Ref, live)
	return livePrint == formerPrint, err
}

// reasonToKeep returns why an object must not be undone, or the zero Text if it can be.
func (b *undoer) reasonToKeep(ctx context.Context, n Record, live map[string]any) (i18n.Text, error) {
	uid, _ := recreate.Identity(live)
	mark, err := recreate.Fingerprint(n.Ref, live)
	dependent, ownsKept := b.keptUnder[uid]
	switch {
	case err != nil:
		return i18n.Text{}, err
	case uid != n.UID:
		return i18n.Textf("it has since been deleted and created again"), nil
	case mark != n.Fingerprint:
		return i18n.Textf("it has since been modified"), nil
	case ownsKept && !n.Replaced:
		return i18n.Textf("the rollback would delete %s", dependent.String()), nil
	case n.Replaced:
		former, _, err := b.log.loadSaved(n.Item)
		if former == nil {
			return i18n.Text{}, err
		}
		return b.wouldDelete(ctx, recreate.Edit{From: live, To: former}.AsWrite(n.Ref, n.Change))
	}
	held, err := b.api.Contents(ctx, n.Ref, live)
	if err != nil || len(held) == 0 {
		return i18n.Text{}, err
	}
	return i18n.Textf("it contains other objects: %s", strings.Join(held, ", ")), nil
}

// claimsUnder returns the restored PVCs that go with a created object. If any other would too, it returns that as the
// reason to keep the object.
func (b *undoer) claimsUnder(ctx context.Context, owner recreate.Object) (restored []recreate.Object, why i18n.Text, err error) {
	lost, err := b.api.DestroysClaims(ctx, owner, func(claim worklist.Ref) (bool, error) {
		record, recorded := b.log.records[claim]
		if !recorded || record.Replaced || b.kept[claim] {
			return false, nil
		}
		live, there, err := b.api.Live(ctx, claim)
		if err != nil || !there {
			return err == nil, err
		}
		restored = append(restored, recreate.Object{Ref: claim, Body: live})
		uid, _ := recreate.Identity(live)
		mark, err := recreate.Fingerprint(claim, recreate.AsNew(claim, live)) // its adoption by a StatefulSet is no modification
		return uid == record.UID && mark == record.Fingerprint, err
	})
	return restored, lossAsReason(lost), err
}

// wouldDelete says which data a write would destroy, or returns the zero Text.
func (b *undoer) wouldDelete(ctx context.Context, w recreate.Write) (i18n.Text, error) {
	data, err := b.api.Destroys(ctx, w)
	return lossAsReason(data), err
}

func lossAsReason(data i18n.Text) i18n.Text {
	if data.IsZero() {
		return data
	}
	return i18n.Textf("the rollback would delete %s", data)
}

// undo restores the object that a write replaced, or deletes the one that it created.
func (b *undoer) undo(ctx context.Context, n Record, live map[string]any) error {
	if n.Replaced {
		former, _, err := b.log.loadSaved(n.Item)
		if err != nil {
			return err
		}
		after, _, err := b.api.Replace(ctx, n.Path(), recreate.ForReplace(n.Ref, former, live), client.WriteOptions{Manager: b.Manager})
		if err != nil {
			return err
		}
		b.result.Restored++
		return b.restoreManagers(ctx, staged{Item: worklist.Item{Ref: n.Ref}, managers: recreate.ManagersToRestore(former)}, after)
	}
	if err := retainVolume(ctx, b.api, n.Ref, live, client.WriteOptions{Manager: b.Manager}); err != nil {
		return err
	}
	uid, version := recreate.Identity(live)
	if err := b.api.Delete(ctx, n.Path(), uid, version); err != nil {
		return err
	}
	if b.result.Removed++; n.IsClaim() {
		b.api.ForgetClaims()
	}
	return b.unpause(ctx, n.Ref, live) // only now, so that its controller finalizes it instead of repairing it
}

// retainVolume keeps the volume of a PVC that is about to be deleted, because it may have new data.
func retainVolume(ctx context.Context, server *recreate.API, r worklist.Ref, live map[string]any, options client.WriteOptions) error {
	volumeRef, bound := worklist.VolumeOf(r, live)
	if !bound {
		return nil
	}
	volume, there, err := server.Live(ctx, volumeRef)
	if err != nil || !there || !recreate.Retain(volume) {
		return err
	}
	_, _, err = server.Replace(ctx, volumeRef.Path(), volume, options)
	return err
}
