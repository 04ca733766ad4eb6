package status

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/workflow"
)

// checkVault runs the checks that read the vault. observed waits for the observation of the hosts.
func checkVault(ctx context.Context, cfg cluster.Config, budget time.Duration, observed func() workflow.Observation) (b Backup, key backup.KeyState, l Log, d Drill) {
	if cfg.Vault == nil {
		none := i18n.Textf("none: no vault is configured")
		b.Check, l.Check, d.Check = problem(none, nextProtect), remark(none, nextProtect), remark(none, nextProtect)
		return b, key, l, d
	}
	listed := within(ctx, func() (backup.Status, error) { return listVault(ctx, cfg, budget/4) })
	down, _ := backup.DownTargets(vault.Catalogue{Targets: listed.Value.Targets}) // openResponding reports the error
	v, err := openResponding(cfg, listed)
	if err != nil {
		b.Check, b.Down = unknown(i18n.ErrorText(err), nextVault), down
		l.Check = unknown(i18n.Textf("the vault could not be read"), nextVault)
		d.Check = l.Check
		return b, key, l, d
	}
	defer v.Close()
	var wg sync.WaitGroup
	wg.Go(func() {
		in := backupInput{cfg: cfg, status: listed.Value, down: down, running: identity(observed())}
		read := within(ctx, func() (backupInput, error) { return in.withProven(ctx, v) })
		b = Backup{Check: unknown(read.Explain(), nextVault), Down: down}
		if read.OK {
			b = checkBackup(read.Value)
		}
		if len(b.Copies) > 0 {
			key = within(ctx, func() (backup.KeyState, error) { return v.KeyState(ctx, cfg, read.Value.proven), nil }).Value
		}
	})
	wg.Go(func() { l = checkConfiguredLog(ctx, v, cfg, observed, budget/4, down) })
	wg.Go(func() {
		last := within(ctx, func() (drill.Record, error) { return readDrill(ctx, v, cfg.Cluster) })
		d = checkDrill(last, down, time.Now())
	})
	wg.Wait()
	return b, key, l, d
}

func listVault(ctx context.Context, cfg cluster.Config, limit time.Duration) (backup.Status, error) {
	v, err := backup.OpenVault(cfg, backup.Options{ListWithin: limit})
	if err != nil {
		return backup.Status{}, err
	}
	defer v.Close()
	return v.Status(ctx, time.Now())
}

// openResponding opens the vault without the targets that could not be listed.
func openResponding(cfg cluster.Config, listed cluster.Known[backup.Status]) (*backup.Vault, error) {
	if !listed.OK {
		return nil, listed.Explain().Err()
	}
	if _, err := backup.DownTargets(vault.Catalogue{Targets: listed.Value.Targets}); err != nil { // only one reason fits on the line
		present := slices.IndexFunc(listed.Value.Targets, func(s vault.TargetState) bool { return !s.Properties.Absent })
		return nil, listed.Value.Targets[max(present, 0)].Err
	}
	responding := *cfg.Vault
	responding.Targets = slices.DeleteFunc(slices.Clone(responding.Targets), func(t cluster.VaultTarget) bool {
		return slices.ContainsFunc(listed.Value.Targets, func(s vault.TargetState) bool { return s.Name == t.Name && s.Err != nil })
	})
	cfg.Vault = &responding
	return backup.OpenVault(cfg, backup.Options{})
}

func unknownOn(targets []string) Check {
	return Check{State: Unknown, Text: i18n.Textf("unknown on %s", strings.Join(targets, ", ")), Next: nextVault}
}
