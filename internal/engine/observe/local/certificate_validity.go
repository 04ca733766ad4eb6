package local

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

const kubeadmConfigTimeout = 3 * time.Second

var errFound = i18n.Errorf("found")

// CertificateValidity returns the certificate validity period in the cluster's kubeadm-config, or zero
// if none is set. It queries this host's member, and reads the member's data dir if that fails, for
// example because certificates have expired.
func CertificateValidity(ctx context.Context, cfg cluster.Config, host string) cluster.Known[cluster.Duration] {
	why := i18n.Textf("this host has no etcd member")
	for _, m := range cfg.Members {
		if m.Host != host {
			continue
		}
		value, err := readKubeadmConfig(ctx, cfg, m)
		if err == nil {
			return cluster.Is(cluster.Duration(kube.StoredCertificateValidity(value)))
		}
		why = i18n.ErrorText(err)
	}
	return cluster.Unknown[cluster.Duration]("%s", why)
}

func readKubeadmConfig(ctx context.Context, cfg cluster.Config, m cluster.Member) ([]byte, error) {
	if value, err := queryKubeadmConfig(ctx, cfg, m); err == nil {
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

func queryKubeadmConfig(ctx context.Context, cfg cluster.Config, m cluster.Member) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, kubeadmConfigTimeout)
	defer cancel()
	c, err := etcd.DialMember(ctx, m, cfg.ForHost(m.Host).Client)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	value, _, err := c.Get(ctx, "/registry"+kubeadmConfig)
	return value, err
}
