package execute

import (
	"context"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/apiwrite"
)

type makeObjects struct{ action.MakeObjects }

// done checks that all objects were written and still exist.
func (a makeObjects) done(ctx context.Context, env Env) (action.State, any, error) {
	if staged, err := exists(a.From); err != nil || staged {
		return action.No, nil, err
	}
	c, err := env.api()
	if err != nil {
		return action.Unsure, nil, err
	}
	defer c.Close()
	allPresent, err := apiwrite.AllPresent(ctx, c, a.Work)
	if err != nil || !allPresent {
		return action.No, nil, err
	}
	return action.Yes, apiwrite.CreateResult{Created: len(a.Objects)}, nil
}

func (a makeObjects) do(ctx context.Context, env Env, progress Progress) (any, error) {
	c, err := env.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return apiwrite.Create(ctx, c, a.Work, func(n int) { progress.count(int64(n), int64(len(a.Objects)), "objects") })
}

type takeObjectsBack struct{ action.TakeObjectsBack }

func (a takeObjectsBack) done(ctx context.Context, env Env) (action.State, any, error) {
	c, err := env.api()
	if err != nil {
		return action.Unsure, nil, err
	}
	defer c.Close()
	needsUndo, result, err := apiwrite.NeedsUndo(ctx, c, a.Work)
	if err != nil || needsUndo {
		return action.No, nil, err
	}
	if len(result.Left) > 0 {
		return action.Yes, result, nil
	}
	return action.Yes, note{"no recreated object is left to undo"}, nil
}

func (a takeObjectsBack) do(ctx context.Context, env Env, progress Progress) (any, error) {
	c, err := env.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return apiwrite.Undo(ctx, c, a.Work, func(n int) { progress.count(int64(n), int64(len(a.Objects)), "objects") })
}
