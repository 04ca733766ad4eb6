package execute

import (
	"context"
	"path"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/volumes"
)

type createVolume struct{ action.CreateVolume }

func (a createVolume) done(ctx context.Context, env Env) (action.State, any, error) {
	return editObjects{a.AddVolume()}.done(ctx, env)
}

func (a createVolume) do(ctx context.Context, env Env, progress Progress) (any, error) {
	if state, result, err := a.done(ctx, env); state == action.Yes || err != nil {
		return result, err
	}
	handle, err := operate.HookOutput(ctx, a.Command)
	if err != nil {
		return nil, err
	}
	if !volumes.IsID(handle) {
		return nil, i18n.Errorf("hooks.createVolume must print only the disk's ID, but printed %q", handle)
	}
	if err := a.checkUnused(ctx, env, handle); err != nil {
		return nil, err
	}
	a.Volume.Body = edit.WithoutServerFields(a.Volume.Body) // a copy, so that the plan does not change
	edit.Edit{Fields: []edit.Field{edit.Force(handle, a.HandlePath...)}}.Apply(a.Volume.Body)
	_, err = editObjects{a.AddVolume()}.do(ctx, env, progress)
	return note{handle}, err
}

// checkUnused keeps a faulty hook from giving a disk two writers.
func (a createVolume) checkUnused(ctx context.Context, env Env, handle string) error {
	var all []edit.Object
	err := env.retryAPI(ctx, editTimeout, func(ctx context.Context, c *client.Client) (err error) {
		all, err = c.List(ctx, a.Volume.Object.Collection())
		return err
	})
	for _, v := range all {
		if used := edit.Text(v, a.HandlePath...); used == handle || path.Base(used) == handle { // as in aws://ZONE/ID
			return i18n.Errorf("disk %s is already used by volume %s", handle, edit.Text(v, "metadata", "name"))
		}
	}
	return err
}
