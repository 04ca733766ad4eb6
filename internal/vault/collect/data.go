package collect

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/bundle/sample"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// Data reads the identifying data of the control plane from a running member. It scans every
// Kubernetes key if all is true, and otherwise only sample.Prefixes. The result contains secrets.
func Data(ctx context.Context, cfg cluster.Config, member string, all bool) (bundle.Data, error) {
	c, err := dial(ctx, cfg, member)
	if err != nil {
		return bundle.Data{}, err
	}
	defer c.Close()
	prefixes := sample.Prefixes()
	if all {
		prefixes = []string{"/registry/"}
	}
	if cfg.Profile().KeysInData {
		prefixes = append(prefixes, bootstrap.Prefix)
	}
	var r sample.Reader
	for _, prefix := range prefixes {
		if err := c.Each(ctx, prefix, func(k, v []byte) error { r.Add(k, v); return nil }); err != nil {
			return bundle.Data{}, err
		}
	}
	data := r.Data()
	data.Timeline, _, _ = c.Get(ctx, raftlog.TimelineKey) // an etcd user that cannot read this key ships no log
	return data, nil
}

func dial(ctx context.Context, cfg cluster.Config, member string) (*etcd.Client, error) {
	m, ok := cfg.Member(member)
	if !ok || len(m.ClientURLs) == 0 {
		return nil, i18n.Errorf("member %q has no client URL in the configuration", member)
	}
	return etcd.DialMember(ctx, m, cfg.ForHost(m.Host).Client)
}
