package operate

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/host/node"
)

// systemctl runs one systemctl command without a shell.
func systemctl(ctx context.Context, args ...string) error {
	out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput()
	if err == nil {
		return nil
	}
	if output := strings.TrimSpace(string(out)); output != "" {
		err = i18n.Verbatim(output).Err()
	}
	return i18n.Errorf("systemctl %s: %w", strings.Join(args, " "), err)
}

// ReloadUnits runs systemctl daemon-reload. It does nothing on a host without systemd.
func ReloadUnits(ctx context.Context) error {
	if !node.HasSystemd() {
		return nil
	}
	return systemctl(ctx, "daemon-reload")
}

// disableUnit prevents a unit from starting, even after a reboot. It does not stop the unit. It is
// idempotent.
func disableUnit(ctx context.Context, unit string) error {
	if !node.UnitDisabled(unit) {
		if err := writeDisableDropIn(node.DisablePaths(unit)); err != nil {
			return i18n.Errorf("disable unit %s: %w", unit, err)
		}
	}
	return systemctl(ctx, "daemon-reload") // an earlier attempt may have been interrupted before this
}

// writeDisableDropIn writes the drop-in to the first of the paths that is writable.
func writeDisableDropIn(paths []string) error {
	var why []error
	for _, path := range paths {
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if err == nil {
			err = durable.WriteFile(path, []byte(disableDropIn(path)), 0o644)
		}
		if err == nil {
			return nil
		}
		why = append(why, err)
	}
	return errors.Join(why...)
}

// disableDropIn returns a drop-in that asserts its own absence (systemd.unit(5), AssertPathExists).
// Every start then fails with a message that names the file, and succeeds as soon as the file is
// gone, even without daemon-reload.
func disableDropIn(path string) string {
	return "# Salvor has disabled this unit while a case is in progress.\n" +
		"# `salvor case resume` continues the case and `salvor case rollback` undoes it; both\n" +
		"# remove this file. To do that manually, delete it and run systemctl daemon-reload.\n" +
		"[Unit]\nAssertPathExists=!" + strings.ReplaceAll(path, "%", "%%") + "\n"
}

// enableUnit allows a unit to start again, without starting it.
func enableUnit(ctx context.Context, unit string) error {
	had, err := removeDisableDropIn(node.DisablePaths(unit))
	if err != nil {
		return i18n.Errorf("enable unit %s: %w", unit, err)
	}
	if !had {
		return nil
	}
	return systemctl(ctx, "daemon-reload")
}

func removeDisableDropIn(paths []string) (had bool, err error) {
	for _, path := range paths {
		if !exists(path) {
			continue
		}
		if err := os.Remove(path); err != nil {
			return had, err
		}
		had = true
		if err := durable.SyncDir(filepath.Dir(path)); err != nil {
			return had, err
		}
		_ = os.Remove(filepath.Dir(path)) // fails if it has other drop-ins
	}
	return had, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// stopUnit stops a unit, and kills it after grace. It does not wait for the unit's own timeout,
// which is 90s by default and can be infinite. runsPods is true if it may contain a container runtime.
func stopUnit(ctx context.Context, name string, grace time.Duration, runsPods bool) error {
	if err := systemctl(ctx, "stop", "--no-block", name); err != nil {
		return err
	}
	killed := false
	begin := time.Now()
	for range wait.Every(ctx, 2*pollInterval) {
		u, err := node.ShowUnit(ctx, name)
		if err != nil {
			return err
		}
		waited := time.Since(begin)
		switch {
		case u.MainPID == 0 && (u.Active == "inactive" || u.Active == "failed"):
			return nil
		case waited > grace && !killed:
			args := []string{"kill", "--signal=SIGKILL", name}
			if runsPods && u.KeepsChildren { // they may be the shims of running containers
				args = append(args, "--kill-who=main")
			}
			// This fails if the unit has just exited, which the next check shows.
			_ = systemctl(ctx, args...)
			killed = true
		case waited > grace+killTimeout:
			return i18n.Errorf("unit %s is still %s (%s) %s after SIGKILL: it is stuck in the kernel, probably on disk I/O; reboot the host",
				name, u.Active, u.Sub, killTimeout)
		}
	}
	return ctx.Err()
}
