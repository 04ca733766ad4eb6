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
	"github.com/salvor-project/salvor/internal/vault/catalog"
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
	unread := unknown(i18n.Textf("the vault could not be read"), nextVault)
	status, known := listed.Get()
	if !known {
		return Backup{Check: unknown(listed.Explain(), nextVault)}, key, Log{Check: unread}, Drill{Check: unread}
	}
	down, _ := backup.DownTargets(vault.Catalogue{Targets: status.Targets}) // openResponding reports the error
	v, err := openResponding(cfg, status.Targets)
	if err != nil {
		return Backup{Check: unknown(i18n.ErrorText(err), nextVault), Down: down}, key, Log{Check: unread}, Drill{Check: unread}
	}
	defer v.Close()
	var wg sync.WaitGroup
	wg.Go(func() {
		in := backupInput{cfg: cfg, status: status, down: down, running: identity(observed())}
		read := within(ctx, func() (backupInput, error) { return in.withProven(ctx, v) })
		complete, known := read.Get()
		if !known {
			b = Backup{Check: unknown(read.Explain(), nextVault), Down: down}
			return
		}
		if b = checkBackup(complete); len(b.Copies) > 0 {
			key = readKeyState(ctx, v, cfg, complete.proven)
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

func readKeyState(ctx context.Context, v *backup.Vault, cfg cluster.Config, proven catalog.Entry) backup.KeyState {
	if state, known := within(ctx, func() (backup.KeyState, error) { return v.KeyState(ctx, cfg, proven), nil }).Get(); known {
		return state
	}
	return backup.KeyUnconfirmed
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
func openResponding(cfg cluster.Config, targets []vault.TargetState) (*backup.Vault, error) {
	if _, err := backup.DownTargets(vault.Catalogue{Targets: targets}); err != nil { // only one reason fits on the line
		present := slices.IndexFunc(targets, func(s vault.TargetState) bool { return !s.Properties.Absent })
		return nil, targets[max(present, 0)].Err
	}
	responding := *cfg.Vault
	responding.Targets = slices.DeleteFunc(slices.Clone(responding.Targets), func(t cluster.VaultTarget) bool {
		return slices.ContainsFunc(targets, func(s vault.TargetState) bool { return s.Name == t.Name && s.Err != nil })
	})
	cfg.Vault = &responding
	return backup.OpenVault(cfg, backup.Options{})
}

func unknownOn(targets []string) Check {
	return Check{State: Unknown, Text: i18n.Textf("unknown on %s", strings.Join(targets, ", ")), Next: nextVault}
}
