package action

import (
	"path/filepath"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// KindRenewCertificates is the Kind of RenewCertificates.
const KindRenewCertificates Kind = "renew-certificates"

// RenewCertificates writes new certificates and keys on the step's host, and preserves the owners and
// modes of the files. The old files are copied aside first. Other steps restart the components that
// use them.
type RenewCertificates struct {
	Files []certs.Renewal `json:"files"`
	// StagingDir is the directory in which the new files are generated. Afterwards it holds only a list
	// of them, and no keys.
	StagingDir string `json:"made"`
	// Aside is the directory under which the old files are kept, with their full paths.
	Aside string `json:"aside"`
	// Issued is a directory with certificates that another host has signed. It is deleted once they
	// are installed. It is absent if this host has the CA key.
	Issued string `json:"issued,omitempty"`
}

// Kind implements Action.
func (RenewCertificates) Kind() Kind { return KindRenewCertificates }

// Risk implements Action.
func (RenewCertificates) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RenewCertificates) Traits() Traits {
	return Traits{Optional: OptionalWithQuorum, Persists: true, NonAtomic: true, WritesSetup: true}
}

// Text implements Action.
func (a RenewCertificates) Text() i18n.Text {
	var names []string
	for _, f := range a.Files {
		names = append(names, filepath.Base(f.Path))
	}
	return i18n.New("action.renew-certificates",
		"Renew %[1]d {certificate|certificates} (%[3]s); the old files are kept in %[2]s",
		len(a.Files), a.Aside, strings.Join(names, ", "))
}

// undo restores the old files, and keeps copies of the new ones.
func (a RenewCertificates) undo() []Action {
	return []Action{ReturnCertificates{StagingDir: a.StagingDir, Aside: a.Aside}}
}

// KindReturnCertificates is the Kind of ReturnCertificates.
const KindReturnCertificates Kind = "return-certificates"

// ReturnCertificates undoes a renewal.
type ReturnCertificates struct {
	// StagingDir and Aside are the directories of the renewal.
	StagingDir string `json:"made"`
	Aside      string `json:"aside"`
}

// Kind implements Action.
func (ReturnCertificates) Kind() Kind { return KindReturnCertificates }

// Risk implements Action.
func (ReturnCertificates) Risk() Risk { return RiskLow }

// Traits implements Action.
func (ReturnCertificates) Traits() Traits {
	return Traits{Optional: AlwaysOptional, WritesSetup: true}
}

// Text implements Action.
func (a ReturnCertificates) Text() i18n.Text {
	return i18n.New("action.return-certificates", "Restore the old certificates from %s", a.Aside)
}
