package hostfiles

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// Downgrade is what has to change on one host to give it the files from before an upgrade.
type Downgrade struct {
	Host string `json:"host"`
	// Edits describes the changes without secrets. Their digests are those of the contents.
	Edits []cluster.FileEdit `json:"edits,omitempty"`
	// Files has the new contents.
	Files []bundle.File `json:"files,omitempty"`
	// Restart names the programs that read them.
	Restart []string `json:"restart,omitempty"`
	// Images has each of the backup's images. Those that the new manifests use have a For.
	Images []cluster.Image `json:"images,omitempty"`
	// Began is a time before any upgraded component can have started here. It is zero if nothing was upgraded.
	Began    time.Time   `json:"began,omitzero"`
	Warnings []i18n.Text `json:"warnings,omitempty"`
}
