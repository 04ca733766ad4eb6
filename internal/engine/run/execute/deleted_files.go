package execute

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
)

// rescueReserve is the space that saving deleted files must leave free: a few WAL segments. It is small,
// because a refusal would cost the only copy of the data.
const rescueReserve = 256 << 20

type rewriteDB struct{ action.RewriteDB }

func (a rewriteDB) done(_ context.Context, env Env) (action.State, any, error) {
	m, err := env.localMember(a.Member)
	if err != nil {
		return action.Unsure, nil, err
	}
	there, err := exists(m.DB())
	return stateOf(there), nil, err
}

func (a rewriteDB) do(ctx context.Context, env Env, _ Progress) (any, error) {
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

type saveOpenFiles struct{ action.SaveOpenFiles }

// done checks that Out exists. It gets that name only when it is complete.
func (a saveOpenFiles) done(context.Context, Env) (action.State, any, error) {
	there, err := exists(a.Out)
	return stateOf(there), nil, err
}

func (a saveOpenFiles) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if state, _, err := a.done(ctx, env); err != nil || state == action.Yes {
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
