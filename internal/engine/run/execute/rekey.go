package execute

import (
	"context"
	"os"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/host/cri"
)

type replaceFiles struct{ action.ReplaceFiles }

func (a replaceFiles) done(ctx context.Context, env Env) (action.State, any, error) {
	return putFiles{a.PutFiles}.done(ctx, env)
}

func (a replaceFiles) do(context.Context, Env, Progress) (any, error) {
	out, err := install.Put(a.Files, a.From, a.Aside, func(int) {})
	if err != nil {
		return nil, err
	}
	return action.PutFilesResult{Files: out}, os.RemoveAll(a.From)
}

type restartPods struct{ action.RestartPods }

func (restartPods) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a restartPods) do(ctx context.Context, env Env, _ Progress) (any, error) {
	n, err := env.node()
	if err != nil {
		return nil, err
	}
	c, err := env.nodeAPI(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	if _, err := c.Pods(ctx, n.NodeName()); err != nil {
		return nil, i18n.Errorf("pods not restarted, because this node cannot reach the API and would not start them again: %w", err)
	}
	_, err = env.restartPods(ctx, func(p cri.RunningPod) bool { return slices.Contains(a.Pods, p.Namespace+"/"+p.Name) })
	return nil, err
}
