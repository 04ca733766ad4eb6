package execute

import (
	"context"

	"github.com/salvor-project/salvor/internal/engine/action"
)

type copyFiles struct{ action.CopyFiles }

func (copyFiles) done(context.Context, Env) (action.State, any, error) {
	return action.Unsure, nil, errTwoHosts
}

func (copyFiles) do(context.Context, Env, Progress) (any, error) { return nil, errTwoHosts }
