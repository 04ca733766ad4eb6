package agent

import (
	"bytes"
	"context"
	"os"
	"reflect"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/workflow"
)

// reloadInterval is how often salvor.yaml is read. A change must be seen twice in a row, because a
// half-written file can be valid.
const reloadInterval = time.Second

// RunReloading is Run, restarted whenever load returns another configuration or a key file changes.
// If the new configuration cannot be used, the agent logs a warning and keeps the old one. load must
// return an error for a configuration without a vault or a backup section.
func RunReloading(ctx context.Context, w *workflow.Workflow, cfg cluster.Config, o Options, load func() (cluster.Config, error)) error {
	peers := &peerServer{version: w.Version}
	defer peers.close()
	r := reloader{load: load, file: o.ConfigFile, log: w.Progress.Log, tried: settingsOf(cfg)}
	var previous *cluster.Config
	for {
		running, stop := context.WithCancel(ctx)
		changed := make(chan bool, 1)
		go func() {
			defer stop()
			changed <- r.awaitChange(running, cfg)
		}()
		err := run(running, w, cfg, o, peers)
		stop()
		switch reload := <-changed; {
		case ctx.Err() != nil:
			return err
		case reload:
			if err == nil {
				previous = new(cfg)
			}
			cfg = r.tried.cfg
			w.Progress.Log.Info("the configuration has changed: restarting with the new one")
		case err != nil && previous != nil:
			r.warn(err)
			cfg, previous = *previous, nil
		default:
			return err
		}
	}
}

// settings is a configuration with the contents of the key files that a running agent keeps in memory.
type settings struct {
	cfg  cluster.Config
	keys []string
	// invalid is the reason why the configuration could not be loaded.
	invalid string
}

func settingsOf(cfg cluster.Config) settings {
	s := settings{cfg: cfg}
	for _, file := range []string{cfg.Vault.PassphraseFile, cfg.Vault.SigningKey, cfg.Backup.PeerKey} {
		b, _ := os.ReadFile(backup.Expand(file)) // checkKeys reports the error
		s.keys = append(s.keys, string(b))
	}
	return s
}

// reloader watches the configuration.
type reloader struct {
	load func() (cluster.Config, error)
	file string // the file that load parses; may be empty
	log  logging.Logger
	// tried are the newest settings that the agent was started with, whether or not that worked.
	tried  settings
	warned string
}

// awaitChange stores new settings in r.tried once they seem usable. It returns false if ctx ends first.
func (r *reloader) awaitChange(ctx context.Context, current cluster.Config) bool {
	var seen settings
	var settled []byte // the file's text, while it is known to result in r.tried
	for wait.Sleep(ctx, reloadInterval) == nil {
		text, _ := os.ReadFile(r.file) // load reports the error
		if len(text) > 0 && bytes.Equal(text, settled) && slices.Equal(settingsOf(r.tried.cfg).keys, r.tried.keys) {
			continue
		}
		settled = nil
		before := seen
		cfg, err := r.load()
		if err != nil {
			seen = settings{invalid: err.Error()}
		} else {
			seen = settingsOf(cfg)
		}
		if reflect.DeepEqual(seen, r.tried) {
			settled, r.warned = text, ""
			continue
		}
		if !reflect.DeepEqual(seen, before) {
			continue
		}
		if err == nil {
			err = checkKeys(cfg, current)
		}
		if err == nil {
			r.tried, r.warned = seen, ""
			return true
		}
		r.warn(err)
	}
	return false
}

func (r *reloader) warn(err error) {
	if err.Error() != r.warned {
		r.warned = err.Error()
		r.log.Warn("keeping the old configuration, because the new one cannot be used: %v", err)
	}
}

// checkKeys reads the keys of a new configuration, without contacting any target.
func checkKeys(cfg, current cluster.Config) error {
	v, err := backup.OpenVault(cfg, backup.Options{Encrypt: true})
	if err != nil {
		return err
	}
	defer v.Close()
	// A private key that was already missing must not hold up other changes.
	if _, err := v.Identities(); err != nil && cfg.Vault.Identity != "" && cfg.Vault.Identity != current.Vault.Identity {
		return err
	}
	_, err = backup.PeerKey(cfg)
	return err
}
