// Package backup takes, test-restores and fetches backups of a control plane. A backup consists of a
// snapshot from the most advanced healthy member and a bundle of the hosts' files. That of a managed
// cluster has the objects from its API instead. It is stored in the vault
// that salvor.yaml describes. Recovering a cluster from a backup is left to other packages.
package backup

import (
	"crypto/ed25519"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"filippo.io/age"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/homedir"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Vault is a configured vault, with its targets, keys and retention policy.
type Vault struct {
	*vault.Vault
	Config     cluster.Vault
	Targets    []target.Target
	Policy     retention.Policy
	Objectives retention.Objectives
	// Home is the cluster whose backups are preferred to others of the same name.
	Home retention.Home
	// Programs is the directory with the kube-apiserver that tests a backup of a managed cluster, if any.
	Programs string

	listWithin    time.Duration
	keys          []age.Identity
	keysError     error
	hasTrustedKey bool
	laterTier     map[string]bool         // targets that only receive backups once those reach a later tier
	shortages     map[string]Shortage     // by target
	readBack      atomic.Pointer[scratch] // the data of the last backup, until its test restore
}

// Options configure Open.
type Options struct {
	// Write opens the vault for writing, which needs the signing key.
	Write bool
	// Encrypt opens the vault for writing backups, which also needs the recipients.
	Encrypt bool
	// AnySigner lists all backups if no key is trusted, even unencrypted ones and those of several signers.
	// It is for commands that only describe the vault.
	AnySigner bool
	// Bandwidth limits uploads, in bytes per second. Zero means no limit.
	Bandwidth int64
	// CacheFor is how long pruning relies on an earlier read of a copy, instead of reading it again.
	CacheFor time.Duration
	// VerifyCopies makes CompleteKept read every copy in full, and replace the corrupt ones.
	VerifyCopies bool
	// ListWithin is the timeout for listing a target. Zero means five minutes.
	ListWithin time.Duration
	// Home becomes Vault.Home.
	Home retention.Home
	// Progress and Now are passed to vault.Config.
	Progress func(target, object string, bytes int64)
	Now      func() time.Time
}

// ErrNoVault reports that the configuration has no vault.
var ErrNoVault = i18n.Errorf("no vault is configured: add a vault section to salvor.yaml, or pass --target to recover and the vault commands")

// Open opens a vault without contacting any target. A missing private key is not an error until it
// is needed. It does not know the hosts in salvor.yaml, so use OpenVault if there is one.
func Open(c *cluster.Vault, o Options) (*Vault, error) {
	return openWithHosts(cluster.Config{Vault: c}, o)
}

func openWithHosts(whole cluster.Config, o Options) (*Vault, error) {
	c, err := remainingTargets(whole)
	if err != nil {
		return nil, err
	}
	v := &Vault{Config: *c, Policy: Policy(*c), Objectives: Objectives(whole), Home: o.Home, Programs: Expand(whole.Drill.Programs), listWithin: o.ListWithin}
	v.shortages = map[string]Shortage{}
	cfg := vault.Config{Plain: c.Plain, Prepared: true, ReverifyAfter: o.CacheFor, VerifyCopies: o.VerifyCopies, IdleTimeout: o.ListWithin / 5, Progress: o.Progress, Now: o.Now}
	if o.Bandwidth > 0 {
		cfg.Throttle = (&rateLimiter{rate: o.Bandwidth}).wait
	}
	for _, t := range c.Targets {
		one, err := newTarget(whole, t)
		if err != nil {
			return nil, err
		}
		v.Targets = append(v.Targets, one)
	}
	cfg.Targets, cfg.DeferredTargets = v.Targets, map[string]bool{}
	for _, t := range c.Targets {
		cfg.DeferredTargets[t.Name] = skipsFirstTier(*c, t)
	}
	v.laterTier = cfg.DeferredTargets
	if cfg.Trusted, err = parseSigners(TrustedKeys(*c)); err != nil {
		return nil, i18n.Errorf("read vault.trusted: %w", err)
	}
	if o.Write || o.Encrypt {
		if cfg.Signer, err = readSigningKey(c.SigningKey); err != nil {
			return nil, err
		}
		cfg.Trusted = append(cfg.Trusted, cfg.Signer.Public().(ed25519.PublicKey)) // trust our own signatures
	}
	if len(cfg.Trusted) == 0 {
		if cfg.Trusted, err = signersOfIdentity(*c); err != nil {
			return nil, err
		}
	}
	v.hasTrustedKey = len(cfg.Trusted) > 0
	cfg.AnySigner, cfg.HasKey = o.AnySigner, !o.AnySigner && !c.Plain && c.Identity+c.PassphraseFile != ""
	if o.Encrypt {
		if cfg.Recipients, err = recipients(*c); err != nil {
			return nil, err
		}
	}
	v.keys, v.keysError = identities(*c)
	v.Vault, err = vault.New(cfg)
	return v, err
}

// skipsFirstTier reports whether a target receives backups only when they reach a later tier.
func skipsFirstTier(v cluster.Vault, t cluster.VaultTarget) bool {
	return len(t.Tiers) > 0 && !slices.Contains(t.Tiers, Policy(v).Tiers[0].Name)
}

// Close closes the connections to the targets.
func (v *Vault) Close() error {
	v.readBack.Swap(nil).close()
	var errs []error
	for _, t := range v.Targets {
		if c, ok := t.(interface{ Close() error }); ok {
			errs = append(errs, c.Close())
		}
	}
	return errors.Join(errs...)
}

// Identities returns the private keys that decrypt backups, or the reason why there are none.
func (v *Vault) Identities() ([]age.Identity, error) { return v.keys, v.keysError }

// Expand replaces a leading ~/ in a path with the user's home directory.
func Expand(p string) string { return homedir.Expand(p) }

// ReadSecret reads a file, and fails if other users have access to it.
func ReadSecret(p string) ([]byte, error) {
	b, err := os.ReadFile(Expand(p))
	if err != nil {
		return nil, err
	}
	info, err := os.Stat(Expand(p))
	if err == nil && info.Mode().Perm()&0o077 != 0 {
		return nil, i18n.Errorf("%s is accessible to other users (mode %04o): run chmod 600 on it", p, info.Mode().Perm())
	}
	return b, err
}

func readSigningKey(file string) (ed25519.PrivateKey, error) {
	if file == "" {
		return nil, i18n.Errorf("no signing key: run `salvor protect`, which also adopts the keys of installed agents; or set vault.signingKey to a file path, and run `salvor vault init` to generate the key")
	}
	b, err := ReadSecret(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, i18n.Errorf("read signing key: %w; run `salvor vault init` to generate it", err)
	}
	if err != nil {
		return nil, i18n.Errorf("read signing key: %w", err)
	}
	key, err := catalog.ParsePrivate(string(b))
	if err != nil {
		return nil, i18n.Errorf("read signing key %s: %w", file, err)
	}
	return key, nil
}

func recipients(c cluster.Vault) ([]crypt.Recipient, error) {
	if c.PassphraseFile != "" {
		b, err := ReadSecret(c.PassphraseFile)
		if err != nil {
			return nil, i18n.Errorf("read passphrase: %w", err)
		}
		r, err := crypt.Passphrase(strings.TrimRight(string(b), "\r\n"))
		return []crypt.Recipient{r}, err
	}
	var all []crypt.Recipient
	for _, text := range c.Recipients {
		r, err := crypt.ParseRecipient(text)
		if err != nil {
			return nil, i18n.Errorf("read vault.recipients: %w", err)
		}
		all = append(all, r)
	}
	if len(all) == 0 && !c.Plain {
		return nil, i18n.Errorf("no encryption key: add one to vault.recipients (age-keygen generates one), or set plain: true to store backups unencrypted")
	}
	return all, nil
}

func identities(c cluster.Vault) ([]age.Identity, error) {
	if c.PassphraseFile != "" {
		b, err := ReadSecret(c.PassphraseFile)
		if err != nil {
			return nil, i18n.Errorf("read passphrase: %w", err)
		}
		id, err := crypt.PassphraseIdentity(strings.TrimRight(string(b), "\r\n"))
		return []age.Identity{id}, err
	}
	if c.Identity == "" {
		if c.Plain {
			return nil, nil
		}
		return nil, i18n.Errorf("no private key: specify its file with --identity or vault.identity")
	}
	b, err := ReadSecret(c.Identity)
	if err != nil {
		return nil, i18n.Errorf("read identity: %w", err)
	}
	ids, err := crypt.ParseIdentities(b)
	if err != nil {
		return nil, i18n.Errorf("%s: %w", c.Identity, err)
	}
	return ids, nil
}

// Policy returns the configured retention policy.
func Policy(c cluster.Vault) retention.Policy {
	p := retention.Default()
	if len(c.Tiers) == 0 {
		return p
	}
	p.Tiers = nil
	for _, t := range c.Tiers {
		p.Tiers = append(p.Tiers, retention.Tier{Name: t.Name, For: time.Duration(t.For), Every: time.Duration(t.Every)})
	}
	return p
}
