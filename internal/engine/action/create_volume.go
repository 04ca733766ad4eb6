package action

import (
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// KindCreateVolume is the Kind of CreateVolume.
const KindCreateVolume Kind = "create-volume"

// CreateVolume runs an operator's command that creates a disk, and then creates a PersistentVolume for
// that disk. Until the PersistentVolume exists, a resume repeats the same command, which must then
// print the disk that it has already created.
type CreateVolume struct {
	Command []string `json:"command"`
	// Volume adds the PersistentVolume. HandlePath is its field for the ID that the command prints.
	Volume     edit.Edit `json:"volume"`
	HandlePath []string  `json:"handlePath"`
}

// Kind implements Action.
func (CreateVolume) Kind() Kind { return KindCreateVolume }

// Risk implements Action.
func (CreateVolume) Risk() Risk { return RiskLow }

// Traits implements Action.
func (CreateVolume) Traits() Traits { return Traits{ChangesCluster: true, NonAtomic: true} }

// Text implements Action.
func (a CreateVolume) Text() i18n.Text {
	return i18n.New("action.create-volume", "Create a disk and its PV: run %s", strings.Join(a.Command, " "))
}

// AddVolume returns the action that creates the PV.
func (a CreateVolume) AddVolume() EditObjects { return EditObjects{Edits: []edit.Edit{a.Volume}} }

// undo keeps the disk, which may have been written to.
func (a CreateVolume) undo() []Action { return a.AddVolume().undo() }
