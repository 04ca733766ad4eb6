package demo

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/demo/loopback"
)

// Template is a filled and cleanly stopped cluster that other clusters are copied from. Copies
// share its ports and identity, so only one of them may run at a time.
type Template struct {
	// Filled summarizes the data in every copy.
	Filled  Filled
	dir     string
	command []string
	members []memberPorts
	ports   *loopback.Reservation
}

// NewTemplate creates a cluster in dir (see NewCluster), fills it (see Fill) and stops it. It
// disables fsync, because a lost template can simply be recreated.
func NewTemplate(ctx context.Context, dir string, command []string, objects, revisions int) (*Template, error) {
	c, err := NewCluster(dir, command)
	if err != nil {
		return nil, err
	}
	t := &Template{dir: c.dir, command: command, members: c.members, ports: c.ports}
	c.ports = nil
	t.Filled, err = fillAndStop(ctx, c, objects, revisions)
	if err != nil {
		err = errors.Join(i18n.Errorf("create template: %w", err), c.KillAll())
	}
	return t, errors.Join(err, c.Close())
}

func fillAndStop(ctx context.Context, c *Cluster, objects, revisions int) (Filled, error) {
	for _, m := range c.members {
		if err := c.Tune(m.name, Tuning{NoFsync: true}); err != nil {
			return Filled{}, err
		}
	}
	if err := c.Start(ctx); err != nil {
		return Filled{}, err
	}
	leader, err := c.Leader(ctx)
	if err != nil {
		return Filled{}, err
	}
	client, err := c.Client(leader) // avoids forwarding from a follower
	if err != nil {
		return Filled{}, err
	}
	filled, err := Fill(ctx, client, objects, revisions)
	if err := errors.Join(err, client.Close()); err != nil {
		return filled, err
	}
	return filled, c.Stop(ctx)
}

// Copy creates a cluster in dir with the template's data, new certificates and etcd's default
// tuning. It starts nothing.
func (t *Template) Copy(dir string) (*Cluster, error) {
	c, err := createCluster(dir, t.command, t.members)
	if err != nil {
		return nil, err
	}
	if err := t.copyData(c); err != nil {
		return nil, errors.Join(i18n.Errorf("copy template: %w", err), c.Close())
	}
	return c, nil
}

func (t *Template) copyData(c *Cluster) error {
	if err := c.checkPortsFree(); err != nil {
		return err
	}
	for _, m := range t.members {
		if err := copyTree(filepath.Join(t.dir, "hosts", m.name, "etcd"), c.DataDir(m.name)); err != nil {
			return err
		}
	}
	return nil
}

// Remove deletes the template's files and releases the ports that its copies use.
func (t *Template) Remove() error {
	t.ports.Release()
	return os.RemoveAll(t.dir)
}
