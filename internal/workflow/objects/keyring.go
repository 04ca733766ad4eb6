package objects

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/base/userfile"
	"github.com/salvor-project/salvor/internal/base/yamllimit"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// hostTimeout limits a request to a host for keys or settings.
const hostTimeout = 20 * time.Second

// keyring decrypts values that are encrypted at rest. It fetches the keys from the hosts when it
// first needs them.
type keyring struct {
	keys kube.Encryption
	// hosts is nil if the keys came from a file or the source.
	hosts func() (*rpc.Fleet, error)
	// sealed is the source's bootstrap data until a token opens it. tokens came with the source.
	sealed bootstrap.Entries
	tokens []string
	once   sync.Once
	err    error // the error from fetchKeys
}

func newKeyring(ctx context.Context, o Options) (*keyring, error) {
	if o.EncryptionConfig == "" {
		return &keyring{hosts: o.hosts}, nil
	}
	b, err := userfile.Read(ctx, o.EncryptionConfig, yamllimit.MaxFile)
	if err != nil {
		return nil, i18n.Errorf("read encryption configuration: %w", err)
	}
	keys, err := kube.ReadEncryption(b)
	if err != nil {
		return nil, i18n.Errorf("%s: %w", o.EncryptionConfig, err)
	}
	return &keyring{keys: keys}, nil
}

// useBundle takes the keys and tokens that came with a backup, so that the hosts are not asked.
func (k *keyring) useBundle(b bundle.Bundle) {
	if e := b.Encryption(); len(e.Names) > 0 && k.hosts != nil {
		k.keys, k.hosts = e, nil
	}
	k.tokens = b.Tokens()
	for _, h := range b.Hosts { // a server that salvor.yaml does not describe has only its files in the backup
		for _, f := range h.Files {
			if filepath.Base(f.Path) == "token" {
				k.tokens = append(k.tokens, string(f.Data))
			}
		}
	}
}

// useBootstrap takes the keys in the source's bootstrap data, if it has any and a token opens it. It is an
// error if tokenFile is set and does not.
func (k *keyring) useBootstrap(ctx context.Context, source records, tokenFile string) error {
	k.sealed = bootstrap.Entries{}
	err := source.Each(ctx, bootstrap.Prefix, "", func(kv *mvccpb.KeyValue) error {
		k.sealed.Add(string(kv.Key), kv.Value)
		return nil
	})
	if err != nil || len(k.sealed) == 0 {
		return err
	}
	if tokenFile == "" {
		k.tryTokens(append(k.tokens, localTokens()...))
		return nil
	}
	keys, err := KeysFromToken(k.sealed, tokenFile)
	k.addBootstrapKeys(keys)
	return err
}

func (k *keyring) tryTokens(tokens []string) {
	if keys, err := k.sealed.Encryption(tokens...); err == nil {
		k.addBootstrapKeys(keys)
	}
}

func (k *keyring) addBootstrapKeys(keys kube.Encryption) {
	k.keys, k.sealed = keys.Merge(k.keys), nil
	if len(keys.Names) > 0 {
		k.hosts = nil
	}
}

// decrypter returns a function that decrypts a stored value. Its errors say how to provide missing keys.
func (k *keyring) decrypter(ctx context.Context) func(string, []byte) ([]byte, error) {
	return func(key string, value []byte) ([]byte, error) {
		k.once.Do(func() {
			if k.hosts == nil {
				return
			}
			ctx, cancel := timelimit.WithTimeout(context.WithoutCancel(ctx), hostTimeout) // the result is shared by all readers
			defer cancel()
			k.err = k.fetchKeys(ctx)
		})
		plain, err := k.keys.Decrypt(key, value)
		switch {
		case err == nil || errors.Is(err, kube.ErrKMSKey):
			return plain, err
		case len(k.sealed) > 0:
			return nil, i18n.Errorf("%w; no server token was found that opens the bootstrap data: pass it with --token-file", err)
		case k.err != nil && !errors.Is(k.err, fs.ErrNotExist): // without a salvor.yaml there are no hosts to ask
			return nil, i18n.Errorf("%w; cannot fetch the keys from the hosts: %w", err, k.err)
		}
		return nil, i18n.Errorf("%w; pass the API server's encryption configuration with --encryption-config", err)
	}
}

// fetchKeys collects the encryption configurations and server tokens of all hosts that respond.
func (k *keyring) fetchKeys(ctx context.Context) error {
	fleet, err := k.hosts()
	if err != nil {
		return err
	}
	defer fleet.Close()
	hosts := fleet.Hosts()
	all := bundle.Bundle{Hosts: make([]bundle.Host, len(hosts))}
	errs, tokens := make([]error, len(hosts)), make([][]string, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() {
			if len(k.sealed) > 0 {
				tokens[i], _ = h.ServerTokens(ctx, fleet.Config) // Bundle reports an unreachable host
			}
			all.Hosts[i], errs[i] = h.Bundle(ctx, fleet.Config)
		})
	}
	wg.Wait()
	k.keys = all.Encryption()
	k.tryTokens(slices.Concat(tokens...))
	return errors.Join(errs...)
}

// hosts returns the hosts in salvor.yaml. The error matches fs.ErrNotExist if there is no such file.
func (o Options) hosts() (*rpc.Fleet, error) {
	if o.Config == nil || o.Fleet == nil {
		return nil, fs.ErrNotExist
	}
	cfg, err := o.Config()
	if err != nil {
		return nil, err
	}
	return o.Fleet(cfg)
}
