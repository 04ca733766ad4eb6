package agent

import (
	"bytes"
	"context"
	"os"
	"reflect"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/progress"
)

const keyPollInterval = 2 * time.Second

// RunWithKeys is Run, restarted whenever load returns other keys for the vault.
// Otherwise the agent would keep encrypting for a key that was retired.
func RunWithKeys(ctx context.Context, w *workflow.Workflow, cfg cluster.Config, o Options, load func() (cluster.Config, error)) error {
	for {
		running, stop := context.WithCancel(ctx)
		changed := make(chan *cluster.Vault, 1)
		current, passphrase := *cfg.Vault, readPassphrase(*cfg.Vault)
		go func() {
			defer stop()
			changed <- awaitNewKeys(running, w.Progress, current, passphrase, load)
		}()
		err := Run(running, w, cfg, o)
		stop()
		cfg.Vault = <-changed
		if cfg.Vault == nil || ctx.Err() != nil {
			return err
		}
		w.Progress.Log.Info("the vault's keys have changed: restarting with the new ones")
	}
}

// awaitNewKeys returns the vault with its new keys once they are usable, or nil if ctx ends.
func awaitNewKeys(ctx context.Context, out progress.Reporter, current cluster.Vault, passphrase []byte, load func() (cluster.Config, error)) *cluster.Vault {
	var reported string
	for wait.Sleep(ctx, keyPollInterval) == nil {
		cfg, err := load()
		if err != nil || cfg.Vault == nil {
			continue // it may be half written
		}
		next, from := current, cfg.Vault
		next.Recipients, next.PassphraseFile, next.Plain = from.Recipients, from.PassphraseFile, from.Plain
		next.Identity, next.SigningKey, next.Trusted = from.Identity, from.SigningKey, from.Trusted
		if reflect.DeepEqual(next, current) && bytes.Equal(readPassphrase(next), passphrase) {
			continue
		}
		v, err := backup.Open(&next, backup.Options{Encrypt: true})
		if err == nil {
			_ = v.Close() // no target was contacted
			return &next
		}
		if err.Error() != reported {
			reported = err.Error()
			out.Log.Warn("keeping the old keys, because the new ones cannot be used: %v", err)
		}
	}
	return nil
}

// readPassphrase returns nil if there is none, or it cannot be read.
func readPassphrase(v cluster.Vault) []byte {
	b, _ := os.ReadFile(backup.Expand(v.PassphraseFile))
	return b
}
