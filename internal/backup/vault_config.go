package backup

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// OpenVault opens the vault of a configuration. Targets on other hosts work in a context from
// remote.WithTransports, and are left out if all of their hosts are gone.
func OpenVault(cfg cluster.Config, o Options) (*Vault, error) {
	o.Home = HomeOf(cfg)
	if cfg.Backup != nil {
		o.Bandwidth = int64(cfg.Backup.Bandwidth)
	}
	return openWithHosts(cfg, o)
}

// NoteTexts returns the message of each note.
func NoteTexts(notes []catalog.Note) (out []i18n.Text) {
	for _, n := range notes {
		out = append(out, NoteText(n))
	}
	return out
}
