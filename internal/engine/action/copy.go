package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// KindCopyFiles is the Kind of CopyFiles.
const KindCopyFiles Kind = "copy-files"

// CopyFiles copies a file, or the files in a directory, from another host.
type CopyFiles struct {
	FromHost string `json:"fromHost"`
	From     string `json:"from"`
	To       string `json:"to"`
	Folder   bool   `json:"folder,omitempty"`
}

// Kind implements Action.
func (CopyFiles) Kind() Kind { return KindCopyFiles }

// Risk implements Action.
func (CopyFiles) Risk() Risk { return RiskNone }

// Traits implements Action.
func (a CopyFiles) Traits() Traits {
	return Traits{ReadsMemberFiles: true, SourceHost: a.FromHost, Optional: OptionalWithQuorum}
}

// Text implements Action.
func (a CopyFiles) Text() i18n.Text {
	return i18n.New("action.copy-files", "Copy %s from %s and compare checksums", a.From, a.FromHost)
}
