package protect

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// keepLastKey keeps the plan from erasing the agents' key, unless the backups can be decrypted without it.
// It reports whether it has changed anything.
func (s *Setup) keepLastKey(ctx context.Context) bool {
	key := s.agentPath(agentKey)
	erasesIt := func(a plan.Agent) bool { return slices.Contains(a.Erase, key) && len(a.Files[key].Data) > 0 }
	if !slices.ContainsFunc(s.agents, erasesIt) || s.backupsOpenWithoutAgents(ctx) {
		return false
	}
	for i, a := range s.agents {
		s.agents[i].Erase = slices.DeleteFunc(a.Erase, func(path string) bool { return path == key })
	}
	return true
}

// backupsOpenWithoutAgents reports whether a recovery key is known to decrypt the newest backup, or there is no backup.
func (s *Setup) backupsOpenWithoutAgents(ctx context.Context) bool {
	if s.Config.Vault == nil {
		return false
	}
	v, err := backup.OpenVault(s.Config, backup.Options{})
	if err != nil {
		return false
	}
	defer v.Close()
	listing, err := v.ListCluster(ctx, s.Config.Cluster)
	if err != nil {
		return false
	}
	all := listing.Catalogue.Entries
	if i := slices.IndexFunc(all, func(e catalog.Entry) bool { return e.Manifest.Cluster.Name == s.Config.Cluster }); i >= 0 {
		return v.HasRecoveryKey(ctx, s.Config, all[i])
	}
	return len(listing.Down) == 0 && len(listing.Catalogue.Problems) == 0
}
