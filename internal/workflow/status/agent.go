package status

import (
	"context"
	"net/http"
	"os"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/workflow/protect"
)

// checkAgent checks the agent that `salvor protect` has set up for a managed cluster, and returns nil
// if there is none. On other clusters, the shipped log shows whether the agents run.
func checkAgent(ctx context.Context, cfg cluster.Config, configPath string) *Check {
	if cfg.Managed == nil || cfg.Managed.Agent == "" || cfg.Backup == nil {
		return nil
	}
	c := within(ctx, func() (Check, error) {
		if cfg.Managed.Agent == cluster.AgentDeployment {
			return checkDeployment(ctx, cfg.Managed.Node())
		}
		return checkLocalAgent(cfg, protect.AgentConfigOf(cfg, configPath)), nil
	})
	if !c.OK {
		c.Value = unknown(c.Explain(), nextDiagnose)
	}
	return &c.Value
}

func checkDeployment(ctx context.Context, api cluster.Node) (Check, error) {
	switch exists, ready, err := agentsetup.DeploymentReady(ctx, api); {
	case err != nil:
		return Check{}, err
	case !exists:
		return Check{Problem, i18n.Textf("its Deployment does not exist"), nextProtect}, nil
	case !ready:
		return Check{Problem, i18n.Textf("its pod is not ready"), "kubectl -n salvor describe pods"}, nil
	}
	return Check{OK, i18n.Textf("its pod is ready"), ""}, nil
}

func checkLocalAgent(cfg cluster.Config, agentConfig string) Check {
	switch code, err := protect.AgentReadiness(cfg); {
	case code == http.StatusOK:
		return Check{OK, i18n.Textf("running on this machine"), ""}
	case code == http.StatusServiceUnavailable:
		return Check{Remark, i18n.Textf("the first backup is not complete yet"), "salvor status"}
	case code != 0:
		return Check{Problem, i18n.ErrorText(err), nextProtect}
	}
	if _, err := os.Stat(agentConfig); err != nil {
		return unknown(i18n.Textf("not found on this machine"), nextVault)
	}
	start := "systemctl restart salvor-agent"
	if cfg.Managed.Agent == cluster.AgentManual {
		start = "salvor agent --config " + cmdline.QuoteShell(agentConfig)
	}
	return Check{Problem, i18n.Textf("not responding: scheduled backups and alerts need it"), start}
}
