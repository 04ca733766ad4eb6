package command

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// vaultInitOptions holds the flags of `salvor vault init`.
type vaultInitOptions struct {
	identity string
	label    string
	medium   string
}

// VaultInitDocument describes an initialized vault.
type VaultInitDocument struct {
	// Made is true if the signing key was newly generated.
	Made bool `json:"made"`
	// Others lists the verification keys that are in the vault but not trusted on this host.
	Others []string `json:"others"`
	// Recipient is the public key of the newly generated private key.
	Recipient string       `json:"recipient,omitempty"`
	Targets   []TargetLine `json:"targets"`
	// Verify is the verification key for this host's backups.
	Verify string `json:"verify"`
}

func vaultInitCommand(sess *session.Session, vaultFlags *flags.Vault) *cobra.Command {
	var opts vaultInitOptions
	c := &cobra.Command{
		Use:   "init",
		Short: "Create the signing key and initialize all targets",
		Long: `Create the file that vault.signingKey names, if it does not exist. Test every target,
and write to it the verification key and instructions for restoring without Salvor.
It is safe to run this again.

With --new-identity, also create the private key that decrypts backups. Its file names
the trusted verification keys. Print it, and store it away from the cluster. With
--label, add the medium that is inserted in a removable target to the vault.

If several hosts take backups, each with its own signing key, the keys that are missing
from vault.trusted are listed, along with the line to add.`,
		Args: cobra.NoArgs,
	}
	c.Flags().StringVar(&opts.identity, "new-identity", "", "generate an age identity, write it to this new file, and print its recipient")
	c.Flags().StringVar(&opts.label, "label", "", "give the inserted medium this label")
	c.Flags().StringVar(&opts.medium, "medium", "", "removable target to label, if there are several")
	c.RunE = func(c *cobra.Command, _ []string) error {
		cfg, err := vaultFlags.Config(sess)
		if err != nil {
			return err
		}
		sess.PreferAgents(cfg)
		return runVaultInit(c.Context(), sess.UI, cfg, opts)
	}
	return c
}

func runVaultInit(ctx context.Context, ui *console.UI, cfg cluster.Config, opts vaultInitOptions) error {
	var result VaultInitDocument
	if opts.identity != "" {
		var err error
		if result.Recipient, err = backup.NewIdentity(opts.identity, time.Now()); err != nil {
			return err
		}
		ui.Printf("private key   %s: print it, store it away from the cluster, and test it with `salvor vault key check`\nrecipient     %s (for vault.recipients)\n",
			opts.identity, result.Recipient)
	}
	if c := cfg.Vault; len(c.Recipients) == 0 && c.PassphraseFile == "" && !c.Plain {
		recipient := cmp.Or(result.Recipient, "age1…")
		ui.Printf("%s\n  recipients: [%s]\n",
			ui.Sprintf("NO RECIPIENT  backups could not be decrypted, so none are taken. Add this under vault:"), recipient)
	}
	if cfg.Vault.SigningKey == "" {
		return i18n.WithHint(i18n.Errorf("no signing key file is configured"), "set vault.signingKey, for example to /etc/salvor/vault.sign, or pass --signing-key")
	}
	public, made, err := backup.SigningKey(cfg.Vault.SigningKey)
	if err != nil {
		return err
	}
	result.Verify, result.Made = public, made
	if opts.identity != "" {
		if _, err := backup.RecordSigners(opts.identity, append(backup.TrustedKeys(*cfg.Vault), public)); err != nil {
			return err
		}
	}
	keyFile := i18n.Verbatim(cfg.Vault.SigningKey)
	if made {
		keyFile = i18n.Textf("%s, newly created", keyFile)
	}
	ui.Printf("signing key   %s\nverify with   %s (for vault.trusted, on every host)\n", keyFile, public)
	v, err := backup.OpenVault(cfg, backup.Options{Write: true})
	if err != nil {
		return err
	}
	defer v.Close()
	if opts.label != "" {
		if err := v.Label(opts.medium, opts.label, time.Now()); err != nil {
			return err
		}
	}
	results := v.Prepare(ctx)
	showTrust(ui, v.Keys(ctx), cfg.Vault.Trusted, public, &result)
	return showVaultInit(ui, results, result)
}

// showTrust prints the signing keys in the vault that salvor.yaml does not trust. It never trusts
// them automatically, because anyone who can write to a target can add a key.
func showTrust(ui *console.UI, inVault []ed25519.PublicKey, trusted []string, ownKey string, result *VaultInitDocument) {
	others := []string{}
	for _, key := range inVault {
		if text := catalog.FormatPublic(key); text != ownKey && !slices.Contains(trusted, text) {
			others = append(others, text)
		}
	}
	result.Others = others
	ownMissing := !slices.Contains(trusted, ownKey)
	ownExcluded := ownMissing && len(trusted) > 0 // an empty list trusts the host's own key
	if ownExcluded {
		ui.Printf("NOT TRUSTED   vault.trusted does not list this host's key, so other hosts will not trust its backups\n")
	}
	for _, text := range others {
		ui.Printf("another key   %s is in the vault but is not trusted on this host\n", text)
	}
	if len(others) == 0 && !ownExcluded {
		return
	}
	list := slices.Clone(trusted)
	if ownMissing {
		list = append(list, ownKey)
	}
	list = append(list, others...)
	ui.Printf("If all these keys belong to your hosts, add this under vault in salvor.yaml on every host:\n  trusted: [%s]\n", strings.Join(list, ", "))
}

func showVaultInit(ui *console.UI, results map[string]error, result VaultInitDocument) error {
	lines, bad := []TargetLine{}, false
	for _, n := range slices.Sorted(maps.Keys(results)) {
		l := TargetLine{Target: n, OK: results[n] == nil}
		status := i18n.Textf("ready")
		if err := results[n]; err != nil {
			l.Why, bad, status = err.Error(), true, i18n.Textf("NOT READY: %v", err)
		}
		lines = append(lines, l)
		ui.Printf("%-13s %s\n", n, status)
	}
	result.Targets = lines
	ui.JSON("VaultInit", result)
	return exit.IfFindings(bad, nil)
}
