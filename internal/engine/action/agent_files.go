package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// KindInstallAgent is the Kind of InstallAgent.
const KindInstallAgent Kind = "install-agent"

// InstallAgent installs the agent's binary, unit, configuration and keys. The binary is the one that
// runs the step. Files that it replaces are copied aside first.
type InstallAgent struct{ ReplaceFiles }

// Kind implements Action.
func (InstallAgent) Kind() Kind { return KindInstallAgent }

// Text implements Action.
func (a InstallAgent) Text() i18n.Text {
	what := i18n.Verbatim(a.fileNames())
	if len(a.Files) > 4 {
		what = i18n.Textf("the agent and its keys (%d {file|files})", len(a.Files))
	}
	return i18n.New("action.install-agent", "Install %s", what)
}

// KindRemoveAgent is the Kind of RemoveAgent.
const KindRemoveAgent Kind = "remove-agent"

// RemoveAgent moves the agent's files aside. It does not touch any backup.
type RemoveAgent struct {
	// Paths lists the files.
	Paths []string `json:"paths"`
	// Aside is the directory under which the files are kept, with their full paths.
	Aside string `json:"aside"`
}

// Kind implements Action.
func (RemoveAgent) Kind() Kind { return KindRemoveAgent }

// Risk implements Action.
func (RemoveAgent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RemoveAgent) Traits() Traits { return Traits{Persists: true} }

// Text implements Action.
func (a RemoveAgent) Text() i18n.Text {
	return i18n.New("action.remove-agent", "Move the agent's files to %s", a.Aside)
}
