package apiwrite

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/recreate"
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
// order. It leaves an object that another client has changed since, and a namespace or CRD that
// contains other objects. It is idempotent.
func Undo(ctx context.Context, c *client.Client, w recreate.Work, count func(int)) (UndoResult, error) {
	n, err := readWriteLog(w.Aside)
	if err != nil {
		return UndoResult{}, err
	}
	if !n.begun {
		some, err := NeedsUndo(ctx, c, w)
		if err != nil || !some {
			return UndoResult{}, err // nothing was created
		}
		var result UndoResult
		result.leave(i18n.Textf("all recreated objects: their previous state is unknown, because %s is missing", w.Aside))
		return result, nil
	}
	b := undoer{creator: creator{Work: w, api: recreate.NewAPI(c), log: n}}
	for k, i := range slices.Backward(w.Objects) {
		if err := b.undoOne(ctx, i); err != nil {
			return b.result, errors.Join(i18n.Errorf("roll back %s: %w", i.Ref, err), n.close())
		}
		count(len(w.Objects) - k)
	}
	return b.result, n.close()
}

type undoer struct {
	creator
	result UndoResult
	// dry only checks whether there is anything to undo, and sets found if so.
	dry   bool
	found bool
}

// NeedsUndo reports whether any object still exists as Create wrote it.
func NeedsUndo(ctx context.Context, c *client.Client, w recreate.Work) (bool, error) {
	n, err := readWriteLog(w.Aside)
	if err != nil {
		return false, err
	}
	b := undoer{creator: creator{Work: w, api: recreate.NewAPI(c), log: n}, dry: true}
	for _, i := range slices.Backward(w.Objects) {
		if err := b.undoOne(ctx, i); err != nil || b.found {
			return b.found, err
		}
	}
	return false, nil
}

// maxConflicts is the number of attempts to undo an object that keeps changing.
const maxConflicts = 5

func (b *undoer) undoOne(ctx context.Context, i recreate.Item) error {
	if i.Change == recreate.Kept {
		return nil
	}
	for range maxConflicts {
		live, there, err := b.api.Live(ctx, i.Ref)
		if err != nil || !there || recreate.Terminating(live) {
			return err
		}
		note, ours := b.log.all[i.Ref]
		if !ours && recreate.Wrote(live, b.Manager) && !b.dry { // Create was interrupted before it recorded the object
			if err := b.adopt(i, live); err != nil {
				return err
			}
			note, ours = b.log.all[i.Ref], true
		}
		if !ours {
			b.found = b.found || recreate.Wrote(live, b.Manager)
			return nil
		}
		if is, err := b.isRestored(note, live); err != nil || is {
			return err
		}
		if why, err := b.reasonToKeep(ctx, note, live); err != nil || !why.IsZero() {
			if !why.IsZero() {
				b.result.leave(i18n.Textf("%s: %s", i.String(), why))
			}
			return err
		}
		if b.found = true; b.dry {
			return nil
		}
		if err := b.undo(ctx, note, live); !client.HasStatus(err, http.StatusConflict) {
			return err
		}
	}
	return i18n.Errorf("the object keeps changing")
}

// isRestored reports whether the object is back in the state from before Create.
func (b *undoer) isRestored(n Record, live map[string]any) (bool, error) {
	if !n.Before {
		return false, nil
	}
	former, there, err := b.log.loadSaved(n.Item)
	if err != nil || !there {
		return false, err
	}
	was, err := recreate.Fingerprint(n.Ref, former)
	if err != nil {
		return false, err
	}
	is, err := recreate.Fingerprint(n.Ref, live)
	return is == was, err
}

// reasonToKeep returns why an object must not be undone, or the zero Text if it can be.
func (b *undoer) reasonToKeep(ctx context.Context, n Record, live map[string]any) (i18n.Text, error) {
	uid, _ := recreate.Identity(live)
	mark, err := recreate.Fingerprint(n.Ref, live)
	switch {
	case err != nil:
		return i18n.Text{}, err
	case uid != n.UID:
		return i18n.Textf("it has since been deleted and created again"), nil
	case mark != n.Mark:
		return i18n.Textf("it has since been modified"), nil
	case n.Before:
		return i18n.Text{}, nil
	}
	held, err := b.api.Contents(ctx, n.Ref, live)
	if err != nil || len(held) == 0 {
		return i18n.Text{}, err
	}
	return i18n.Textf("it contains other objects: %s", strings.Join(held, ", ")), nil
}

func (b *undoer) undo(ctx context.Context, n Record, live map[string]any) error {
	if n.Before {
		former, _, err := b.log.loadSaved(n.Item)
		if err != nil {
			return err
		}
		_, _, err = b.api.Replace(ctx, n.Path(), recreate.ForReplace(n.Ref, former, live), client.WriteOptions{Manager: b.Manager})
		if err == nil {
			b.result.Restored++
		}
		return err
	}
	if err := b.retain(ctx, n.Ref, live); err != nil {
		return err
	}
	uid, version := recreate.Identity(live)
	err := b.api.Delete(ctx, n.Path(), uid, version)
	if err == nil {
		b.result.Removed++
	}
	return err
}

// retain keeps the volume of a PVC that is about to be deleted, because it may have new data.
func (b *undoer) retain(ctx context.Context, r recreate.Ref, live map[string]any) error {
	of, bound := recreate.VolumeOf(r, live)
	if !bound {
		return nil
	}
	volume, there, err := b.api.Live(ctx, of)
	if err != nil || !there || !recreate.Retain(volume) {
		return err
	}
	_, _, err = b.api.Replace(ctx, of.Path(), volume, client.WriteOptions{Manager: b.Manager})
	return err
}
