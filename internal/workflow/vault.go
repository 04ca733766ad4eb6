package workflow

import (
	"errors"
	"io/fs"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// OpenVault opens the vault of a configuration.
func OpenVault(cfg cluster.Config, o backup.Options) (*backup.Vault, error) {
	o.RPO, o.Home = time.Duration(cfg.Objectives.RPO), backup.HomeOf(cfg)
	if cfg.Backup != nil {
		o.Bandwidth = int64(cfg.Backup.Bandwidth)
	}
	return backup.Open(cfg.Vault, o)
}

// AdviseFetch adds a hint to an error from fetching a backup.
func AdviseFetch(err error) error {
	if errors.Is(err, fs.ErrExist) {
		return err
	}
	return i18n.WithHint(err, "`salvor vault ls` lists other backups, including older ones; `salvor vault key check` tests the key")
}
