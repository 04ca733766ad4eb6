package execute

import (
	"context"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/apiwrite"
)

type rebindClaims struct{ action.RebindClaims }

func (a rebindClaims) done(ctx context.Context, env Env) (action.State, any, error) {
	c, err := env.api()
	if err != nil {
		return action.Unsure, nil, err
	}
	defer c.Close()
	left, err := apiwrite.Unbound(ctx, c, a.Claims)
	return stateOf(err == nil && len(left) == 0), nil, err
}

func (a rebindClaims) do(ctx context.Context, env Env, _ Progress) (any, error) {
	c, err := env.api()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return nil, apiwrite.Rebind(ctx, c, a.Claims, a.Manager)
}
