// Package kubeadm installs kubeadm's default layout, in which etcd runs as static pods on the
// control plane machines.
package kubeadm

import (
	"context"
	"fmt"

	"github.com/salvor-project/salvor/lab/layout"
)

// Up installs the cluster and waits until it is ready.
func Up(ctx context.Context, c *layout.Cluster) error {
	if err := c.CreateMachines(ctx); err != nil {
		return err
	}
	if err := layout.StartBalancer(ctx, c.Lab); err != nil {
		return err
	}
	if err := c.Init(ctx, fmt.Sprintf("  local:\n    dataDir: /var/lib/etcd\n    imageTag: %q\n", c.Plan.Etcd)); err != nil {
		return err
	}
	if err := c.Join(ctx); err != nil {
		return err
	}
	if err := c.UntaintIfNoWorkers(ctx); err != nil {
		return err
	}
	return c.WaitReady(ctx)
}
