package action

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/install"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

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

// ServerPrepared is the result of PrepareServer.
type ServerPrepared struct {
	// Files are the files that were written or set aside.
	Files []string `json:"files"`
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

// done looks for a marker, because a server that has started recreates the files that were set aside.
func (a PrepareServer) done(_ context.Context, env Env) (State, any, error) { return env.marked(a) }

func (a PrepareServer) do(ctx context.Context, env Env, _ Progress) (any, error) {
	var out ServerPrepared
	err := env.onceWhileStopped(ctx, a, a.Member, func(m cluster.Member) error {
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

func (a PrepareServer) changes(ctx context.Context, env Env, m cluster.Member) ([]distro.FileChange, error) {
	server, err := env.embeddedServer()
	if err != nil {
		return nil, err
	}
	goal := distro.ServerGoal{Rebuilt: a.Image != "", Joins: a.Joins, JoinURL: a.JoinURL}
	if goal.Token, err = a.Token.read(env); err != nil {
		return nil, err
	}
	if !a.Joins {
		goal.Bootstrap, err = CheckToken{Token: a.Token, DB: cmp.Or(a.Image, m.DB())}.open(ctx, env, goal.Token)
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

func (a RestoreServerFiles) done(_ context.Context, env Env) (State, any, error) {
	return env.marked(a)
}

func (a RestoreServerFiles) do(ctx context.Context, env Env, _ Progress) (any, error) {
	return note{"restored"}, env.onceWhileStopped(ctx, a, a.Member, func(cluster.Member) error {
		return install.RestoreRecorded(a.Aside, a.Aside+".undone")
	})
}

func (env Env) doneMarker(a Action) string {
	return filepath.Join(env.CaseDir, string(a.Kind())+".done")
}

func (env Env) marked(a Action) (State, any, error) {
	found, err := exists(env.doneMarker(a))
	return stateOf(found), nil, err
}

// onceWhileStopped calls change unless the action is marked as done, and then marks it. It refuses while
// the member is running.
func (env Env) onceWhileStopped(ctx context.Context, a Action, member string, change func(cluster.Member) error) error {
	m, err := env.localMember(member)
	if err != nil {
		return err
	}
	if state, _, err := env.marked(a); state == Yes || err != nil {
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
