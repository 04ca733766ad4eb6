package backup

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/peer"
)

// PeerKey reads backup.peerKey. It returns nil if the configuration does not use agents.
func PeerKey(cfg cluster.Config) (key *peer.Key, err error) {
	if !peer.Enabled(cfg) {
		return nil, nil
	}
	secret, err := ReadSecret(cfg.Backup.PeerKey)
	if err == nil {
		key, err = peer.NewKey(string(secret))
	}
	if err != nil {
		return nil, i18n.Errorf("read backup.peerKey: %w", err)
	}
	return key, nil
}
