package layout

import (
	"context"
	"path/filepath"

	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/proc"
	"github.com/salvor-project/salvor/lab/state"
)

// Save switches a newly installed cluster off and copies its disks, SSH keys and
// kubeconfig into dir.
func (c *Cluster) Save(ctx context.Context, dir string) error {
	defer c.Tell.Step("save the disks")()
	if c.Plan.Layout != state.K3s {
		if err := c.deleteLeases(ctx); err != nil {
			return err
		}
	}
	err := c.Each(ctx, c.Lab.Machines, func(ctx context.Context, m machine.Machine) error {
		return c.Site.SaveDisk(ctx, m, savedDisk(dir, m))
	})
	if err != nil {
		return err
	}
	return copyCredentials(ctx, state.Dir(), dir)
}

// Restore boots the cluster that Save wrote into dir, and waits until it is ready.
// No lab may exist when it is called.
func (c *Cluster) Restore(ctx context.Context, dir string) error {
	root, store, err := c.Filesystems(ctx)
	if err != nil {
		return err
	}
	if err := copyCredentials(ctx, dir, state.Dir()); err != nil {
		return err
	}
	done := c.Tell.Step("restore and boot %d machines", len(c.Lab.Machines))
	if err := c.connect(ctx); err != nil {
		return err
	}
	if err := StartBalancer(ctx, c.Lab); err != nil {
		return err
	}
	err = c.Each(ctx, c.Lab.Machines, func(ctx context.Context, m machine.Machine) error {
		return c.Site.Restore(ctx, m, root, store, savedDisk(dir, m))
	})
	if err != nil {
		return err
	}
	boot := c.boot
	if c.Plan.Layout == state.K3s {
		boot = c.bootK3s
	}
	if err := boot(ctx); err != nil {
		return err
	}
	done()
	return c.WaitReady(ctx)
}

func savedDisk(dir string, m machine.Machine) string { return filepath.Join(dir, m.Name+".img") }

// copyCredentials copies the operator's SSH keys and kubeconfig.
func copyCredentials(ctx context.Context, from, to string) error {
	return proc.Run(ctx, "cp", "-a", filepath.Join(from, "ssh"), filepath.Join(from, filepath.Base(state.Kubeconfig())), to)
}
