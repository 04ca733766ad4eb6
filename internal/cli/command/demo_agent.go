package command

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// demoAgent is a backup agent that runs in the demo's process.
type demoAgent struct {
	cfg      cluster.Config
	workflow *workflow.Workflow
	cancel   context.CancelFunc
	ended    chan struct{}
	err      error // set before ended is closed
}

// startDemoAgent writes the session's salvor.yaml, takes a proven backup, and starts shipping the log.
func startDemoAgent(ctx context.Context, sess *session.Session, c *demo.Cluster) (*demoAgent, error) {
	cfg, err := createDemoVault(ctx, c)
	if err != nil {
		return nil, err
	}
	if _, err := config.Save(sess.ConfigPath, cfg, config.SaveOptions{}); err != nil {
		return nil, err
	}
	a := &demoAgent{workflow: sess.Background()(sess.ConfigPath).Workflow(), ended: make(chan struct{})}
	if a.cfg, err = a.workflow.Config(); err != nil {
		return nil, err
	}
	if err := agent.Run(ctx, a.workflow, a.cfg, agent.Options{Once: true}); err != nil {
		return nil, err
	}
	ctx, a.cancel = context.WithCancel(ctx)
	go func() {
		defer close(a.ended)
		a.err = agent.Run(ctx, a.workflow, a.cfg, agent.Options{})
	}()
	return a, nil
}

// createDemoVault creates the keys and the directory of a vault, and returns the configuration with it.
func createDemoVault(ctx context.Context, c *demo.Cluster) (cluster.Config, error) {
	path := func(name string) string { return filepath.Join(c.Dir(), name) }
	recipient, identityErr := backup.NewIdentity(path("recovery.key"), time.Now())
	trusted, _, signingErr := backup.SigningKey(path("signing.key"))
	cfg := c.Config()
	cfg.Backup = &cluster.Backup{Schedule: "0 * * * *", StateDir: path("agent"), Absent: []string{"/etc/kubernetes"}}
	cfg.Vault = &cluster.Vault{
		Targets:    []cluster.VaultTarget{{Name: "disk", Dir: path("vault")}},
		Recipients: []string{recipient}, Identity: path("recovery.key"),
		Trusted: []string{trusted}, SigningKey: path("signing.key"),
		Log: cluster.VaultLog{Every: cluster.Span(time.Second)},
	}
	if err := cmp.Or(identityErr, signingErr, os.Mkdir(path("vault"), 0o700)); err != nil {
		return cfg, err
	}
	v, err := backup.OpenVault(cfg, backup.Options{Write: true})
	if err != nil {
		return cfg, err
	}
	defer v.Close()
	return cfg, v.Prepare(ctx)["disk"]
}

func (a *demoAgent) stop() {
	a.cancel()
	<-a.ended
}

// awaitLog waits until the shipped log is up to date.
func (a *demoAgent) awaitLog(ctx context.Context) error {
	v, err := backup.OpenVault(a.cfg, backup.Options{})
	if err != nil {
		return err
	}
	defer v.Close()
	for range wait.UpTo(ctx, 3*time.Minute, 500*time.Millisecond) {
		select {
		case <-a.ended:
			return cmp.Or(a.err, ctx.Err())
		default:
		}
		if targets, err := backups.LogStatus(ctx, a.workflow, v, a.cfg); err != nil || len(targets) > 0 && targets[0].State == raftlog.UpToDate {
			return err
		}
	}
	return cmp.Or(ctx.Err(), i18n.Errorf("the demo's agent did not ship the log in time"))
}
