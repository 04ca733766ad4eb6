package operate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/startup"
)

// startUnit starts a unit without waiting for systemd's own idea of "started":
// an etcd that notifies readiness does so only with a quorum, for which other
// members may have to be started first.
func startUnit(ctx context.Context, m cluster.Member, o Override) (started cluster.ProcessFacts, failed error) {
	name := node.UnitName(m.Run.Systemd)
	fail := func(err error) (cluster.ProcessFacts, error) {
		return cluster.ProcessFacts{}, i18n.Errorf("start %s: %w", m.Name, err)
	}
	if err := enableUnit(ctx, name); err != nil {
		return fail(err)
	}
	u, err := node.AskUnit(ctx, name)
	if err != nil {
		return fail(err)
	}
	if u.Load != "" && u.Load != "loaded" {
		return fail(i18n.Errorf("systemd says that unit %s is %s", name, u.Load))
	}
	if o.InitialCluster != "" {
		file, err := writeOnce(ctx, u, o.InitialCluster, m.DataDir)
		// Whatever comes of it, the next start is the unit's own again.
		defer func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
			defer cancel()
			if err := errors.Join(removeOnce(ctx, name), endOverride(file)); err != nil && failed == nil {
				_, failed = fail(err)
			}
		}()
		if err != nil {
			return fail(err)
		}
	}
	// A unit that failed too often refuses to start; one that did not fail
	// has nothing to reset, which is no error worth a word.
	_ = systemctl(ctx, "reset-failed", name)
	begin := time.Now()
	if err := systemctl(ctx, "start", "--no-block", name); err != nil {
		return fail(err)
	}
	return awaitUnit(ctx, m, name, begin)
}

func awaitUnit(ctx context.Context, m cluster.Member, name string, begin time.Time) (cluster.ProcessFacts, error) {
	for {
		u, err := node.AskUnit(ctx, name)
		if err != nil {
			return cluster.ProcessFacts{}, i18n.Errorf("start %s: %w", m.Name, err)
		}
		if u.Active == "failed" || u.Sub == "auto-restart" || (u.Active == "inactive" && time.Since(begin) > startSettle) {
			return cluster.ProcessFacts{Unit: u.Active}, i18n.Errorf("start %s: unit %s is %s (%s, %s): %s",
				m.Name, name, u.Active, u.Sub, u.Result, node.UnitLastWords(ctx, name, begin))
		}
		facts, err := node.Process(m)
		if err != nil {
			return facts, err
		}
		facts.Unit = u.Active
		if facts.Running && time.Since(begin) > startSettle && node.Accepts(ctx, m) {
			return facts, nil
		}
		if err := sleep(ctx, 4*look); err != nil {
			return facts, i18n.Errorf("start %s: %w", m.Name, context.Cause(ctx))
		}
	}
}

// writeOnce has the unit's next start join another cluster. File is "" or a configuration
// file of etcd that was written for that.
func writeOnce(ctx context.Context, u node.Unit, initialCluster, dataDir string) (file string, err error) {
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
		// Only systemd reads them; variables of the unit are written out in them.
		if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o600); err != nil {
			return j.File, i18n.Errorf("override unit: %w", err)
		}
	}
	return j.File, systemctl(ctx, "daemon-reload")
}

// removeOnce removes what writeOnce wrote, and the folder if nothing else is in it.
func removeOnce(ctx context.Context, name string) error {
	dir := filepath.Join(node.RunUnits, name+".d")
	for _, file := range []string{node.OnceConf, node.OnceEnv} {
		if err := os.Remove(filepath.Join(dir, file)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return i18n.Errorf("end override of unit: %w", err)
		}
	}
	_ = os.Remove(dir) // fails when others use it
	return systemctl(ctx, "daemon-reload")
}
