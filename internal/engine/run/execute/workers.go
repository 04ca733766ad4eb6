package execute

import (
	"context"

	"github.com/salvor-project/salvor/internal/engine/action"
)

type restartWorkers struct{ action.RestartWorkers }

func (restartWorkers) done(context.Context, Env) (action.State, any, error) {
	return action.No, nil, nil
}

func (restartWorkers) do(context.Context, Env, Progress) (any, error) { return nil, errTwoHosts }
