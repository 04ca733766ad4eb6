package undelete

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// From says where objects are taken from.
type From struct {
	// Source has the objects. The zero value takes the deleted ones from etcd's own history.
	Source cluster.Source
	// At is the time as of which they are wanted; zero for the newest.
	At time.Time
	// Options find and open the source, and lead to the machines.
	objects.Options
}

// Opened is a pool with what it is read from.
type Opened struct {
	Pool
	source *objects.Source
}

// Close gives the source back.
func (o *Opened) Close() error {
	if o.source == nil {
		return nil
	}
	return o.source.Close()
}

// Open opens what objects are taken from.
func Open(ctx context.Context, f From) (*Opened, error) {
	o, newest := f.Options, cluster.VaultSource(cluster.NewestBackup)
	unnamed := f.Source.Kind == ""
	switch {
	case f.At.IsZero() || unnamed || f.Source.Kind == cluster.SourceLive:
	case f.Source == newest:
		f.Source, f.At = newest.At(f.At.Format(time.RFC3339Nano)), time.Time{}
	default:
		return nil, &Missing{"--at chooses a time of etcd's own history, or a backup with --from vault:newest", "leave it out: " + f.Source.String() + " is of one moment"}
	}
	if unnamed || !f.At.IsZero() {
		r, err := f.recent(ctx)
		if err != nil {
			return nil, err
		}
		if f.At.IsZero() {
			return &Opened{Pool: r.Pool()}, nil
		}
		if o.Revision = r.clock.Revision(f.At); o.Revision < r.From {
			if cfg, err := f.Config(); err == nil && unnamed && cfg.Vault != nil && cfg.Vault.Log.Every > 0 {
				f.Source = newest // the shipped log reaches further
				return Open(ctx, f)
			}
			return nil, &Missing{fmt.Sprintf("etcd's own history reaches back to about %s only", r.Since.Local().Format(time.DateTime)), "--from vault:newest looks into the newest backup, and `salvor vault ls` lists all"}
		}
		f.Source = cluster.Source{Kind: cluster.SourceLive}
	}
	s, err := objects.Open(ctx, f.Source.String(), o)
	if err != nil {
		return nil, err
	}
	p, err := FromSource(ctx, s)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return &Opened{p, s}, nil
}

func (f From) recent(ctx context.Context) (Recent, error) {
	cfg, err := f.Config()
	if err != nil {
		return Recent{}, err
	}
	fleet, err := f.Fleet(cfg)
	if err != nil {
		return Recent{}, err
	}
	defer fleet.Close()
	return ReadRecent(ctx, fleet)
}

// Elsewhere describes a cluster that a kubeconfig leads to, as seen from this machine, which
// does all that is to be done there. What belongs to its cases is kept below state.
func Elsewhere(kubeconfig, state string) (cluster.Config, error) {
	path, err := filepath.Abs(kubeconfig)
	if err != nil {
		return cluster.Config{}, err
	}
	url, err := kube.Server(path)
	if err != nil {
		return cluster.Config{}, err
	}
	const here = "here"
	return cluster.Config{
		Hosts:      []cluster.Host{{Name: here, Via: cluster.ViaLocal, StateDir: state}},
		Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{{Host: here, API: url, Kubeconfig: path}}},
	}, nil
}
