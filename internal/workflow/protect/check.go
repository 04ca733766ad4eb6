package protect

import (
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/backups"
	"github.com/salvor-project/salvor/internal/workflow/notify"
)

const (
	// startTimeout is how long an agent that was just started may take to respond.
	startTimeout = 30 * time.Second
	// logTimeout allows for the backup that a new timeline needs as its base.
	logTimeout   = 10 * time.Minute
	pollInterval = 500 * time.Millisecond
)

// Check runs one check on an agent's host. cfg is that agent's configuration.
func Check(ctx context.Context, w *workflow.Workflow, cfg cluster.Config, check agentsetup.Check) error {
	if cfg.Vault == nil || cfg.Backup == nil {
		return backup.ErrNoVault
	}
	switch check {
	case agentsetup.CheckTargets:
		return withProxyHint(prepareTargets(ctx, cfg), cfg)
	case agentsetup.CheckPeers:
		return reachPeers(ctx, w, cfg)
	case agentsetup.CheckLog:
		return awaitLog(ctx, w, cfg)
	case agentsetup.CheckBackup, agentsetup.CheckFirstBackup:
		return ensureBackup(ctx, w, cfg, check == agentsetup.CheckFirstBackup)
	case agentsetup.CheckReady:
		return awaitReady(ctx, cfg)
	case agentsetup.CheckAlert:
		return withProxyHint(notify.New(w, cfg).Test(ctx), cfg)
	case agentsetup.CheckHealth:
		return awaitHealthy(ctx, cfg)
	}
	return workflow.Usage(i18n.Errorf("unknown check %q", check))
}

// withProxyHint explains a failure to connect from a node, which does not get the operator's proxy settings.
func withProxyHint(err error, cfg cluster.Config) error {
	_, failedToConnect := errors.AsType[*net.OpError](err)
	unreachable := failedToConnect || cluster.ReasonOf(err) == cluster.ReasonSilent
	if !unreachable || cfg.Managed != nil {
		return err
	}
	return i18n.WithHint(err, "if the nodes need a proxy, set HTTPS_PROXY and NO_PROXY in %s on each, or in the Helm chart's env", agentsetup.EnvFile)
}

// prepareTargets initializes the targets that this host reaches by itself. The other agents may not run yet.
func prepareTargets(ctx context.Context, cfg cluster.Config) error {
	cfg = clone(cfg)
	cfg.Vault.Targets = slices.DeleteFunc(cfg.Vault.Targets, func(t cluster.VaultTarget) bool { return !isOn(t, cfg.LocalHost().Name) || t.Removable != "" })
	for _, dir := range writableDirs(cfg) { // the unit can write only to those that exist when it starts
		if err := durable.MakeDir(dir); err != nil {
			return err
		}
	}
	if len(cfg.Vault.Targets) == 0 {
		return nil
	}
	v, err := backup.OpenVault(cfg, backup.Options{Encrypt: true})
	if err != nil {
		return err
	}
	defer v.Close()
	return joinByTarget(v.Prepare(ctx))
}

func joinByTarget(results map[string]error) (all error) {
	for _, name := range slices.Sorted(maps.Keys(results)) {
		all = errors.Join(all, results[name])
	}
	return all
}

func reachPeers(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) error {
	fleet, err := w.Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	return errors.Join(wait.Parallel(fleet.Hosts(), func(h *rpc.Host) error {
		if h.Agent == "" {
			return nil
		}
		return wait.Retry(ctx, startTimeout, pollInterval, func() error { return h.Reach(ctx) })
	})...)
}

// awaitLog waits until the log on every target is current and has a backup to start from.
func awaitLog(ctx context.Context, w *workflow.Workflow, cfg cluster.Config) error {
	v, err := backup.OpenVault(cfg, backup.Options{})
	if err != nil {
		return err
	}
	defer v.Close()
	begin := time.Now()
	for range wait.UpTo(ctx, logTimeout, pollInterval) {
		var all []raftlog.Status
		if all, err = backups.LogStatus(ctx, w, v, cfg); err == nil {
			i := slices.IndexFunc(all, func(s raftlog.Status) bool { return s.State != raftlog.UpToDate })
			if i < 0 {
				return nil
			}
			err = i18n.Join(backup.LogText(all[i]), " ").Err()
			if all[i].State == raftlog.Stopped && time.Since(begin) > 3*startTimeout { // it does not just lack a backup
				return err
			}
		}
		if err := awaitHealthy(ctx, cfg); err != nil { // a failing agent says why, and is not worth waiting for
			return err
		}
	}
	return errors.Join(err, ctx.Err())
}

// queryAgent requests a path from the agent on this host. Unless the status is 200, the error is the
// agent's response, with the cause from its state file. The status is 0 if there is none.
func queryAgent(cfg cluster.Config, path string) (status int, err error) {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}} // without a proxy
	res, err := client.Get("http://" + cfg.Backup.Listen + path)
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, 4<<10))
	if res.StatusCode == http.StatusOK {
		return res.StatusCode, err
	}
	text := strings.TrimSpace(string(body))
	if cause := backups.AgentLastError(cfg); cause != "" && res.StatusCode != http.StatusConflict && !strings.Contains(text, cause) {
		text = cause + " (" + text + ")"
	}
	return res.StatusCode, i18n.Verbatim(text).Err()
}

func awaitHealthy(ctx context.Context, cfg cluster.Config) error {
	err := wait.Retry(ctx, startTimeout, pollInterval, func() error {
		_, err := queryAgent(cfg, "/healthz")
		return err
	})
	if err != nil {
		return i18n.Errorf("the agent is not healthy (see the log of salvor-agent): %w", err)
	}
	return nil
}
