package collect

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
)

// Describe asks the API server of the configuration's host, which is this machine, for
// what it says of itself, as api.Describe packs it.
func Describe(ctx context.Context, cfg cluster.Config, name string) ([]byte, error) {
	n, ok := cfg.Node(name)
	if !ok || n.API == "" || n.Kubeconfig == "" {
		return nil, i18n.Errorf("no API server of host %q can be asked: salvor.yaml names none, or no kubeconfig", name)
	}
	c, err := kube.Open(n.Kubeconfig, n.API)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return api.Describe(ctx, c.Raw)
}
