package action

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// KindPutFiles is the Kind of PutFiles.
const KindPutFiles Kind = "put-files"

// PutFiles installs files whose contents were already copied to the host. A file that it replaces is
// copied aside first. It touches no other files.
type PutFiles struct {
	// Files describes the files to write.
	Files []hostfiles.Entry `json:"files"`
	// From is the directory with the contents, each named by its digest. It is deleted once all
	// files are installed.
	From string `json:"from"`
	// Aside is the directory under which replaced files are kept, with their full paths.
	Aside string `json:"aside"`
}

// PutFilesResult is the result of PutFiles and TakeFilesBack.
type PutFilesResult struct {
	Files []hostfiles.State `json:"files"`
}

// Kind implements Action.
func (PutFiles) Kind() Kind { return KindPutFiles }

// Risk implements Action.
func (PutFiles) Risk() Risk { return RiskLow }

// Traits implements Action.
func (PutFiles) Traits() Traits {
	return Traits{Completes: KindStopKubelet, Optional: AlwaysOptional, Persists: true, NonAtomic: true, WritesSetup: true}
}

// Text implements Action.
func (a PutFiles) Text() i18n.Text {
	return i18n.New("action.put-files",
		"Install %d {file|files}; the {file it replaces is|files they replace are} kept in %s", len(a.Files), a.Aside)
}

// undo restores the previous files, and keeps copies of the installed ones.
func (a PutFiles) undo() []Action { return []Action{TakeFilesBack{Files: a.Files, Aside: a.Aside}} }

// KindTakeFilesBack is the Kind of TakeFilesBack.
const KindTakeFilesBack Kind = "take-files-back"

// TakeFilesBack undoes the installation of files. It restores the replaced files, and keeps copies
// of the installed ones.
type TakeFilesBack struct {
	Files []hostfiles.Entry `json:"files"`
	Aside string            `json:"aside"`
	// Live restores the files while the components keep running.
	Live bool `json:"live,omitempty"`
}

// Kind implements Action.
func (TakeFilesBack) Kind() Kind { return KindTakeFilesBack }

// Risk implements Action.
func (TakeFilesBack) Risk() Risk { return RiskLow }

// Traits implements Action.
func (TakeFilesBack) Traits() Traits {
	return Traits{Optional: AlwaysOptional, WritesSetup: true}
}

// Text implements Action.
func (a TakeFilesBack) Text() i18n.Text {
	return i18n.New("action.take-files-back", "Remove %d installed {file|files} and restore the originals from %s", len(a.Files), a.Aside)
}

// KindStopKubelet is the Kind of StopKubelet.
const KindStopKubelet Kind = "stop-kubelet"

// StopKubelet stops the kubelet on the step's host. Its pods keep running. The kubelet is not
// disabled, so it starts again after a reboot.
type StopKubelet struct{}

// Kind implements Action.
func (StopKubelet) Kind() Kind { return KindStopKubelet }

// Risk implements Action.
func (StopKubelet) Risk() Risk { return RiskLow }

// Traits implements Action.
func (StopKubelet) Traits() Traits { return Traits{Optional: AlwaysOptional} }

// Text implements Action.
func (StopKubelet) Text() i18n.Text {
	return i18n.New("action.stop-kubelet", "Stop the kubelet; pods keep running")
}

func (StopKubelet) undo() []Action { return []Action{StartKubelet{}} }

// KindStartKubelet is the Kind of StartKubelet.
const KindStartKubelet Kind = "start-kubelet"

// StartKubelet starts the kubelet on the step's host. It does not wait, because on a reinstalled host
// the kubelet lacks the files that it needs to become healthy.
type StartKubelet struct{}

// Kind implements Action.
func (StartKubelet) Kind() Kind { return KindStartKubelet }

// Risk implements Action.
func (StartKubelet) Risk() Risk { return RiskLow }

// Traits implements Action.
func (StartKubelet) Traits() Traits {
	return Traits{Optional: AlwaysOptional, MayStart: KubeletMembers}
}

// Text implements Action.
func (StartKubelet) Text() i18n.Text { return i18n.New("action.start-kubelet", "Start the kubelet") }
