package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// KindPrepareServer is the Kind of PrepareServer.
const KindPrepareServer Kind = "prepare-server"

// PrepareServer gives the stopped server of an embedded member the token, CAs and keys of its cluster,
// and sets aside the files that would keep it from starting. The old files are kept.
type PrepareServer struct {
	Member string   `json:"member"`
	Token  TokenRef `json:"token"`
	// Obstacles are the files that the diagnosis found to be in the way.
	Obstacles []string `json:"obstacles,omitempty"`
	// Image is the snapshot from which the member was rebuilt.
	Image string `json:"image,omitempty"`
	// Joins is true if the server starts without data, and joins a live cluster.
	Joins bool `json:"joins,omitempty"`
	// JoinURL replaces the server to join in its settings.
	JoinURL string `json:"joinURL,omitempty"`
	// Aside is the directory below which the old files are kept, with their full paths.
	Aside string `json:"aside"`
}

// Kind implements Action.
func (PrepareServer) Kind() Kind { return KindPrepareServer }

// Risk implements Action.
func (PrepareServer) Risk() Risk { return RiskLow }

// Traits implements Action.
func (PrepareServer) Traits() Traits { return Traits{Optional: OptionalWithQuorum, NonAtomic: true} }

// Text implements Action.
func (a PrepareServer) Text() i18n.Text {
	return i18n.New("action.prepare-server",
		"Give %s the cluster's token, CAs and keys, and move the files that would keep it from starting to %s", a.Member, a.Aside)
}

func (a PrepareServer) undo() []Action {
	return []Action{RestoreServerFiles{Member: a.Member, Aside: a.Aside}}
}

// KindRestoreServerFiles is the Kind of RestoreServerFiles.
const KindRestoreServerFiles Kind = "restore-server-files"

// RestoreServerFiles undoes the preparation of a server, and keeps copies of the files that it replaces.
type RestoreServerFiles struct {
	Member string `json:"member"`
	// Aside is the directory with the old files.
	Aside string `json:"aside"`
}

// Kind implements Action.
func (RestoreServerFiles) Kind() Kind { return KindRestoreServerFiles }

// Risk implements Action.
func (RestoreServerFiles) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RestoreServerFiles) Traits() Traits { return Traits{Optional: OptionalWithQuorum} }

// Text implements Action.
func (a RestoreServerFiles) Text() i18n.Text {
	return i18n.New("action.restore-server-files", "Restore the files of %s from %s", a.Member, a.Aside)
}
