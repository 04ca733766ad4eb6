package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// KindRewriteDB is the Kind of RewriteDB.
const KindRewriteDB Kind = "rewrite-db"

// RewriteDB makes a running member write its deleted db to disk again. It uses a defragmentation, which
// copies the open db to a new file with the db's name.
type RewriteDB struct {
	Member string `json:"member"`
}

// Kind implements Action.
func (RewriteDB) Kind() Kind { return KindRewriteDB }

// Risk implements Action.
func (RewriteDB) Risk() Risk { return RiskLow }

// Traits implements Action.
func (RewriteDB) Traits() Traits { return Traits{ChangesCluster: true} }

// Text implements Action.
func (a RewriteDB) Text() i18n.Text {
	return i18n.New("action.rewrite-db", "Make %s write its deleted db to disk again", a.Member)
}

// KindSaveOpenFiles is the Kind of SaveOpenFiles.
const KindSaveOpenFiles Kind = "save-open-files"

// SaveOpenFiles copies the db and the WAL that a member's process has open, although they were deleted.
// The process is suspended during the copy.
type SaveOpenFiles struct {
	Member string `json:"member"`
	// PID is the process that has the files. A restarted member no longer has them.
	PID int `json:"pid"`
	// Out is the directory that is written, with the file db and the directory wal.
	Out string `json:"out"`
	// Earlier is an earlier copy. If the process has exited since, Out becomes a link to it.
	Earlier string `json:"earlier,omitempty"`
	// IfRunning is true if the plan does not need the copy, so the process may have exited.
	IfRunning bool `json:"ifRunning,omitempty"`
}

// Kind implements Action.
func (SaveOpenFiles) Kind() Kind { return KindSaveOpenFiles }

// Risk implements Action.
func (SaveOpenFiles) Risk() Risk { return RiskLow }

// Traits implements Action.
func (SaveOpenFiles) Traits() Traits { return Traits{ReadsMemberFiles: true} }

// Text implements Action.
func (a SaveOpenFiles) Text() i18n.Text {
	if a.Earlier != "" {
		return i18n.New("action.save-open-files-again", "Copy the files of %s again, with its last writes", a.Member)
	}
	return i18n.New("action.save-open-files", "Copy the deleted files that %s still has open", a.Member)
}
