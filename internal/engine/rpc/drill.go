package rpc

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
)

const methodDrill = "drill"

// Drill runs a drill on the host with its agent's settings and key, and returns the output of
// `salvor backup drill --as-agent`. An empty backup selects the newest.
func (h *Host) Drill(ctx context.Context, cfg cluster.Config, backup string) (json.RawMessage, error) {
	return callWith[json.RawMessage](ctx, h, cfg, methodDrill, backup)
}

// serveDrill runs a command, because drills are in a higher layer and need the agent's environment.
func serveDrill(ctx context.Context, p subjectRequest[string], _ func(transport.Progress)) (any, error) {
	cmd := exec.CommandContext(ctx, "/proc/self/exe", "drill", "--as-agent", "--config", agentsetup.ConfigFile, "--", p.Subject)
	var stderr bytes.Buffer
	cmd.Env, cmd.Stderr, cmd.WaitDelay = agentsetup.Environment(), &stderr, 30*time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // lets it remove the decrypted data
	out, err := cmd.Output()
	if err != nil {
		return nil, i18n.Errorf("run %s: %w: %s", "salvor backup drill", err, string(bytes.TrimSpace(stderr.Bytes())))
	}
	return json.RawMessage(out), nil
}
