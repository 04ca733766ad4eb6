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

// PersistInitialCluster writes a member's initial cluster, with the state "existing", to those of
// its unit's environment files that already set one, such as kubespray's /etc/etcd.env. With the
// original values, a member that later loses its disk would bootstrap a separate cluster. Each file
// is replaced atomically, and the old one is kept next to it under the case's name. A running
// member is not affected. It returns the changed files.
func PersistInitialCluster(ctx context.Context, m cluster.Member, o Override) ([]string, error) {
	if m.Run.Systemd == "" || o.InitialCluster == "" {
		return nil, nil
	}
	u, err := node.ShowUnit(ctx, m.Run.Systemd)
	if err != nil {
		return nil, err
	}
	var changed []string
	for _, path := range u.EnvFiles {
		if filepath.Base(path) == node.OnceEnv {
			continue
		}
		edited, err := editFile(path, o.Case, func(text string) string { return startup.JoinEnvFile(text, o.InitialCluster) })
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return changed, i18n.Errorf("write the initial cluster to %s: %w", path, err)
		}
		if edited {
			changed = append(changed, path)
		}
	}
	return changed, nil
}
