package flags

import (
	"context"
	"errors"
	"io/fs"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// Vault selects the vault. With these flags, no salvor.yaml is needed.
type Vault struct {
	Targets    []string
	identity   string
	trusted    []string
	SigningKey string
}

func (o *Vault) addKeyFlags(f *pflag.FlagSet) {
	f.StringVar(&o.identity, "identity", "", "private key file that decrypts backups (age identity or SSH key)")
	f.StringSliceVar(&o.trusted, "trust", nil, "verification keys that have signed your backups (default: from salvor.yaml, or else from the private key file)")
}

// AddIdentity adds only --identity and --trust, for commands that use the vault in salvor.yaml.
func (o *Vault) AddIdentity(c *cobra.Command) {
	o.addKeyFlags(c.Flags())
}

// AddFlags adds the flags for reading a vault.
func (o *Vault) AddFlags(c *cobra.Command) {
	f := c.PersistentFlags()
	f.StringArrayVar(&o.Targets, "target", nil, "use this vault target instead of those in salvor.yaml; may be repeated")
	o.addKeyFlags(f)
}

// Config returns the configuration with the vault flags applied. With --target, salvor.yaml
// is optional, and the rest of the configuration is empty without it.
func (o *Vault) Config(sess *session.Session) (cluster.Config, error) {
	cfg, err := sess.LoadConfig()
	if err != nil {
		// With --target, continue without the file, unless --config names one that exists but is unusable.
		if len(o.Targets) == 0 && sess.ConfigPath == "" && errors.Is(err, fs.ErrNotExist) {
			return cfg, i18n.WithHint(err, "without salvor.yaml, pass the vault's location with --target (a directory, s3://… or sftp://…) and the private key with --identity KEY.txt")
		}
		if len(o.Targets) == 0 || errors.Is(err, cluster.ErrManaged) || (sess.ConfigPath != "" && !errors.Is(err, fs.ErrNotExist)) {
			return cfg, err
		}
		cfg = cluster.Config{}
	}
	return o.Apply(cfg)
}

// Apply returns cfg with its vault settings overridden by the flags.
func (o *Vault) Apply(cfg cluster.Config) (cluster.Config, error) {
	if cfg.Vault == nil {
		cfg.Vault = &cluster.Vault{}
	} else {
		copied := *cfg.Vault
		cfg.Vault = &copied
	}
	if len(o.Targets) > 0 {
		cfg.Vault.Targets = nil
		for i, text := range o.Targets {
			t, err := backup.ParseTarget(text, i+1)
			if err != nil {
				return cfg, exit.UsageError(err)
			}
			cfg.Vault.Targets = append(cfg.Vault.Targets, t)
		}
	}
	if o.identity != "" {
		cfg.Vault.Identity, cfg.Vault.PassphraseFile = o.identity, ""
	}
	if o.SigningKey != "" {
		cfg.Vault.SigningKey = o.SigningKey
	}
	for _, key := range o.trusted {
		if _, err := catalog.ParsePublic(key); err != nil {
			return cfg, exit.Usagef("--trust %s: %w", key, err)
		}
		if cfg.Vault.Trusted = backup.TrustedKeys(*cfg.Vault); !slices.Contains(cfg.Vault.Trusted, key) {
			cfg.Vault.Trusted = append(cfg.Vault.Trusted, key)
		}
	}
	return cfg, nil
}

// WithVault opens the vault, calls do, and closes the vault.
func (o *Vault) WithVault(ctx context.Context, sess *session.Session, options backup.Options, do func(context.Context, *backup.Vault, cluster.Config) error) error {
	cfg, err := o.Config(sess)
	if err != nil {
		return err
	}
	sess.PreferAgents(cfg)
	v, err := backup.OpenVault(cfg, options)
	if err != nil {
		return err
	}
	return errors.Join(do(ctx, v, cfg), v.Close())
}
