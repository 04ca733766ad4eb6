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
	"github.com/salvor-project/salvor/internal/host/node"
)

// systemctl runs one systemctl command without a shell.
func systemctl(ctx context.Context, args ...string) error {
	out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput()
	if err == nil {
		return nil
	}
	if said := strings.TrimSpace(string(out)); said != "" {
		err = errors.New(said)
	}
	return i18n.Errorf("systemctl %s: %w", strings.Join(args, " "), err)
}

// ReloadUnits has systemd read its units anew; without systemd it does nothing.
func ReloadUnits(ctx context.Context) error {
	if !node.HasSystemd() {
		return nil
	}
	return systemctl(ctx, "daemon-reload")
}

// disableUnit sees to it that nobody can start a unit, not even the next start of the
// machine. What runs of it runs on. Disabling what is disabled is a success.
func disableUnit(ctx context.Context, unit string) error {
	if !node.UnitDisabled(unit) {
		if err := writeDisable(node.DisablePaths(unit)); err != nil {
			return i18n.Errorf("disable unit %s: %w", unit, err)
		}
	}
	return systemctl(ctx, "daemon-reload") // it may be what an earlier attempt did not come to
}

// writeDisable writes the drop-in to the first of its places that can be written.
func writeDisable(paths []string) error {
	var why []error
	for _, path := range paths {
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if err == nil {
			err = durable.WriteFile(path, []byte(disableText(path)), 0o644)
		}
		if err == nil {
			return nil
		}
		why = append(why, err)
	}
	return errors.Join(why...)
}

// disableText is a drop-in that asserts its own absence (systemd.unit(5),
// AssertPathExists): a start fails and names the file, whoever asks for it, and
// succeeds as soon as the file is gone, even without daemon-reload.
func disableText(path string) string {
	return "# Salvor keeps this unit from being started in the middle of a case.\n" +
		"# `salvor resume` goes on with the case, `salvor rollback` takes it back; both\n" +
		"# remove this file. Without them: remove it, then systemctl daemon-reload.\n" +
		"[Unit]\nAssertPathExists=!" + strings.ReplaceAll(path, "%", "%%") + "\n"
}

// enableUnit lets a unit be started again; it starts nothing itself.
func enableUnit(ctx context.Context, unit string) error {
	had, err := removeDisable(node.DisablePaths(unit))
	if err != nil {
		return i18n.Errorf("enable unit %s: %w", unit, err)
	}
	if !had {
		return nil
	}
	return systemctl(ctx, "daemon-reload")
}

func removeDisable(paths []string) (had bool, err error) {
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
		_ = os.Remove(filepath.Dir(path)) // fails when others use it
	}
	return had, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// stopUnit stops a unit; what has not ended after grace is killed, without
// waiting for the unit's own time-out (90 s, or infinity).
func stopUnit(ctx context.Context, name string, grace time.Duration) error {
	if err := systemctl(ctx, "stop", "--no-block", name); err != nil {
		return err
	}
	killed := false
	for begin := time.Now(); ; {
		u, err := node.AskUnit(ctx, name)
		if err != nil {
			return err
		}
		switch waited := time.Since(begin); {
		case u.MainPID == 0 && (u.Active == "inactive" || u.Active == "failed"):
			return nil
		case waited > grace && !killed:
			// It may have ended by itself just now; the next look tells.
			_ = systemctl(ctx, "kill", "--signal=SIGKILL", name)
			killed = true
		case waited > grace+killLimit:
			return i18n.Errorf("unit %s is still %s (%s) %s after SIGKILL: it hangs in the kernel, probably on a disk; only a restart of the machine helps",
				name, u.Active, u.Sub, killLimit)
		}
		if err := sleep(ctx, 2*look); err != nil {
			return err
		}
	}
}
