package apiwrite

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/recreate"
)

// Taken is what became of a way back.
type Taken struct {
	Removed  int `json:"removed"`
	Restored int `json:"restored"`
	// Left are those that stay, each with the reason.
	Left []string `json:"left,omitempty"`
}

// TakeBack removes what Make has made, and puts back what stood there, the last first. An
// object that somebody has changed since stays, and so do a namespace and a definition in
// which there is something else. It is safe to repeat.
func TakeBack(ctx context.Context, c *kube.Client, w recreate.Work, count func(int)) (Taken, error) {
	n, err := readNotes(w.Aside)
	if err != nil {
		return Taken{}, err
	}
	if !n.begun {
		some, err := Standing(ctx, c, w)
		if err != nil || !some {
			return Taken{}, err // nothing was made
		}
		return Taken{Left: []string{"all that was brought back: how it was before is not known any more, " + w.Aside + " is gone"}}, nil
	}
	b := back{maker: maker{Work: w, api: recreate.Ask(c), notes: n}}
	for k, i := range slices.Backward(w.Objects) {
		if err := b.one(ctx, i); err != nil {
			return b.taken, errors.Join(i18n.Errorf("take %s back: %w", i.Ref, err), n.close())
		}
		count(len(w.Objects) - k)
	}
	return b.taken, n.close()
}

type back struct {
	maker
	taken Taken
	// dry only looks whether there is something to be done.
	dry  bool
	some bool
}

// Standing tells whether anything that was made is still there as it was made.
func Standing(ctx context.Context, c *kube.Client, w recreate.Work) (bool, error) {
	n, err := readNotes(w.Aside)
	if err != nil {
		return false, err
	}
	b := back{maker: maker{Work: w, api: recreate.Ask(c), notes: n}, dry: true}
	for _, i := range slices.Backward(w.Objects) {
		if err := b.one(ctx, i); err != nil || b.some {
			return b.some, err
		}
	}
	return false, nil
}

// conflicts is how often an object is looked at again that changes while it is taken back.
const conflicts = 5

func (b *back) one(ctx context.Context, i recreate.Item) error {
	if i.Change == recreate.Kept {
		return nil
	}
	for range conflicts {
		living, there, err := b.api.Living(ctx, i.Ref)
		if err != nil || !there || recreate.Ending(living) {
			return err
		}
		note, ours := b.notes.all[i.Ref]
		if !ours && recreate.Wrote(living, b.Manager) && !b.dry { // it was interrupted before it was noted
			if err := b.adopt(i, living); err != nil {
				return err
			}
			note, ours = b.notes.all[i.Ref], true
		}
		if !ours {
			b.some = b.some || recreate.Wrote(living, b.Manager)
			return nil
		}
		if is, err := b.isBack(note, living); err != nil || is {
			return err
		}
		if why, err := b.stays(ctx, note, living); err != nil || why != "" {
			if why != "" {
				b.taken.Left = append(b.taken.Left, i.String()+": "+why)
			}
			return err
		}
		if b.some = true; b.dry {
			return nil
		}
		if err := b.take(ctx, note, living); !kube.Answered(err, http.StatusConflict) {
			return err
		}
	}
	return i18n.Errorf("it changes all the time")
}

// isBack tells whether the object that stood there before stands there again.
func (b *back) isBack(n Note, living map[string]any) (bool, error) {
	if !n.Before {
		return false, nil
	}
	former, there, err := b.notes.kept(n.Item)
	if err != nil || !there {
		return false, err
	}
	was, err := recreate.Mark(n.Ref, former)
	if err != nil {
		return false, err
	}
	is, err := recreate.Mark(n.Ref, living)
	return is == was, err
}

// stays tells why an object is not taken back; empty when it is.
func (b *back) stays(ctx context.Context, n Note, living map[string]any) (string, error) {
	uid, _ := recreate.Identity(living)
	mark, err := recreate.Mark(n.Ref, living)
	switch {
	case err != nil:
		return "", err
	case uid != n.UID:
		return "somebody has made it anew since", nil
	case mark != n.Mark:
		return "somebody has changed it since", nil
	case n.Before:
		return "", nil
	}
	held, err := b.api.Holds(ctx, n.Ref, living)
	if err != nil || len(held) == 0 {
		return "", err
	}
	return "there is something else in it: " + strings.Join(held, ", "), nil
}

func (b *back) take(ctx context.Context, n Note, living map[string]any) error {
	if n.Before {
		former, _, err := b.notes.kept(n.Item)
		if err != nil {
			return err
		}
		_, _, err = b.api.Replace(ctx, n.Path(), recreate.Onto(n.Ref, former, living), kube.Written{Manager: b.Manager})
		if err == nil {
			b.taken.Restored++
		}
		return err
	}
	if err := b.retain(ctx, n.Ref, living); err != nil {
		return err
	}
	uid, version := recreate.Identity(living)
	err := b.api.Delete(ctx, n.Path(), uid, version)
	if err == nil {
		b.taken.Removed++
	}
	return err
}

// retain keeps the volume of a claim that goes: something may have been written to it since.
func (b *back) retain(ctx context.Context, r recreate.Ref, living map[string]any) error {
	of, bound := recreate.VolumeOf(r, living)
	if !bound {
		return nil
	}
	volume, there, err := b.api.Living(ctx, of)
	if err != nil || !there || !recreate.Retain(volume) {
		return err
	}
	_, _, err = b.api.Replace(ctx, of.Path(), volume, kube.Written{Manager: b.Manager})
	return err
}
