package operate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/startup"
)

// startUnit starts a unit without waiting for systemd to report it as started. etcd notifies systemd
// only once it has a quorum, which may require starting other members first.
func startUnit(ctx context.Context, m cluster.Member, o Override) (started cluster.ProcessFacts, failed error) {
	name := node.UnitName(m.Run.Systemd)
	fail := func(err error) (cluster.ProcessFacts, error) {
		return cluster.ProcessFacts{}, i18n.Errorf("start %s: %w", m.Name, err)
	}
	if err := enableUnit(ctx, name); err != nil {
		return fail(err)
	}
	u, err := node.ShowUnit(ctx, name)
	if err != nil {
		return fail(err)
	}
	if u.Load != "" && u.Load != "loaded" {
		return fail(i18n.Errorf("systemd reports unit %s as %s", name, u.Load))
	}
	if o.InitialCluster != "" {
		file, err := writeUnitOverride(ctx, u, o.InitialCluster, m.DataDir)
		// Always remove the override, so that the next start uses the unit's own settings.
		defer func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
			defer cancel()
			if err := errors.Join(removeUnitOverride(ctx, name), removeTempConfig(file)); err != nil && failed == nil {
				_, failed = fail(err)
			}
		}()
		if err != nil {
			return fail(err)
		}
	}
	// A unit that has failed too often refuses to start. The reset fails harmlessly if there is
	// nothing to reset.
	_ = systemctl(ctx, "reset-failed", name)
	begin := time.Now()
	if err := systemctl(ctx, "start", "--no-block", name); err != nil {
		return fail(err)
	}
	return awaitUnit(ctx, m, name, begin)
}

// awaitUnit waits until a member whose unit was started at begin accepts connections, or has failed.
func awaitUnit(ctx context.Context, m cluster.Member, name string, begin time.Time) (cluster.ProcessFacts, error) {
	lifecycle := distro.OfMember(m).Lifecycle()
	restartsLeft, lastState := lifecycle.Restarts, ""
	for {
		u, err := node.ShowUnit(ctx, name)
		if err != nil {
			return cluster.ProcessFacts{}, i18n.Errorf("start %s: %w", m.Name, err)
		}
		if u.Sub == "auto-restart" && lastState != u.Sub {
			restartsLeft--
		}
		if u.Sub == "auto-restart" { // short runs can fall between two checks
			restartsLeft = min(restartsLeft, lifecycle.Restarts-u.Restarts-1)
		}
		lastState = u.Sub
		if u.Active == "failed" || restartsLeft < 0 || (u.Active == "inactive" && time.Since(begin) > startStableTime) {
			return cluster.ProcessFacts{Unit: u.Active}, i18n.Errorf("start %s: unit %s is %s (%s, %s): %s",
				m.Name, name, u.Active, u.Sub, u.Result, node.UnitFatalLogLine(ctx, name, begin))
		}
		facts, err := node.Process(m)
		if err != nil {
			return facts, err
		}
		facts.Unit = u.Active
		if facts.Running && time.Since(begin) > startStableTime && node.Accepts(ctx, m) {
			return facts, nil
		}
		pause := lifecycle.StartPoll
		if u.Restarts > lifecycle.Restarts { // slow checks can keep missing the pauses of a crash loop
			pause = 2 * pollInterval
		}
		if err := wait.Sleep(ctx, pause); err != nil {
			return facts, i18n.Errorf("start %s: %w", m.Name, context.Cause(ctx))
		}
	}
}

// writeUnitOverride writes a drop-in that makes the unit's next start join an existing cluster.
// file is the temporary etcd configuration file that was written for that, or "".
func writeUnitOverride(ctx context.Context, u node.Unit, initialCluster, dataDir string) (file string, err error) {
	s, err := startup.OfUnit(u)
	if err != nil {
		return "", err
	}
	j, err := s.Join(initialCluster, dataDir)
	if err != nil {
		return "", err
	}
	if err := writeConfig(j); err != nil {
		return j.File, err
	}
	dir := filepath.Join(node.RunUnits, u.Name+".d")
	conf, env := j.DropIn(dir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return j.File, i18n.Errorf("override unit: %w", err)
	}
	for file, content := range map[string]string{node.OnceEnv: env, node.OnceConf: conf} {
		// Only systemd reads these files, and they contain the expanded variables of the unit.
		if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o600); err != nil {
			return j.File, i18n.Errorf("override unit: %w", err)
		}
	}
	return j.File, systemctl(ctx, "daemon-reload")
}

// removeUnitOverride removes the drop-in of writeUnitOverride, and its directory if that is empty.
func removeUnitOverride(ctx context.Context, name string) error {
	dir := filepath.Join(node.RunUnits, name+".d")
	for _, file := range []string{node.OnceConf, node.OnceEnv} {
		if err := os.Remove(filepath.Join(dir, file)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return i18n.Errorf("remove unit override: %w", err)
		}
	}
	_ = os.Remove(dir) // fails if it has other drop-ins
	return systemctl(ctx, "daemon-reload")
}
