package execute

import (
	"context"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/apiwrite"
)

type makeListedObjects struct{ action.MakeListedObjects }

func (a makeListedObjects) done(ctx context.Context, env Env) (action.State, any, error) {
	if staged, err := exists(a.From); err != nil || staged { // finding the list would read all contents
		return action.No, nil, err
	}
	work, err := apiwrite.ReadList(a.ListedWork)
	if err != nil {
		return action.Unsure, nil, err
	}
	return makeObjects{action.MakeObjects{Work: work}}.done(ctx, env)
}

func (a makeListedObjects) do(ctx context.Context, env Env, progress Progress) (any, error) {
	if err := apiwrite.KeepList(a.ListedWork); err != nil {
		return nil, err
	}
	work, err := apiwrite.ReadList(a.ListedWork)
	if err != nil {
		return nil, err
	}
	return makeObjects{action.MakeObjects{Work: work}}.do(ctx, env, progress)
}

type removeListedObjects struct{ action.RemoveListedObjects }

func (a removeListedObjects) done(ctx context.Context, env Env) (action.State, any, error) {
	work, err := apiwrite.ReadList(a.ListedWork)
	if err != nil {
		return action.Unsure, nil, err
	}
	return takeObjectsBack{action.TakeObjectsBack{Work: work}}.done(ctx, env)
}

func (a removeListedObjects) do(ctx context.Context, env Env, progress Progress) (any, error) {
	work, err := apiwrite.ReadList(a.ListedWork)
	if err != nil {
		return nil, err
	}
	return takeObjectsBack{action.TakeObjectsBack{Work: work}}.do(ctx, env, progress)
}
