// Package proc runs the external commands that the lab depends on.
package proc

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// Cmd is a command to run. Args[0] is its name.
type Cmd struct {
	Args  []string
	Dir   string   // the working directory; "" is the caller's
	Env   []string // added to the caller's environment
	Stdin []byte
}

// Run runs a command and discards its output. An error includes the last lines of that output.
func Run(ctx context.Context, args ...string) error {
	_, err := Cmd{Args: args}.Output(ctx)
	return err
}

// Output runs the command and returns its stdout. An error includes the last lines of stderr, or of
// stdout if stderr is empty.
func (c Cmd) Output(ctx context.Context) ([]byte, error) {
	cmd := exec.CommandContext(ctx, c.Args[0], c.Args[1:]...)
	cmd.Dir = c.Dir
	cmd.Env = append(os.Environ(), c.Env...)
	var out, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &said
	if c.Stdin != nil {
		cmd.Stdin = bytes.NewReader(c.Stdin)
	}
	if err := cmd.Run(); err != nil {
		words := tail(said.String(), 6)
		if words == "" {
			words = tail(out.String(), 6)
		}
		return out.Bytes(), fmt.Errorf("%s: %w: %s", name(c.Args), err, words)
	}
	return out.Bytes(), nil
}

// name returns a command line, truncated for use in an error.
func name(args []string) string {
	s := strings.Join(args, " ")
	if len(s) > 200 {
		s = s[:200] + "…"
	}
	return s
}

func tail(s string, lines int) string {
	all := strings.Split(strings.TrimSpace(s), "\n")
	return strings.Join(all[max(0, len(all)-lines):], " / ")
}
