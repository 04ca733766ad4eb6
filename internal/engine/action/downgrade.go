package action

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindDowngradeFiles is the Kind of DowngradeFiles.
const KindDowngradeFiles Kind = "downgrade-files"

// DowngradeFiles gives the manifests and the kubelet's files on the step's host the contents of an earlier
// version, which were copied to the host. A disabled manifest stays disabled. The old files are kept.
type DowngradeFiles struct {
	Edits []cluster.FileEdit `json:"edits"`
	// From is the directory with the contents, each named by its digest.
	From string `json:"from"`
	// Aside is the directory under which replaced files are kept, with their full paths.
	Aside string `json:"aside"`
	// Stopped is true if the control plane is disabled, so that a missing manifest must come back disabled.
	Stopped bool `json:"stopped,omitempty"`
	// OnWorker is true if the host has no part of the control plane, so that a run can do without it.
	OnWorker bool `json:"onWorker,omitempty"`
}

// Kind implements Action.
func (DowngradeFiles) Kind() Kind { return KindDowngradeFiles }

// Risk implements Action.
func (DowngradeFiles) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a DowngradeFiles) Traits() Traits {
	t := Traits{NonAtomic: true, WritesSetup: true}
	if a.OnWorker {
		t.Optional, t.Minor = AlwaysOptional, true
	}
	return t
}

// Text implements Action.
func (a DowngradeFiles) Text() i18n.Text {
	return i18n.New("action.downgrade-files", "Put back the earlier %s; the current files are kept in %s", strings.Join(a.Files(), ", "), a.Aside)
}

// Files returns the paths that the action changes.
func (a DowngradeFiles) Files() (paths []string) {
	for _, e := range a.Edits {
		paths = append(paths, e.Change.Name)
	}
	return paths
}

func (a DowngradeFiles) undo() []Action {
	back := UndoDowngrade{RestoreAddresses: RestoreAddresses{Files: a.Files(), Aside: a.Aside}}
	if !a.Stopped {
		back.Unchanged = a.Edits
	}
	return []Action{back}
}

// KindUndoDowngrade is the Kind of UndoDowngrade.
const KindUndoDowngrade Kind = "undo-downgrade"

// UndoDowngrade restores the files that a downgrade has replaced.
type UndoDowngrade struct {
	RestoreAddresses
	// Unchanged lists the files that nothing else may have edited. If the data is not rolled back too, a later
	// upgrade must not be undone.
	Unchanged []cluster.FileEdit `json:"unchanged,omitempty"`
}

// Kind implements Action.
func (UndoDowngrade) Kind() Kind { return KindUndoDowngrade }

// Text implements Action.
func (a UndoDowngrade) Text() i18n.Text {
	return i18n.New("action.undo-downgrade", "Restore the files of the upgrade from %s", a.Aside)
}

// KindPullImage is the Kind of PullImage.
const KindPullImage Kind = "pull-image"

// PullImage has the container runtime on the step's host pull an image.
type PullImage struct {
	Image string `json:"image"`
}

// Kind implements Action.
func (PullImage) Kind() Kind { return KindPullImage }

// Risk implements Action.
func (PullImage) Risk() Risk { return RiskNone }

// Traits implements Action.
func (PullImage) Traits() Traits { return Traits{} }

// Text implements Action.
func (a PullImage) Text() i18n.Text {
	return i18n.New("action.pull-image", "Pull the image %s", a.Image)
}
