package action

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
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

// KindStartAgent is the Kind of StartAgent.
const KindStartAgent Kind = "start-agent"

// StartAgent enables the agent's unit, and restarts it with the files that are installed.
type StartAgent struct {
	// WasRunning is true if an agent ran before the plan. A rollback then restarts it instead of stopping it.
	WasRunning bool `json:"wasRunning,omitempty"`
}

// Kind implements Action.
func (StartAgent) Kind() Kind { return KindStartAgent }

// Risk implements Action.
func (StartAgent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (StartAgent) Traits() Traits { return Traits{Persists: true, NonAtomic: true} }

// Text implements Action.
func (StartAgent) Text() i18n.Text {
	return i18n.New("action.start-agent", "Enable and restart salvor-agent.service")
}

func (a StartAgent) undo() []Action {
	if a.WasRunning {
		return []Action{a}
	}
	return []Action{StopAgent{}}
}

func (StartAgent) done(ctx context.Context, env Env) (State, any, error) {
	if s, err := env.agentStatus(ctx); err != nil || !s.Started {
		return No, nil, err
	}
	return Yes, nil, nil
}

func (StartAgent) do(ctx context.Context, env Env, _ Progress) (any, error) {
	if err := operate.StartService(ctx, agentsetup.Unit); err != nil {
		return nil, err
	}
	return nil, env.stampAgent(agentsetup.Started)
}

// KindStopAgent is the Kind of StopAgent.
const KindStopAgent Kind = "stop-agent"

// StopAgent stops and disables the agent's unit.
type StopAgent struct{}

// Kind implements Action.
func (StopAgent) Kind() Kind { return KindStopAgent }

// Risk implements Action.
func (StopAgent) Risk() Risk { return RiskLow }

// Traits implements Action.
func (StopAgent) Traits() Traits { return Traits{} }

// Text implements Action.
func (StopAgent) Text() i18n.Text {
	return i18n.New("action.stop-agent", "Stop and disable salvor-agent.service")
}

func (StopAgent) done(ctx context.Context, env Env) (State, any, error) {
	if s, err := env.agentStatus(ctx); err != nil || s.Running || s.Enabled {
		return No, nil, err
	}
	return Yes, nil, nil
}

func (StopAgent) do(ctx context.Context, _ Env, _ Progress) (any, error) {
	return nil, operate.StopService(ctx, agentsetup.Unit)
}

// KindCheckAgent is the Kind of CheckAgent.
const KindCheckAgent Kind = "check-agent"

// CheckAgent runs one check with the agent's configuration and credentials.
type CheckAgent struct {
	// Check selects the check.
	Check agentsetup.Check `json:"check"`
	// Staged lists files that are not installed yet. The check uses their copies in the directory From.
	Staged []hostfiles.Entry `json:"staged,omitempty"`
	From   string            `json:"from,omitempty"`
	// Config is the configuration file of a managed cluster. The check then runs with that file and
	// with the operator's environment, which a credential plugin needs.
	Config string `json:"config,omitempty"`
	// Verifies is the digest of a managed cluster's agent settings. It is recorded if the check passes.
	Verifies string `json:"verifies,omitempty"`
}

// Kind implements Action.
func (CheckAgent) Kind() Kind { return KindCheckAgent }

// Risk implements Action.
func (CheckAgent) Risk() Risk { return RiskNone }

// Traits implements Action.
func (CheckAgent) Traits() Traits { return Traits{} }

// Text implements Action.
func (a CheckAgent) Text() i18n.Text {
	switch a.Check {
	case agentsetup.CheckTargets:
		return i18n.New("action.check-agent-targets", "Initialize and test the targets")
	case agentsetup.CheckPeers:
		return i18n.New("action.check-agent-peers", "Check that the agents reach each other")
	case agentsetup.CheckLog:
		return i18n.New("action.check-agent-log", "Wait until the shipped log is current")
	case agentsetup.CheckBackup, agentsetup.CheckFirstBackup:
		return i18n.New("action.check-agent-backup", "Take a backup and test it")
	case agentsetup.CheckAlert:
		return i18n.New("action.check-agent-alert", "Send a test alert")
	case agentsetup.CheckReady:
		return i18n.New("action.check-agent-ready", "Wait for the agent's first backup")
	}
	return i18n.New("action.check-agent", "Check the agent's health")
}

func (CheckAgent) done(context.Context, Env) (State, any, error) { return No, nil, nil }

func (a CheckAgent) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
func (a CheckAgent) configFile() (string, error) {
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
