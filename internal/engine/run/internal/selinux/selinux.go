// Package selinux gives new files the right SELinux context. By default a file gets the context of its
// directory, and keeps it when it is renamed. The package does nothing on a host without SELinux, and
// never changes the policy.
package selinux

import (
	"context"
	"os"
	"os/exec"
	"time"
)

const restoreconTimeout = 10 * time.Second

// Rename is like os.Rename, but the file gets the context of the one that it replaces. If there is none,
// or the policy rejects it, it gets the policy's default for its new path, provided that restorecon is installed.
func Rename(from, to string) error {
	label := Label(to)
	kept := label != nil && SetLabel(from, label) == nil
	if err := os.Rename(from, to); err != nil {
		return err
	}
	if !kept && Label(to) != nil {
		ctx, cancel := context.WithTimeout(context.Background(), restoreconTimeout)
		defer cancel()
		_ = exec.CommandContext(ctx, "restorecon", "--", to).Run() // otherwise it is labeled like any new file there
	}
	return nil
}
