package node

import (
	"context"
	"errors"
	"os/exec"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KubeletUnit says how the node's kubelet stands with systemd: "active",
// "activating" (also one that dies and is started again and again), "inactive",
// "failed"; empty where there is no systemd or no such unit.
func KubeletUnit(ctx context.Context, n cluster.Node) (string, error) {
	u, err := AskUnit(ctx, n.Unit())
	switch {
	case errors.Is(err, exec.ErrNotFound) || err != nil && !HasSystemd():
		return "", nil
	case err != nil:
		return "", i18n.Errorf("ask for the kubelet: %w", err)
	case u.Load == "not-found":
		return "", nil
	}
	return u.Active, nil
}

// Kubelet tells whether the node's kubelet runs, and since when.
func Kubelet(ctx context.Context, n cluster.Node) (cluster.ProcessFacts, error) {
	u, err := AskUnit(ctx, n.Unit())
	if err != nil {
		return cluster.ProcessFacts{}, err
	}
	f := cluster.ProcessFacts{Unit: u.Active, PID: u.MainPID}
	if u.MainPID > 0 {
		f.Since = startOf(u.MainPID)
		f.Running = u.Active == "active" && !f.Since.IsZero()
	}
	return f, nil
}
