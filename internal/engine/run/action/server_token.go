package action

import (
	"cmp"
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
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

// TokenRef locates a server token on the step's host without revealing it.
type TokenRef struct {
	// ID is the token's short hash.
	ID string `json:"id"`
	// File is a copy from another host. If it is absent, the host's own server has the token.
	File string `json:"file,omitempty"`
}

func (env Env) embeddedServer() (distro.Server, error) {
	m, _ := env.Config.EmbeddedMember(env.Host)
	e, ok := distro.EmbedderOf(m)
	if !ok {
		return nil, i18n.Errorf("salvor.yaml has no embedded member on host %s", env.Host)
	}
	return e.ReadServer("", m)
}

func (t TokenRef) read(env Env) (string, error) {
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

// KindExportToken is the Kind of ExportToken.
const KindExportToken Kind = "export-token"

// ExportToken writes a server token to a file of its own, from which it is copied to other hosts.
type ExportToken struct {
	// ID is the token's short hash.
	ID string `json:"id"`
	// Out is the file that is written. Only its owner can read it.
	Out string `json:"out"`
}

// Kind implements Action.
func (ExportToken) Kind() Kind { return KindExportToken }

// Risk implements Action.
func (ExportToken) Risk() Risk { return RiskNone }

// Traits implements Action.
func (ExportToken) Traits() Traits { return Traits{} }

// Text implements Action.
func (a ExportToken) Text() i18n.Text {
	return i18n.New("action.export-token",
		"Write the server token %s to %s, for the hosts that lack it", a.ID, a.Out)
}

func (a ExportToken) done(_ context.Context, env Env) (State, any, error) {
	_, err := TokenRef{ID: a.ID, File: a.Out}.read(env)
	return stateOf(err == nil), nil, nil
}

func (a ExportToken) do(_ context.Context, env Env, _ Progress) (any, error) {
	token, err := TokenRef{ID: a.ID}.read(env)
	if err != nil {
		return nil, err
	}
	if err := durable.MakeDir(filepath.Dir(a.Out)); err != nil {
		return nil, err
	}
	return note{"exported"}, durable.WriteFile(a.Out, []byte(token), 0o600)
}

// KindCheckToken is the Kind of CheckToken.
const KindCheckToken Kind = "check-token"

// CheckToken proves that a server token decrypts the bootstrap data in a source. No server can start on
// that data without it.
type CheckToken struct {
	Token TokenRef `json:"token"`
	// Member names a member on the step's host whose data is read, whether or not it is running.
	Member string `json:"member,omitempty"`
	// DB is the snapshot or db file to read instead.
	DB string `json:"db,omitempty"`
}

// Kind implements Action.
func (CheckToken) Kind() Kind { return KindCheckToken }

// Risk implements Action.
func (CheckToken) Risk() Risk { return RiskNone }

// Traits implements Action.
func (CheckToken) Traits() Traits { return Traits{} }

// Text implements Action.
func (a CheckToken) Text() i18n.Text {
	return i18n.New("action.check-token", "Check that the server token %s decrypts the data of %s", a.Token.ID, cmp.Or(a.DB, a.Member))
}

func (CheckToken) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a CheckToken) do(ctx context.Context, env Env, _ Progress) (any, error) {
	token, err := a.Token.read(env)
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
func (a CheckToken) open(ctx context.Context, env Env, token string) (data bootstrap.Data, err error) {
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
