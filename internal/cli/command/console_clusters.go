package command

import (
	"context"
	"io/fs"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/fleet"
)

// consoleClusters finds the clusters that a console shows.
type consoleClusters struct {
	consoleOptions
	background func(configPath string) *session.Session
	// home is the only cluster, unless there is a fleet directory.
	home page.Cluster
}

// openClusters checks the configuration. It is the last moment at which the console may prompt.
func openClusters(sess *session.Session, o consoleOptions) (*consoleClusters, error) {
	if o.fleetDir != "" { // the fleet page needs no SSH, so no key is unlocked for it
		_, err := fleet.List(o.fleetDir)
		return &consoleClusters{consoleOptions: o, background: sess.Background()}, err
	}
	cfg, err := sess.LoadConfig()
	if err != nil {
		return nil, err
	}
	for _, key := range sess.UnlockSSHKeys(cfg.Hosts) {
		if o.AllowActions {
			sess.UI.Noticef("warning: plans run in separate processes, which can use this key only after `ssh-add %s`", cmdline.QuoteShell(key))
		}
	}
	c := &consoleClusters{consoleOptions: o, background: sess.Background()}
	c.home = c.describe(cfg.Cluster, cfg, flags.AbsolutePath(sess.ConfigFile()))
	return c, nil
}

func (c *consoleClusters) find(id string) (page.Cluster, error) {
	if id == c.home.ID {
		return c.home, nil
	}
	if c.fleetDir != "" {
		entries, err := fleet.List(c.fleetDir) // files come and go while the console runs
		if err != nil {
			return page.Cluster{}, err
		}
		for _, e := range entries {
			if e.ID == id {
				cfg, err := c.background(e.Path).LoadConfig()
				if err != nil {
					err = i18n.WithHint(workflow.Usage(err), "correct %s, then reload this page", e.Path)
				}
				return c.describe(id, cfg, e.Path), err
			}
		}
	}
	return page.Cluster{}, i18n.Errorf("configuration of cluster %q: %w", id, fs.ErrNotExist)
}

func (c *consoleClusters) describe(id string, cfg cluster.Config, path string) page.Cluster {
	selectors := []string{"--config", path}
	if c.RepeatCases {
		selectors = append(selectors, "--cases", flags.AbsolutePath(c.background(path).Cases))
	}
	described := page.Cluster{ID: id, Name: id, ConfigPath: path, Flags: selectors}
	if cfg.Cluster != "" && cfg.Cluster != id { // a fleet's row has both, because many clusters have the same name
		described.Name += " (" + cfg.Cluster + ")"
	}
	if cfg.Vault != nil { // otherwise the commands refuse --identity
		described.Identity = c.identity
	}
	described.Workflow = func() *workflow.Workflow {
		sess := c.session(path)
		w := sess.Workflow()
		w.Config = func() (cluster.Config, error) {
			cfg, err := sess.LoadConfig()
			if cfg.Vault != nil && c.identity != "" {
				cfg.Vault.Identity, cfg.Vault.PassphraseFile = c.identity, ""
			}
			return cfg, err
		}
		return w
	}
	return described
}

// session returns a session that reaches the hosts in the same way as "salvor diagnose".
func (c *consoleClusters) session(path string) *session.Session {
	sess := c.background(path)
	if cfg, err := sess.LoadConfig(); err == nil { // the page reports an error when it loads the file
		sess.PreferAgents(cfg)
	}
	return sess
}

// context lets vault targets reach their hosts. A fleet uses SSH, because a peer key belongs to one cluster.
func (c *consoleClusters) context(ctx context.Context) context.Context {
	if c.fleetDir != "" {
		return c.background("").Context(ctx)
	}
	return c.session(c.home.ConfigPath).Context(ctx)
}
