package operate

import (
	"context"
	"errors"
	"os/exec"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// hookLimit is how long a command of the operator's may take.
const hookLimit = 10 * time.Minute

// RunHook runs one, and gives the end of what it said.
func RunHook(ctx context.Context, command []string) (string, error) {
	if len(command) == 0 {
		return "", i18n.Errorf("run hook: there is no command")
	}
	ctx, cancel := context.WithTimeout(ctx, hookLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	said := strings.TrimSpace(string(out[max(0, len(out)-1000):]))
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return "", i18n.Errorf("run %s: %w: %s", command[0], err, said)
	}
	return said, nil
}
