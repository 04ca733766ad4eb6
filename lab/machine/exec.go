package machine

import (
	"context"
	"fmt"
	"strconv"

	"github.com/salvor-project/salvor/lab/proc"
)

// Exec runs a command inside a machine and returns its stdout. It uses nsenter instead of SSH, so it
// works whenever the machine is on.
func Exec(ctx context.Context, m Machine, args ...string) (string, error) {
	return ExecInput(ctx, m, nil, args...)
}

// ExecInput is like Exec, but passes stdin to the command.
func ExecInput(ctx context.Context, m Machine, stdin []byte, args ...string) (string, error) {
	line, err := Enter(ctx, m)
	if err != nil {
		return "", err
	}
	out, err := proc.Cmd{Args: append(line, args...), Stdin: stdin}.Output(ctx)
	if err != nil {
		return string(out), fmt.Errorf("on %s: %w", m.Name, err)
	}
	return string(out), nil
}

// Enter returns the prefix of a command line that runs a command inside a machine.
func Enter(ctx context.Context, m Machine) ([]string, error) {
	pid, err := InitPID(ctx, m)
	if err != nil {
		return nil, err
	}
	if pid == 0 {
		return nil, fmt.Errorf("%s is off", m.Name)
	}
	return []string{"nsenter", "--all", "--root", "--wd", "--target", strconv.Itoa(pid),
		"env", "-i", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LANG=C.UTF-8"}, nil
}
