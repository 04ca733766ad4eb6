package execute

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

func (env Env) embeddedServer() (distro.Server, error) {
	m, _ := env.Config.EmbeddedMember(env.Host)
	e, ok := distro.EmbedderOf(m)
	if !ok {
		return nil, i18n.Errorf("salvor.yaml has no embedded member on host %s", env.Host)
	}
	return e.ReadServer("", m)
}

func readToken(t action.TokenRef, env Env) (string, error) {
	if t.File != "" {
		token, err := os.ReadFile(t.File)
		if err == nil && bootstrap.TokenID(string(token)) != t.ID {
			err = i18n.Errorf("%s does not contain the server token %s", t.File, t.ID)
		}
		return string(token), err
	}
	server, err := env.embeddedServer()
	if err != nil {
		return "", err
	}
	for _, token := range server.Tokens() {
		if bootstrap.TokenID(token) == t.ID {
			return token, nil
		}
	}
	return "", i18n.Errorf("%s does not contain the server token %s", server.TokenFile(), t.ID)
}

type exportToken struct{ action.ExportToken }

func (a exportToken) done(_ context.Context, env Env) (action.State, any, error) {
	_, err := readToken(action.TokenRef{ID: a.ID, File: a.Out}, env)
	return stateOf(err == nil), nil, nil
}

func (a exportToken) do(_ context.Context, env Env, _ Progress) (any, error) {
	token, err := readToken(action.TokenRef{ID: a.ID}, env)
	if err != nil {
		return nil, err
	}
	if err := durable.MakeDir(filepath.Dir(a.Out)); err != nil {
		return nil, err
	}
	return note{"exported"}, durable.WriteFile(a.Out, []byte(token), 0o600)
}

type checkToken struct{ action.CheckToken }

func (checkToken) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a checkToken) do(ctx context.Context, env Env, _ Progress) (any, error) {
	token, err := readToken(a.Token, env)
	if err != nil {
		return nil, err
	}
	data, err := a.open(ctx, env, token)
	if err != nil {
		return nil, err
	}
	return note{fmt.Sprintf("decrypted %d files", len(data.Files))}, nil
}

// open reads and decrypts the bootstrap data.
func (a checkToken) open(ctx context.Context, env Env, token string) (data bootstrap.Data, err error) {
	var entries bootstrap.Entries
	if a.DB != "" {
		entries, err = datadir.ReadBootstrap(ctx, a.DB)
	} else { // a server without a quorum keeps restarting
		err = wait.Retry(ctx, memberReadTimeout, retryInterval, func() error {
			entries, err = env.readBootstrap(ctx, a.Member)
			return err
		})
	}
	if err != nil {
		return data, err
	}
	data, err = entries.Open(token)
	if errors.Is(err, bootstrap.ErrWrongToken) {
		err = i18n.Errorf("%w (%s, not %s); write that token to the file server/token in the data directory on %s, and run `salvor recover` again",
			err, strings.Join(entries.TokenIDs(), ", "), a.Token.ID, env.Host)
	}
	return data, err
}

const memberReadTimeout = 10 * time.Second

// readBootstrap reads a member's bootstrap data. A member that has started without a quorum locks its db
// and accepts connections, but does not answer. The first query is therefore brief.
func (env Env) readBootstrap(ctx context.Context, name string) (bootstrap.Entries, error) {
	m, err := env.localMember(name)
	if err != nil {
		return nil, err
	}
	if entries, err := datadir.ReadBootstrap(ctx, m.DB()); err == nil {
		return entries, nil
	}
	if entries, err := env.queryBootstrap(ctx, name, 200*time.Millisecond); err == nil {
		return entries, nil
	}
	entries, fileErr := readLockedBootstrap(ctx, m)
	if fileErr == nil {
		return entries, nil
	}
	if entries, err = env.queryBootstrap(ctx, name, 2*time.Second); err != nil {
		return nil, errors.Join(fileErr, err)
	}
	return entries, nil
}

func readLockedBootstrap(ctx context.Context, m cluster.Member) (bootstrap.Entries, error) {
	_, objects, err := datadir.InspectUnlocked(ctx, m.DataDir, m.WALDir)
	defer objects.Close()
	if err != nil {
		return nil, err
	}
	return objects.Bootstrap(ctx)
}

func (env Env) queryBootstrap(ctx context.Context, name string, timeout time.Duration) (bootstrap.Entries, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := env.dial(ctx, name)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	entries := bootstrap.Entries{}
	return entries, c.Each(ctx, bootstrap.Prefix, func(key, value []byte) error {
		entries.Add(string(key), value)
		return nil
	})
}
