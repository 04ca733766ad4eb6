// Command salvor diagnoses and repairs broken Kubernetes control planes.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/cli"
)

// version is set at link time; see the Makefile.
var version = "dev"

// cleanupTime is how long after the first Ctrl-C another one ends the process at once. That is the way out
// of a system call that hangs.
const cleanupTime = 3 * time.Second

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	ctx, stopInterrupts := signal.NotifyContext(ctx, os.Interrupt)
	context.AfterFunc(ctx, func() { time.AfterFunc(cleanupTime, stopInterrupts) })
	code := cli.Run(ctx, version, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}
