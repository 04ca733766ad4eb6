// Command salvor diagnoses and repairs broken Kubernetes control planes.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/salvor-project/salvor/internal/cli"
)

// version is set at link time; see the Makefile.
var version = "dev"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := cli.Run(ctx, version, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}
