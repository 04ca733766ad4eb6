package action

import (
	"context"
	"path"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/volumes"
)

// KindCreateVolume is the Kind of CreateVolume.
const KindCreateVolume Kind = "create-volume"

// CreateVolume runs an operator's command that creates a disk, and then creates a PersistentVolume for
// that disk. Until the PersistentVolume exists, a resume repeats the same command, which must then
// print the disk that it has already created.
type CreateVolume struct {
	Command []string `json:"command"`
	// Volume adds the PersistentVolume. HandlePath is its field for the ID that the command prints.
	Volume     edit.Edit `json:"volume"`
	HandlePath []string  `json:"handlePath"`
}

// Kind implements Action.
func (CreateVolume) Kind() Kind { return KindCreateVolume }

// Risk implements Action.
func (CreateVolume) Risk() Risk { return RiskLow }

// Traits implements Action.
func (CreateVolume) Traits() Traits { return Traits{ChangesCluster: true, NonAtomic: true} }

// Text implements Action.
func (a CreateVolume) Text() i18n.Text {
	return i18n.New("action.create-volume", "Create a disk and its PV: run %s", strings.Join(a.Command, " "))
}

func (a CreateVolume) add() EditObjects { return EditObjects{Edits: []edit.Edit{a.Volume}} }

// undo keeps the disk, which may have been written to.
func (a CreateVolume) undo() []Action { return a.add().undo() }

func (a CreateVolume) done(ctx context.Context, env Env) (State, any, error) {
	return a.add().done(ctx, env)
}

func (a CreateVolume) do(ctx context.Context, env Env, progress Progress) (any, error) {
	if state, result, err := a.done(ctx, env); state == Yes || err != nil {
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
	_, err = a.add().do(ctx, env, progress)
	return note{handle}, err
}

// checkUnused keeps a faulty hook from giving a disk two writers.
func (a CreateVolume) checkUnused(ctx context.Context, env Env, handle string) error {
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
