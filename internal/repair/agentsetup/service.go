package agentsetup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Service is the state of the agent on a host.
type Service struct {
	Installed bool `json:"installed"`
	Running   bool `json:"running"`
	// Version is that of the running agent.
	Version string `json:"version,omitempty"`
}

// ReadService returns the state of the agent on this host. It needs no privileges.
func ReadService(ctx context.Context) (Service, error) {
	if _, err := os.Stat(UnitFile); errors.Is(err, fs.ErrNotExist) {
		return Service{}, nil
	}
	u, err := node.ShowUnit(ctx, Unit)
	if err != nil || u.Active != "active" { // "activating" is also the pause after a crash
		return Service{Installed: true}, err
	}
	program := fmt.Sprintf("/proc/%d/exe", u.MainPID) // the installed file may have been replaced since
	if _, err := os.Stat(program); err != nil {
		program = Binary
	}
	out, err := exec.CommandContext(ctx, program, "version", "-o", "json").Output()
	if err != nil {
		return Service{}, i18n.Errorf("ask the agent for its version: %w", err)
	}
	s := Service{Installed: true, Running: true}
	err = json.Unmarshal(out, &s)
	return s, err
}
