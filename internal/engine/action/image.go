package action

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// KindSalvage is the Kind of Salvage.
const KindSalvage Kind = "salvage"

// Salvage replays a stopped member's WAL on a db, and writes the newest state that can be verified
// as a clean snapshot. The source files are not changed.
type Salvage struct {
	// DB is empty if the state is built from the WAL alone.
	DB string `json:"db"`
	// WALDir is empty if there is no WAL.
	WALDir string `json:"walDir"`
	// Out is the snapshot file that is written.
	Out string `json:"out"`
	// Served is true if the member was serving from this db and WAL when the plan was made.
	Served bool `json:"served,omitempty"`
	// Scattered recovers records page by page from a db whose B+tree is broken.
	Scattered bool `json:"scattered,omitempty"`
	// AlreadyDown is true if the result is only kept, and the member was down before the plan, which need not stop it.
	AlreadyDown bool `json:"alreadyDown,omitempty"`
}

// Kind implements Action.
func (Salvage) Kind() Kind { return KindSalvage }

// Risk implements Action.
func (Salvage) Risk() Risk { return RiskNone }

// Traits implements Action.
func (Salvage) Traits() Traits { return Traits{ReadsMemberFiles: true} }

// Text implements Action.
func (a Salvage) Text() i18n.Text {
	switch {
	case a.Scattered:
		return i18n.New("action.scavenge", "Recover the readable pages of the damaged db %s into a new image; the db is not modified", a.DB)
	case a.DB == "" && a.WALDir != "":
		return i18n.New("action.salvage-log",
			"Create a new image by replaying the WAL %s from its first entry; the WAL is not modified", a.WALDir)
	case a.WALDir == "":
		return i18n.New("action.salvage-alone", "Create a new image from the db %s, without a WAL; the db is not modified", a.DB)
	}
	return i18n.New("action.salvage",
		"Replay the WAL %[2]s on the db %[1]s to create a new image; the originals are not modified", a.DB, a.WALDir)
}

// Source returns the files that are read.
func (a Salvage) Source() *cluster.MemberFiles {
	return &cluster.MemberFiles{DB: a.DB, WALDir: a.WALDir, Served: a.Served}
}

// KindCheckImage is the Kind of CheckImage.
const KindCheckImage Kind = "check-image"

// CheckImage verifies a snapshot's checksum and structure, and computes its content fingerprint. It
// takes the place of Salvage when the source is a snapshot.
type CheckImage struct {
	Path string `json:"path"`
	// SHA256 is the digest that the file had when the plan was made.
	SHA256 string `json:"sha256,omitempty"`
	// NoContent is true if the plan does not need the fingerprint.
	NoContent bool `json:"noContent,omitempty"`
}

// Kind implements Action.
func (CheckImage) Kind() Kind { return KindCheckImage }

// Risk implements Action.
func (CheckImage) Risk() Risk { return RiskNone }

// Traits implements Action.
func (CheckImage) Traits() Traits { return Traits{} }

// Text implements Action.
func (a CheckImage) Text() i18n.Text {
	return i18n.New("action.check-image",
		"Check the snapshot %s: checksum, structure, content", a.Path)
}

// KindSaveSnapshot is the Kind of SaveSnapshot.
const KindSaveSnapshot Kind = "save-snapshot"

// SaveSnapshot takes a snapshot from a running member. It does not need a quorum.
type SaveSnapshot struct {
	Member string `json:"member"`
	// Out is the snapshot file that is written.
	Out string `json:"out"`
	// DataDir is set if the etcd at the member's address runs on this data dir instead of the member's.
	DataDir string `json:"dataDir,omitempty"`
}

// Kind implements Action.
func (SaveSnapshot) Kind() Kind { return KindSaveSnapshot }

// Risk implements Action.
func (SaveSnapshot) Risk() Risk { return RiskNone }

// Traits implements Action.
func (SaveSnapshot) Traits() Traits { return Traits{} }

// Text implements Action.
func (a SaveSnapshot) Text() i18n.Text {
	return i18n.New("action.save-snapshot", "Save a snapshot from %s before anything changes", a.Member)
}
