package certs

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
)

// kubeadmConfig is where the API server stores kubeadm's configuration.
const kubeadmConfig = "/configmaps/kube-system/kubeadm-config"

// answer is how long a member may take to say what it stores.
const answer = 3 * time.Second

// errFound ends a reading.
var errFound = i18n.Errorf("found")

// StoredValidity is how long kubeadm lets certificates live, by its own configuration in
// the cluster: asked of this host's member, or read from its files where that cannot
// answer, as by expired certificates. 0 where it says nothing.
func StoredValidity(ctx context.Context, cfg cluster.Config, host string) cluster.Known[cluster.Duration] {
	why := "no member of etcd is on this host"
	for _, m := range cfg.Members {
		if m.Host != host {
			continue
		}
		value, err := stored(ctx, cfg, m)
		if err == nil {
			return cluster.Is(cluster.Duration(kube.StoredCertificateValidity(value)))
		}
		why = err.Error()
	}
	return cluster.Unknown[cluster.Duration]("%s", why)
}

func stored(ctx context.Context, cfg cluster.Config, m cluster.Member) ([]byte, error) {
	if value, err := asked(ctx, cfg, m); err == nil {
		return value, nil
	}
	_, objects, err := datadir.InspectUnlocked(ctx, m.DataDir, m.WALDir)
	if err != nil {
		return nil, err
	}
	defer objects.Close()
	var found []byte
	err = objects.Each(ctx, func(key, value []byte) error {
		if !strings.HasSuffix(string(key), kubeadmConfig) {
			return nil
		}
		found = append(found, value...)
		return errFound
	})
	if errors.Is(err, errFound) {
		err = nil
	}
	return found, err
}

func asked(ctx context.Context, cfg cluster.Config, m cluster.Member) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, answer)
	defer cancel()
	c, err := etcd.Dial(ctx, m.ClientURLs, cfg.On(m.Host).Client)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	value, _, err := c.Get(ctx, "/registry"+kubeadmConfig)
	return value, err
}
