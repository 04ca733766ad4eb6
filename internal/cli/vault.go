package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/workflow"
)

// vaultFlags selects the vault. With these flags, no salvor.yaml is needed.
type vaultFlags struct {
	targets    []string
	identity   string
	signingKey string
}

const identityUsage = "private key file that decrypts backups (age identity or SSH key)"

// addIdentity adds only --identity, for commands that use the vault in salvor.yaml.
func (o *vaultFlags) addIdentity(c *cobra.Command) {
	c.Flags().StringVar(&o.identity, "identity", "", identityUsage)
}

// addFlags adds the flags for reading a vault.
func (o *vaultFlags) addFlags(c *cobra.Command) {
	f := c.PersistentFlags()
	f.StringArrayVar(&o.targets, "target", nil, "use this vault target instead of those in salvor.yaml; may be repeated")
	f.StringVar(&o.identity, "identity", "", identityUsage)
}

func (a *app) vaultCommand() *cobra.Command {
	var o vaultFlags
	c := &cobra.Command{
		Use:   "vault",
		Short: "List, verify, copy, prune and fetch backups",
		Long: `These commands work on all targets in salvor.yaml. On a host without salvor.yaml,
pass the targets with --target and the private key with --identity.

A target is one of:
  DIRECTORY
  s3://BUCKET[/PREFIX]?endpoint=URL   with keys from the environment
                                      (AWS_ACCESS_KEY_ID) or from credentials=FILE
  sftp://USER@HOST/PATH?identity=FILE&knownHosts=FILE

` + exitCodesHelp,
		Example: `  # List the backups in an S3 bucket
  salvor vault ls --target 's3://BUCKET/PREFIX?endpoint=https://HOST' --identity KEY.txt

  # Fetch the etcd snapshot and the control plane's files
  salvor vault get --target /mnt/tape --identity KEY.txt --snapshot snap.db --bundle plane/

  # Restore keys and manifests to reinstalled hosts
  salvor vault put-back --target /mnt/tape --identity KEY.txt`,
		Args: usageArgs(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	f := c.PersistentFlags()
	o.addFlags(c)
	f.StringVar(&o.signingKey, "signing-key", "", "key file that signs backup manifests")
	c.AddCommand(a.vaultInitCommand(&o), a.vaultListCommand(&o), a.vaultStatusCommand(&o), a.vaultGetCommand(&o), a.vaultPutBackCommand(&o), a.vaultCheckCommand(&o),
		a.vaultProveCommand(&o), a.vaultPruneCommand(&o), a.vaultHoldCommand(&o), a.vaultReleaseCommand(&o), a.vaultCompleteCommand(&o), a.vaultKeyCommand(&o))
	return c
}

// vaultConfig returns the configuration with the vault flags applied. With --target, salvor.yaml
// is optional, and the rest of the configuration is empty without it.
func (a *app) vaultConfig(o *vaultFlags) (cluster.Config, error) {
	cfg, err := a.loadConfig()
	if err != nil {
		// With --target, continue without the file, unless --config names one that exists but is unusable.
		if len(o.targets) == 0 && a.configPath == "" && errors.Is(err, fs.ErrNotExist) {
			return cfg, i18n.WithHint(err, "without salvor.yaml, pass the vault's location with --target (a directory, s3://… or sftp://…) and the private key with --identity KEY.txt")
		}
		if len(o.targets) == 0 || (a.configPath != "" && !errors.Is(err, fs.ErrNotExist)) {
			return cfg, err
		}
		cfg = cluster.Config{}
	}
	return o.apply(cfg)
}

// apply returns cfg with its vault settings overridden by the flags.
func (o *vaultFlags) apply(cfg cluster.Config) (cluster.Config, error) {
	if cfg.Vault == nil {
		cfg.Vault = &cluster.Vault{}
	} else {
		own := *cfg.Vault
		cfg.Vault = &own
	}
	if len(o.targets) > 0 {
		cfg.Vault.Targets = nil
		for i, text := range o.targets {
			t, err := backup.ParseTarget(text, i+1)
			if err != nil {
				return cfg, usageError{err}
			}
			cfg.Vault.Targets = append(cfg.Vault.Targets, t)
		}
	}
	if o.identity != "" {
		cfg.Vault.Identity, cfg.Vault.PassphraseFile = o.identity, ""
	}
	if o.signingKey != "" {
		cfg.Vault.SigningKey = o.signingKey
	}
	return cfg, nil
}

// openVault opens the vault that the flags or salvor.yaml describe.
func (a *app) openVault(o *vaultFlags, b backup.Options) (*backup.Vault, cluster.Config, error) {
	cfg, err := a.vaultConfig(o)
	if err != nil {
		return nil, cfg, err
	}
	v, err := workflow.OpenVault(cfg, b)
	return v, cfg, err
}

// withVault checks the output format, opens the vault, calls do, and closes the vault.
func (a *app) withVault(ctx context.Context, o *vaultFlags, b backup.Options, formats []string, do func(context.Context, *backup.Vault, cluster.Config) error) error {
	if err := a.requireFormat(formats...); err != nil {
		return err
	}
	v, cfg, err := a.openVault(o, b)
	if err != nil {
		return err
	}
	return errors.Join(do(ctx, v, cfg), v.Close())
}

// printVaultProblems writes the vault's problems to standard error, unless the output is JSON.
func (a *app) printVaultProblems(problems []vault.Problem) {
	if a.output == "json" {
		return
	}
	for _, p := range problems {
		fmt.Fprintf(a.err, "%s\n", backup.ProblemText(p).In(a.language()))
	}
}
