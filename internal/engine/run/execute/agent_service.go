package execute

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/platform"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
)

type startAgent struct{ action.StartAgent }

func (startAgent) done(ctx context.Context, env Env) (action.State, any, error) {
	if s, err := env.agentStatus(ctx); err != nil || !s.Started {
		return action.No, nil, err
	}
	return action.Yes, nil, nil
}

func (startAgent) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if err := operate.StartService(ctx, agentsetup.Unit); err != nil {
		return nil, err
	}
	return nil, env.stampAgent(agentsetup.Started)
}

type stopAgent struct{ action.StopAgent }

func (stopAgent) done(ctx context.Context, env Env) (action.State, any, error) {
	if s, err := env.agentStatus(ctx); err != nil || s.Running || s.Enabled {
		return action.No, nil, err
	}
	return action.Yes, nil, nil
}

func (stopAgent) do(ctx context.Context, _ Env, _ Progress) (any, error) {
	return nil, operate.StopService(ctx, agentsetup.Unit)
}

type checkAgent struct{ action.CheckAgent }

func (checkAgent) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

func (a checkAgent) do(ctx context.Context, env Env, _ Progress) (any, error) {
	config, err := a.configFile()
	if err != nil {
		return nil, err
	}
	// The checks need the vault, which is in a higher layer, so they run as a command.
	cmd := exec.CommandContext(ctx, platform.Executable(), "check-agent", string(a.Check), "--config", config, "-o", "json")
	var stderr strings.Builder
	cmd.Env, cmd.Stderr, cmd.WaitDelay = agentsetup.Environment(), &stderr, 5*time.Second
	if a.Config != "" {
		cmd.Env = os.Environ()
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // lets it clean up an upload
	out, err := cmd.Output()
	var result agentsetup.CheckResult
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case json.NewDecoder(bytes.NewReader(out)).Decode(&result) == nil && !result.Failure.IsZero():
		return nil, result.Failure.Err()
	case err != nil:
		return nil, i18n.Errorf("run %s: %w: %s", "salvor check-agent", err, strings.TrimSpace(stderr.String()))
	case a.Verifies != "":
		return nil, durable.WriteFile(agentsetup.Verified.Path(env.Config.LocalHost()), []byte(a.Verifies), 0o600)
	case a.Check == agentsetup.CheckHealth: // the last check
		return nil, env.stampAgent(agentsetup.Verified)
	}
	return nil, nil
}

// configFile returns the configuration to check. With staged files, it writes one that refers to them.
func (a checkAgent) configFile() (string, error) {
	if len(a.Staged) == 0 {
		return cmp.Or(a.Config, agentsetup.ConfigFile), nil
	}
	source := agentsetup.ConfigFile
	var replacements []string
	for _, f := range a.Staged {
		staged := filepath.Join(a.From, f.SHA256)
		if f.Path == agentsetup.ConfigFile {
			source = staged
		}
		replacements = append(replacements, f.Path+"\n", staged+"\n")
	}
	text, err := os.ReadFile(source)
	if err = cmp.Or(err, durable.MakeDir(a.From)); err != nil {
		return "", err
	}
	path := filepath.Join(a.From, "salvor.yaml")
	return path, durable.WriteFile(path, []byte(strings.NewReplacer(replacements...).Replace(string(text))), 0o600)
}

func (env Env) agentStatus(ctx context.Context) (agentsetup.Status, error) {
	h, _ := env.Config.Host(env.Host)
	return agentsetup.ReadStatus(ctx, h)
}

func (env Env) stampAgent(s agentsetup.Stamp) error {
	h, _ := env.Config.Host(env.Host)
	return durable.WriteFile(s.Path(h), agentsetup.Fingerprint(), 0o600)
}
