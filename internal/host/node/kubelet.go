package node

import (
	"context"
	"errors"
	"os/exec"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KubeletUnit returns the systemd state of the node's kubelet: "active", "activating" (which includes
// a crash loop), "inactive" or "failed". It returns "" if there is no systemd or no such unit.
func KubeletUnit(ctx context.Context, n cluster.Node) (string, error) {
	u, err := ShowUnit(ctx, n.Unit())
	switch {
	case errors.Is(err, exec.ErrNotFound) || err != nil && !HasSystemd():
		return "", nil
	case err != nil:
		return "", i18n.Errorf("get the kubelet's status: %w", err)
	case u.Load == "not-found":
		return "", nil
	}
	return u.Active, nil
}

// Kubelet reports whether the node's kubelet is running, and since when.
func Kubelet(ctx context.Context, n cluster.Node) (cluster.ProcessFacts, error) {
	u, err := ShowUnit(ctx, n.Unit())
	if err != nil {
		return cluster.ProcessFacts{}, err
	}
	f := cluster.ProcessFacts{Unit: u.Active, PID: u.MainPID}
	if u.MainPID > 0 {
		f.Since = StartOf(u.MainPID)
		f.Running = u.Active == "active" && !f.Since.IsZero()
	}
	return f, nil
}
