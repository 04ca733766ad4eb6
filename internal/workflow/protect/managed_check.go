package protect

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/agentdeploy"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
)

// readyTimeout allows for a new node, the image pull and the first backup.
const readyTimeout = 10 * time.Minute

// awaitReady waits until the agent of a managed cluster has taken a backup since it started.
func awaitReady(ctx context.Context, cfg cluster.Config) error {
	if cfg.Managed != nil && cfg.Managed.Agent == cluster.AgentDeployment {
		if err := awaitDeployment(ctx, cfg.Managed.Node()); err != nil {
			return i18n.WithHint(err, "see `kubectl -n salvor describe pods` and `kubectl -n salvor logs deployment/salvor-agent`")
		}
		return nil
	}
	if err := awaitUnit(ctx, cfg); err != nil {
		return i18n.WithHint(err, "see `journalctl -u salvor-agent`; put variables that the credential plugin needs into %s, then run `systemctl restart salvor-agent`", agentsetup.EnvFile)
	}
	return nil
}

// AgentReadiness asks a managed cluster's agent on this machine whether its backups succeed. It returns
// the HTTP status, or 0 if there is no response. Unless the status is 200, the error has the reason.
// agentConfig is the path of the agent's own salvor.yaml.
func AgentReadiness(cfg cluster.Config, agentConfig string) (status int, err error) {
	if own, err := config.Load(agentConfig); err == nil && own.Cluster == cfg.Cluster && own.Backup != nil {
		cfg = own // it names the state file, which has the cause of a failure
	}
	return queryAgent(cfg, "/readyz?cluster="+url.QueryEscape(cfg.Cluster))
}

// AgentConfigOf returns the path of the agent's salvor.yaml, given the operator's and its path.
func AgentConfigOf(cfg cluster.Config, path string) string {
	return newSetup(cfg, absolute(path), nil).AgentConfigPath()
}

func awaitUnit(ctx context.Context, cfg cluster.Config) (err error) {
	responded := time.Now()
	for range wait.UpTo(ctx, readyTimeout, pollInterval) {
		var status int
		switch status, err = AgentReadiness(cfg, agentsetup.ConfigFile); {
		case status == http.StatusServiceUnavailable: // the backup is in progress
			responded = time.Now()
		case status != 0 || time.Since(responded) > startTimeout:
			return err
		}
	}
	return errors.Join(err, ctx.Err())
}

func awaitDeployment(ctx context.Context, n cluster.Node) (err error) {
	for range wait.UpTo(ctx, readyTimeout, 2*time.Second) {
		var ready bool
		var failure error
		err = agentdeploy.WithDeployed(ctx, n, func(ctx context.Context, c *client.Client, d agentdeploy.Deployed) error {
			ready, failure = d.Ready, d.StartFailure(ctx, c)
			return nil
		})
		if ready {
			return nil
		}
		if failure != nil {
			return failure
		}
	}
	return cmp.Or(ctx.Err(), err, i18n.Errorf("the agent's pod has not completed a backup within %s", readyTimeout))
}
