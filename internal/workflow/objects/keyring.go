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

const keyTimeout = 20 * time.Second

// keyring decrypts values that are encrypted at rest. It fetches the keys from the hosts when it
// first needs them.
type keyring struct {
	keys      kube.Encryption
	fetchKeys func(context.Context) (kube.Encryption, error) // nil if the keys came from a file or the source
	once      sync.Once
	err       error // the error from fetchKeys
}

func newKeyring(o Options) (*keyring, error) {
	if o.EncryptionConfig == "" {
		return &keyring{fetchKeys: o.hostKeys}, nil
	}
	b, err := os.ReadFile(o.EncryptionConfig)
	if err != nil {
		return nil, i18n.Errorf("read encryption configuration: %w", err)
	}
	keys, err := kube.ReadEncryption(b)
	if err != nil {
		return nil, i18n.Errorf("%s: %w", o.EncryptionConfig, err)
	}
	return &keyring{keys: keys}, nil
}

// useSourceKeys sets the keys that came with the source, so that the hosts are not asked.
func (k *keyring) useSourceKeys(e kube.Encryption) {
	if len(e.Names) > 0 && k.fetchKeys != nil {
		k.keys, k.fetchKeys = e, nil
	}
}

// decrypter returns a function that decrypts a stored value. Its errors say how to provide missing keys.
func (k *keyring) decrypter(ctx context.Context) func(string, []byte) ([]byte, error) {
	return func(key string, value []byte) ([]byte, error) {
		k.once.Do(func() {
			if k.fetchKeys == nil {
				return
			}
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), keyTimeout) // the result is shared by all readers
			defer cancel()
			k.keys, k.err = k.fetchKeys(ctx)
		})
		plain, err := k.keys.Decrypt(key, value)
		switch {
		case err == nil || errors.Is(err, kube.ErrKMSKey):
			return plain, err
		case k.err != nil && !errors.Is(k.err, fs.ErrNotExist): // without a salvor.yaml there are no hosts to ask
			return nil, i18n.Errorf("%w; cannot fetch the keys from the hosts: %w", err, k.err)
		}
		return nil, i18n.Errorf("%w; pass the API server's encryption configuration with --encryption-config", err)
	}
}

// hostKeys collects the encryption configurations of all hosts that respond.
func (o Options) hostKeys(ctx context.Context) (kube.Encryption, error) {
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
