package status

import (
	"context"
	"net/http"
	"os"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/repair/agentdeploy"
	"github.com/salvor-project/salvor/internal/workflow/protect"
)

// Agent describes the agents, or the one agent of a managed cluster.
type Agent struct{ Check }

// checkAgent checks the agent that `salvor protect` has set up for a managed cluster, and returns nil
// if there is none.
func checkAgent(ctx context.Context, cfg cluster.Config, configPath string, lastBackup func() time.Time) *Agent {
	if cfg.Managed == nil || cfg.Managed.Agent == "" || cfg.Backup == nil {
		return nil
	}
	c := within(ctx, func() (Check, error) {
		if cfg.Managed.Agent == cluster.AgentDeployment {
			return checkDeployment(ctx, cfg.Managed.Node())
		}
		return checkLocalAgent(cfg, protect.AgentConfigOf(cfg, configPath), lastBackup), nil
	})
	if check, known := c.Get(); known {
		return &Agent{check}
	}
	return &Agent{unknownAgent(c.Explain())}
}

func checkDeployment(ctx context.Context, api cluster.Node) (Check, error) {
	switch exists, ready, err := agentdeploy.DeploymentReady(ctx, api); {
	case err != nil:
		return Check{}, err
	case !exists:
		return problem(i18n.Textf("its Deployment does not exist"), nextProtect), nil
	case !ready:
		return problem(i18n.Textf("its pod is not ready"), "kubectl -n salvor describe pods"), nil
	}
	return Passed(verdict.Read("API: the agent's Deployment", nil), i18n.Textf("its pod is ready")), nil
}

func checkLocalAgent(cfg cluster.Config, agentConfig string, lastBackup func() time.Time) Check {
	code, err := protect.AgentReadiness(cfg, agentConfig)
	installed := installedAt(agentConfig, cfg.Cluster)
	stopped := i18n.Textf("not responding: scheduled backups and alerts need it")
	switch {
	case code == http.StatusOK:
		return Passed(verdict.Read("agent: readiness", err), i18n.Textf("running on this machine"))
	case code == http.StatusServiceUnavailable:
		return remark(i18n.Textf("the first backup is not complete yet"), "salvor status")
	case code == http.StatusInternalServerError:
		return problem(i18n.ErrorText(err), nextProtect)
	// A manual agent may run elsewhere from a copy of its files, if backups continued after the setup.
	case installed.IsZero(), cfg.Managed.Agent == cluster.AgentManual && lastBackup().Sub(installed) > backup.Grace:
		return unknownAgent(i18n.Textf("not found on this machine"))
	case code != 0: // another process has its address
		return problem(i18n.ErrorText(err), nextProtect)
	case cfg.Managed.Agent == cluster.AgentManual:
		return problem(stopped, "salvor setup agent --config "+cmdline.QuoteShell(agentConfig))
	}
	return problem(stopped, "systemctl restart salvor-agent")
}

// installedAt returns when an agent's salvor.yaml was written. It returns the zero time if the file
// cannot be read or belongs to another cluster.
func installedAt(agentConfig, clusterName string) time.Time {
	info, err := os.Stat(agentConfig)
	if err != nil {
		return time.Time{}
	}
	if cfg, err := config.Load(agentConfig); err != nil || cfg.Cluster != clusterName {
		return time.Time{}
	}
	return info.ModTime()
}

// unknownAgent is only a remark, because the backup check fails once a stopped agent misses a backup.
func unknownAgent(why i18n.Text) Check {
	return remark(i18n.Textf("unknown: %s", why), nextVault)
}
