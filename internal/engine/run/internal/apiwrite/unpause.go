package apiwrite

import (
	"context"
	"net/http"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// pausedItems returns the objects that were written with a pause, in this run or an earlier one.
func (m *creator) pausedItems() (paused []worklist.Item, err error) {
	for _, i := range m.Objects {
		if !i.Custom() || !m.log.has(i.Ref) {
			continue
		}
		content, err := m.contents.read(i.SHA256)
		if err != nil {
			return nil, err
		}
		// Without its content, only the live object can tell.
		if body, err := decode(content); err != nil || recreate.NeedsPause(recreate.Object{Ref: i.Ref, Body: body}) {
			paused = append(paused, i)
		}
	}
	return paused, nil
}

// unpauseAll lifts the pauses, those of dependents first. It is idempotent.
func (m *creator) unpauseAll(ctx context.Context, paused []worklist.Item) error {
	for _, batch := range slices.Backward(recreate.ByKind(paused)) {
		err := recreate.InParallel(ctx, len(batch), func(k int) error {
			live, _, err := m.api.Live(ctx, batch[k].Ref)
			if err == nil {
				err = m.unpause(ctx, batch[k].Ref, live)
			}
			if err != nil {
				return i18n.Errorf("unpause %s: %w", batch[k].Ref, err)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// unpause lifts the pause that a restore has set on a live object, if there is one.
func (m *creator) unpause(ctx context.Context, r worklist.Ref, live map[string]any) error {
	if !recreate.IsPausedUntilRestored(live) {
		return nil
	}
	if err := m.patch(ctx, r.Path(), recreate.UnpausePatch(r, live)); !client.HasStatus(err, http.StatusNotFound) {
		return err
	}
	return nil
}
