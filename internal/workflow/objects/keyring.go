package objects

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// askLimit is how long machines may take to tell the keys that open a value.
const askLimit = 20 * time.Second

// keyring opens encrypted values. The machines are asked for their keys when the first
// value is met that needs them.
type keyring struct {
	own  kube.Encryption
	ask  func(context.Context) (kube.Encryption, error)
	once sync.Once
	err  error // of asking
}

func newKeyring(o Options) (*keyring, error) {
	if o.EncryptionConfig == "" {
		return &keyring{ask: o.machineKeys}, nil
	}
	b, err := os.ReadFile(o.EncryptionConfig)
	if err != nil {
		return nil, i18n.Errorf("read encryption configuration: %w", err)
	}
	own, err := kube.ReadEncryption(b)
	if err != nil {
		return nil, i18n.Errorf("%s: %w", o.EncryptionConfig, err)
	}
	return &keyring{own: own}, nil
}

// has gives the ring keys that came with the source: nobody else is asked then.
func (k *keyring) has(e kube.Encryption) {
	if len(e.Names) > 0 && k.ask != nil {
		k.own, k.ask = e, nil
	}
}

func (k *keyring) decrypt(ctx context.Context) func(string, []byte) ([]byte, error) {
	return func(key string, value []byte) ([]byte, error) {
		k.once.Do(func() {
			if k.ask == nil {
				return
			}
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askLimit) // it is asked for all who read
			defer cancel()
			k.own, k.err = k.ask(ctx)
		})
		plain, err := k.own.Decrypt(key, value)
		switch {
		case err == nil || errors.Is(err, kube.ErrNoTrial):
			return plain, err
		case k.err != nil && !errors.Is(k.err, fs.ErrNotExist): // without a salvor.yaml there is nobody to ask
			return nil, i18n.Errorf("%w; the machines were asked for it: %w", err, k.err)
		}
		return nil, i18n.Errorf("%w; --encryption-config names the API server's file with the keys", err)
	}
}

// machineKeys collects the encryption configurations of all machines that answer.
func (o Options) machineKeys(ctx context.Context) (kube.Encryption, error) {
	if o.Config == nil || o.Fleet == nil {
		return kube.Encryption{}, nil
	}
	cfg, err := o.Config()
	if err != nil {
		return kube.Encryption{}, err
	}
	fleet, err := o.Fleet(cfg)
	if err != nil {
		return kube.Encryption{}, err
	}
	defer fleet.Close()
	hosts := fleet.Hosts()
	all := bundle.Bundle{Hosts: make([]bundle.Host, len(hosts))}
	errs := make([]error, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() { all.Hosts[i], errs[i] = h.Bundle(ctx, cfg) })
	}
	wg.Wait()
	return all.Encryption(), errors.Join(errs...)
}
