package vault

import (
	"context"

	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// Log returns the store for a cluster's shipped log. It uses the targets that are neither removable
// nor listed in Config.DeferredTargets. The store is writable if the vault can take backups.
func (v *Vault) Log(ctx context.Context, cluster string) (s *raftlog.Store, err error) {
	s = &raftlog.Store{Cluster: cluster, Prepared: v.checkPrepared, Signer: v.cfg.Signer}
	keys, trust := v.trustedKeys(ctx)
	if err := v.checkSigners(keys, trust, nil); err != nil {
		return nil, err
	}
	s.Trusted = keys
	for _, t := range v.cfg.Targets {
		if !t.Properties().Absent && !v.cfg.DeferredTargets[t.Name()] {
			s.Targets = append(s.Targets, t)
		}
	}
	if v.cfg.Signer != nil && (len(v.cfg.Recipients) > 0 || v.cfg.Plain) {
		s.Encrypter, err = crypt.NewEncrypter(v.cfg.Recipients)
	}
	return s, err
}
