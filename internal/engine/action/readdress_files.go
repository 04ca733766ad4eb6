package action

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindReaddressFiles is the Kind of ReaddressFiles.
const KindReaddressFiles Kind = "readdress-files"

// ReaddressFiles writes the new addresses into the files and certificates of the step's host.
// The old files are kept.
type ReaddressFiles struct {
	// Files are the only files that the action may change.
	Files []string `json:"files"`
	// Aside is the directory below which the old files are kept, with their full paths.
	Aside string `json:"aside"`
}

// Kind implements Action.
func (ReaddressFiles) Kind() Kind { return KindReaddressFiles }

// Risk implements Action.
func (ReaddressFiles) Risk() Risk { return RiskLow }

// Traits implements Action.
func (ReaddressFiles) Traits() Traits {
	return Traits{Optional: OptionalWithQuorum, Persists: true, NonAtomic: true, WritesSetup: true}
}

// Text implements Action.
func (a ReaddressFiles) Text() i18n.Text {
	return i18n.New("action.readdress-files", "Update %s; the old files are kept in %s", strings.Join(a.Files, ", "), a.Aside)
}

// KindRestoreAddresses is the Kind of RestoreAddresses.
const KindRestoreAddresses Kind = "restore-addresses"

// RestoreAddresses restores the files that were saved when the addresses were changed.
type RestoreAddresses ReaddressFiles

// Kind implements Action.
func (RestoreAddresses) Kind() Kind { return KindRestoreAddresses }

// Risk implements Action.
func (RestoreAddresses) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RestoreAddresses) Traits() Traits {
	return Traits{Optional: OptionalWithQuorum, WritesSetup: true}
}

// Text implements Action.
func (a RestoreAddresses) Text() i18n.Text {
	return i18n.New("action.restore-addresses", "Restore the files with the old addresses from %s", a.Aside)
}
