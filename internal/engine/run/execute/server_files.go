package execute

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

// ServerPrepared is the result of PrepareServer.
type ServerPrepared struct {
	// Files are the files that were written or set aside.
	Files []string `json:"files"`
}

type prepareServer struct{ action.PrepareServer }

// done looks for a marker, because a server that has started recreates the files that were set aside.
func (a prepareServer) done(_ context.Context, env Env) (action.State, any, error) {
	return env.marked(a.PrepareServer)
}

func (a prepareServer) do(ctx context.Context, env Env, _ Progress) (any, error) {
	var out ServerPrepared
	err := env.onceWhileStopped(ctx, a.PrepareServer, a.Member, func(m cluster.Member) error {
		changes, err := a.changes(ctx, env, m)
		if err != nil {
			return err
		}
		for _, c := range changes {
			if found, _ := exists(c.Path); found || c.Content != nil { // Replace reports the error
				out.Files = append(out.Files, c.Path)
			}
			if err := install.Replace(c.Path, c.Content, c.Modified, c.Public, a.Aside); err != nil {
				return err
			}
		}
		return nil // systemd reloads the unit when it is enabled again
	})
	return out, err
}

func (a prepareServer) changes(ctx context.Context, env Env, m cluster.Member) ([]distro.FileChange, error) {
	server, err := env.embeddedServer()
	if err != nil {
		return nil, err
	}
	goal := distro.ServerGoal{Rebuilt: a.Image != "", Joins: a.Joins, JoinURL: a.JoinURL}
	if goal.Token, err = readToken(a.Token, env); err != nil {
		return nil, err
	}
	if !a.Joins {
		goal.Bootstrap, err = checkToken{action.CheckToken{Token: a.Token, DB: cmp.Or(a.Image, m.DB())}}.open(ctx, env, goal.Token)
		// A member that is only behind may lack the current bootstrap data. It gets that from another server.
		if err != nil && goal.Rebuilt {
			return nil, err
		}
	}
	changes, err := server.Prepare(goal)
	for _, path := range a.Obstacles {
		isBootstrapFile := slices.ContainsFunc(goal.Bootstrap.Files, func(f bootstrap.File) bool { return strings.HasSuffix(path, "/"+f.Path) })
		if !isBootstrapFile { // Prepare has compared those
			changes = append(changes, distro.FileChange{Path: path})
		}
	}
	return changes, cmp.Or(err, ctx.Err())
}

type restoreServerFiles struct{ action.RestoreServerFiles }

func (a restoreServerFiles) done(_ context.Context, env Env) (action.State, any, error) {
	return env.marked(a.RestoreServerFiles)
}

func (a restoreServerFiles) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return note{"restored"}, env.onceWhileStopped(ctx, a.RestoreServerFiles, a.Member, func(cluster.Member) error {
		return install.RestoreRecorded(a.Aside, a.Aside+".undone")
	})
}

func (env Env) doneMarker(a action.Action) string {
	return filepath.Join(env.CaseDir, string(a.Kind())+".done")
}

func (env Env) marked(a action.Action) (action.State, any, error) {
	found, err := exists(env.doneMarker(a))
	return stateOf(found), nil, err
}

// onceWhileStopped calls change unless the action is marked as done, and then marks it. It refuses while
// the member is running.
func (env Env) onceWhileStopped(ctx context.Context, a action.Action, member string, change func(cluster.Member) error) error {
	m, err := env.localMember(member)
	if err != nil {
		return err
	}
	if state, _, err := env.marked(a); state == action.Yes || err != nil {
		return err
	}
	if err := cmp.Or(env.checkNotInUse(ctx, m.DataDir), durable.MakeDir(env.CaseDir)); err != nil {
		return err
	}
	if err := change(m); err != nil {
		return err
	}
	return durable.WriteFile(env.doneMarker(a), nil, 0o600)
}
