package operate

import (
	"context"
	"errors"
	"os/exec"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

const hookTimeout = 10 * time.Minute

// RunHook runs a command and returns the end of its output.
func RunHook(ctx context.Context, command []string) (string, error) {
	if len(command) == 0 {
		return "", i18n.Errorf("run hook: the command is empty")
	}
	ctx, cancel := context.WithTimeout(ctx, hookTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	output := strings.TrimSpace(string(out[max(0, len(out)-1000):]))
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return "", i18n.Errorf("run %s: %w: %s", command[0], err, output)
	}
	return output, nil
}
