package action

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
)

// rescueReserve is the space that saving deleted files must leave free: a few WAL segments. It is small,
// because a refusal would cost the only copy of the data.
const rescueReserve = 256 << 20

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

func (a RewriteDB) done(_ context.Context, env Env) (State, any, error) {
	m, err := env.localMember(a.Member)
	if err != nil {
		return Unsure, nil, err
	}
	there, err := exists(m.DB())
	return stateOf(there), nil, err
}

func (a RewriteDB) do(ctx context.Context, env Env, _ Progress) (any, error) {
	m, err := env.localMember(a.Member)
	if err != nil {
		return nil, err
	}
	c, err := env.dial(ctx, a.Member)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	status, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	// Some etcd versions crash if a defragmentation fails, which would lose the open db.
	if err := durable.CheckFreeSpace(filepath.Dir(m.DB()), status.DBInUse+rescueReserve); err != nil {
		return nil, err
	}
	if err := c.Defragment(ctx); err != nil {
		return nil, err
	}
	if _, err := os.Stat(m.DB()); err != nil {
		return nil, err
	}
	return note{"wrote " + m.DB()}, durable.SyncDir(filepath.Dir(m.DB()))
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

// done checks that Out exists. It gets that name only when it is complete.
func (a SaveOpenFiles) done(context.Context, Env) (State, any, error) {
	there, err := exists(a.Out)
	return stateOf(there), nil, err
}

func (a SaveOpenFiles) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if state, _, err := a.done(ctx, env); err != nil || state == Yes {
		return nil, err
	}
	m, err := env.localMember(a.Member)
	if err != nil {
		return nil, err
	}
	part := a.Out + ".part"
	if err := os.RemoveAll(part); err != nil {
		return nil, err
	}
	result := note{"copied to " + a.Out}
	err = operate.CopyOpenFiles(ctx, m, a.PID, part, rescueReserve)
	switch exited := errors.Is(err, operate.ErrExited); {
	case exited && a.IfRunning:
		return note{"not running"}, nil
	case exited && a.Earlier != "":
		result, err = note{"the process has exited, so the earlier copy is used"}, os.Symlink(a.Earlier, part)
	}
	if err != nil {
		return nil, i18n.Errorf("copy the open files of %s: %w", a.Member, err)
	}
	return result, durable.Rename(part, a.Out)
}
