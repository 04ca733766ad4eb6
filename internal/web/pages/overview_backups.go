package pages

import (
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// vaultView is the data of backups.html.
type vaultView struct{ page.Reading[backups.Points] }

// Missing reports whether the cluster has no vault.
func (v vaultView) Missing() bool { return errors.Is(v.Err, backup.ErrNoVault) }

// Proven returns when the newest usable backup that has passed a test restore was taken, or the zero time.
func (v vaultView) Proven() time.Time {
	for _, b := range v.Value.Backups {
		if b.Proven != nil && b.Usable() && !b.Origin().Excluded() {
			return b.Created
		}
	}
	return time.Time{}
}
