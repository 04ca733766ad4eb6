package operate

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/startup"
)

// KeepInitialCluster writes a member's initial cluster, with the state
// "existing", into the environment files of its unit that name one already
// (kubespray's /etc/etcd.env): what was right when the cluster was made lets a
// member that loses its disk later make another one. The old file is kept beside
// it under the case's name, and the new one replaces it whole. It gives the
// files that were changed. A running member does not notice.
func KeepInitialCluster(ctx context.Context, m cluster.Member, o Override) ([]string, error) {
	if m.Run.Systemd == "" || o.InitialCluster == "" {
		return nil, nil
	}
	u, err := node.AskUnit(ctx, m.Run.Systemd)
	if err != nil {
		return nil, err
	}
	var changed []string
	for _, path := range u.EnvFiles {
		if filepath.Base(path) == node.OnceEnv {
			continue
		}
		is, err := change(path, o.Case, func(text string) string { return startup.JoinEnvFile(text, o.InitialCluster) })
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return changed, i18n.Errorf("write the initial cluster into %s: %w", path, err)
		}
		if is {
			changed = append(changed, path)
		}
	}
	return changed, nil
}
