package command

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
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
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// checkedLine is the result of checking one copy of a backup.
type checkedLine struct {
	Backup string `json:"backup"`
	Target string `json:"target"`
	OK     bool   `json:"ok"`
	Why    string `json:"why,omitempty"`
}

// VaultCheckDocument lists the results of `salvor vault check`.
type VaultCheckDocument struct {
	Copies   []checkedLine `json:"copies"`
	Problems []ProblemLine `json:"problems"`
	// Log is the shipped log that follows those backups, on each target.
	Log []backup.LogCheck `json:"log,omitempty"`
}

func vaultCheckCommand(sess *session.Session, vaultFlags *flags.Vault) *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use:   "check [BACKUP...]",
		Short: "Verify the checksums of every copy of a backup",
		Long: `Read the newest backup, the named backups or --all from every target, and compare the
checksum of each chunk with the manifest. The shipped log that follows each backup is
read too, up to the next backup. No key is needed. The exit code is 3 if a copy is
damaged. Run "salvor vault complete --verify" to repair it from another copy.`,
	}
	c.Flags().BoolVar(&all, "all", false, "check all backups")
	c.RunE = func(c *cobra.Command, args []string) error {
		return vaultFlags.WithVault(c.Context(), sess, backup.Options{AnySigner: true}, func(ctx context.Context, v *backup.Vault, _ cluster.Config) error {
			var cat vault.Catalogue
			var err error
			if all {
				cat, err = v.List(ctx)
			} else {
				cat, err = v.ListFor(ctx, args...)
			}
			if err != nil {
				return err
			}
			entries, err := selectBackups(cat, args, all)
			if err != nil {
				return err
			}
			return runVaultCheck(ctx, sess.UI, v, cat, entries)
		})
	}
	return c
}

// selectBackups returns all backups, the named ones, or else the newest.
func selectBackups(cat vault.Catalogue, names []string, all bool) ([]catalog.Entry, error) {
	if all {
		return cat.Entries, nil
	}
	if len(names) == 0 {
		names = []string{cluster.NewestBackup}
	}
	var entries []catalog.Entry
	for _, n := range names {
		e, err := backup.EntryOf(cat, n)
		if err != nil {
			return nil, err
		}
		entries = append(entries, e)
	}
	return entries, nil
}

func runVaultCheck(ctx context.Context, ui *console.UI, v *backup.Vault, cat vault.Catalogue, entries []catalog.Entry) error {
	lines := []checkedLine{}
	bad := catalogError(cat) != nil
	for _, e := range entries {
		for _, c := range v.Check(ctx, e) {
			l := checkedLine{Backup: e.Manifest.ID, Target: c.Target, OK: c.Err == nil}
			status := i18n.Textf("intact")
			if c.Err != nil {
				l.Why, bad, status = c.Err.Error(), true, i18n.Textf("FAILED: %v", c.Err)
			}
			lines = append(lines, l)
			ui.Printf("%-28s %-14s %s\n", l.Backup, l.Target, status)
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	log, err := v.CheckLog(ctx, entries, backup.LogCheckOptions{})
	if err != nil {
		return err
	}
	showLogChecks(ui, log)
	ui.JSON("VaultCheck", VaultCheckDocument{lines, problemLines(ui, cat.Problems), log})
	printVaultProblems(ui, cat.Problems)
	return exit.IfFindings(bad || slices.ContainsFunc(log, logFailed), nil)
}

// proveOptions holds the flags of `salvor vault prove`.
type proveOptions struct {
	targets    []string
	scratch    string
	programs   string
	ifUnproven bool
	// checkLog also checks the shipped log that follows the backup.
	checkLog bool
	// withoutJSON leaves standard output to the document of another command.
	withoutJSON bool
}

func proveCommand(sess *session.Session, vaultFlags *flags.Vault) *cobra.Command {
	opts := proveOptions{checkLog: true}
	c := &cobra.Command{
		Use:   "prove [BACKUP]",
		Short: "Test-restore a backup: fetch, decrypt and restore it, and start etcd on it",
		Long: `Fetch the newest backup or the named one, decrypt it, and restore it into a scratch
directory. Run all levels of "salvor snapshot check", including starting etcd, and
check the bundle against the data. The result is signed and stored with the backup,
which then counts as proven. The shipped log that follows the backup is read and
decrypted too. The exit code is 13 if the backup fails the test, or if no target has
an intact copy of that log.

In a managed cluster's backup, every object is decoded. With --programs, a temporary
API server must also return them all.`,
		Args: cobra.MaximumNArgs(1),
	}
	c.Flags().StringArrayVar(&opts.targets, "only-target", nil, "fetch from this target only; may be repeated")
	c.Flags().StringVar(&opts.scratch, "scratch", "", "directory for temporary copies; needs free space for three snapshots (default: backup.scratch, or scratch in the agent's directory)")
	c.Flags().StringVar(&opts.programs, "programs", "", "`DIR` with the kube-apiserver that loads a managed cluster's backup (default: drill.programs)")
	c.Flags().BoolVar(&opts.ifUnproven, "if-unproven", false, "do nothing if the backup is already proven")
	c.RunE = func(c *cobra.Command, args []string) error {
		name := ""
		if len(args) == 1 {
			name = args[0]
		}
		return withBackup(c.Context(), sess, vaultFlags, name, func(ctx context.Context, v *backup.Vault, cfg cluster.Config, e catalog.Entry) error {
			if proof, ok := e.Proven(v.Objectives.ProofLevel); ok && opts.ifUnproven {
				showProof(sess.UI, proof, nil)
				return nil
			}
			return proveBackup(ctx, sess.UI, v, cfg, e, opts)
		})
	}
	return c
}

// proveBackup test-restores a backup and prints the result.
func proveBackup(ctx context.Context, ui *console.UI, v *backup.Vault, cfg cluster.Config, e catalog.Entry, opts proveOptions) error {
	if opts.scratch == "" {
		opts.scratch = backups.ScratchDir(cfg)
	}
	v.Programs = cmp.Or(opts.programs, v.Programs)
	proof, err := v.Prove(ctx, e, backup.ProveOptions{Targets: opts.targets, Scratch: opts.scratch, Who: workflow.Operator(), Say: ui.Progressf})
	if err != nil && !errors.Is(err, backup.ErrProof) {
		return err
	}
	var log []backup.LogCheck
	if opts.checkLog && err == nil {
		if log, err = v.CheckLog(ctx, []catalog.Entry{e}, backup.LogCheckOptions{Targets: opts.targets, Decrypt: true}); err != nil {
			return err
		}
	}
	if !opts.withoutJSON || !ui.IsJSON() {
		showProof(ui, proof, log)
	}
	if err != nil {
		return i18n.Errorf("%w: %w", workflow.ErrUnproven, err)
	}
	if len(log) > 0 && !slices.ContainsFunc(log, func(c backup.LogCheck) bool { return c.OK }) {
		return exit.ErrLogUnproven
	}
	return nil
}

// ProofDocument is the result of a test restore, with the text of its notes.
type ProofDocument struct {
	Notes []NoteLine `json:"notes"`
	// Proof is the signed result.
	Proof catalog.Proof `json:"proof"`
	// Log is the shipped log that follows the backup, on each target. It is not part of
	// the signed proof.
	Log []backup.LogCheck `json:"log,omitempty"`
}

func showProof(ui *console.UI, p catalog.Proof, log []backup.LogCheck) {
	ui.JSON("VaultProof", ProofDocument{noteLines(ui, p.Notes), p, log})
	verdict := i18n.Textf("PROVEN")
	if !p.Passed {
		verdict = i18n.Textf("NOT PROVEN")
	}
	ui.Printf("%s  %s, up to L%d, from %s, fetched and restored in %s (%s, %s)\n", verdict, p.Backup, p.Level, p.From, i18n.Took(p.Duration), p.Who,
		p.When.Format(time.RFC3339))
	printNotes(ui, "  ", p.Notes)
	showLogChecks(ui, log)
}

func keyCommand(sess *session.Session, vaultFlags *flags.Vault) *cobra.Command {
	n := 3
	check := &cobra.Command{
		Use:   "check",
		Short: "Check that the private key decrypts the newest backups",
		Long: `Fetch and decrypt the start of every part of the newest backups, and the shipped log
that follows the newest one. The exit code is 3 if any of them cannot be decrypted.
Run this on the host where the key is stored, after every key change. The vault
records a key that works, and "salvor status" needs one outside the control plane.

If the check passes, the verification keys from salvor.yaml or --trust are added to the
key file as comments. A recovery with only that file then ignores all other backups.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return vaultFlags.WithVault(c.Context(), sess, backup.Options{}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
				return keyCheck(ctx, sess.UI, v, cfg, n)
			})
		},
	}
	check.Flags().IntVar(&n, "backups", n, "number of recent backups to check")
	c := &cobra.Command{Use: "key", Short: "Check the vault's keys", Args: cobra.NoArgs}
	c.AddCommand(check)
	return c
}

// KeyCheckDocument lists what the private key can decrypt.
type KeyCheckDocument struct {
	Parts []keyCheckLine `json:"parts"`
	// Log is the shipped log that follows the newest backup, on each target.
	Log []backup.LogCheck `json:"log,omitempty"`
}

// keyCheckLine is the result for one part of a backup.
type keyCheckLine struct {
	Backup string `json:"backup"`
	Part   string `json:"part"`
	Plain  bool   `json:"plain,omitempty"`
	OK     bool   `json:"ok"`
	Why    string `json:"why,omitempty"`
}

// keyCheck tests the private key on the n newest backups, and on the shipped log after the newest.
func keyCheck(ctx context.Context, ui *console.UI, v *backup.Vault, cfg cluster.Config, n int) error {
	keys, err := v.Identities()
	if err != nil {
		return err
	}
	tried, err := v.CheckKey(ctx, keys, n)
	if err != nil {
		return err
	}
	lines, bad := []keyCheckLine{}, false
	for _, k := range tried {
		l := keyCheckLine{Backup: k.Backup, Part: k.Part, Plain: k.Plain, OK: k.Err == nil}
		status := i18n.Textf("decrypts")
		if k.Plain {
			status = i18n.Textf("not encrypted")
		}
		if k.Err != nil {
			l.Why, bad, status = k.Err.Error(), true, i18n.Textf("CANNOT DECRYPT: %v", k.Err)
		}
		lines = append(lines, l)
		ui.Printf("%-28s %-14s %s\n", l.Backup, l.Part, status)
	}
	cat, err := v.ListOne(ctx, tried[0].Backup)
	if err != nil {
		return err
	}
	log, err := v.CheckLog(ctx, cat.Entries, backup.LogCheckOptions{Decrypt: true})
	if err != nil {
		return err
	}
	showLogChecks(ui, log)
	opensNewest := !slices.ContainsFunc(tried, func(k vault.KeyCheck) bool { return k.Backup == tried[0].Backup && k.Err != nil })
	if e, ok := cat.Find(tried[0].Backup); ok && opensNewest {
		recordKey(ctx, ui, v, cfg, e.Manifest)
	}
	ui.JSON("VaultKeyCheck", KeyCheckDocument{lines, log})
	if !bad && v.Config.Identity != "" {
		recordSigners(ui, v.Config, cat)
	}
	return exit.IfFindings(bad || slices.ContainsFunc(log, logFailed), nil)
}

// recordKey only warns of a failure, because the holder of a key may have read-only access.
func recordKey(ctx context.Context, ui *console.UI, v *backup.Vault, cfg cluster.Config, m catalog.Manifest) {
	switch onNode, err := v.RecordKey(ctx, cfg, m); {
	case err != nil:
		ui.Progressf("warning: %s", err)
	case onNode:
		ui.Linef("This key would be lost with the control plane. Test a copy on another machine too.")
	}
}

// recordSigners adds the trusted verification keys to the private key file. It never adds a key from the
// vault, where anyone with write access can put one.
func recordSigners(ui *console.UI, c cluster.Vault, cat vault.Catalogue) {
	if filepath.Dir(c.Identity) == cluster.AgentDir { // the agents' key is not used without their configuration
		return
	}
	added, err := backup.RecordSigners(c.Identity, backup.TrustedKeys(c))
	switch {
	case err != nil:
		ui.Noticef("warning: %s", err)
	case len(added) > 0:
		ui.Noticef("%s now names %s as a signer of the backups. Replace your other copies of it.", c.Identity, strings.Join(added, ", "))
	case len(cat.Entries) > 0 && cat.Entries[0].Trust != catalog.TrustConfigured:
		ui.Noticef("warning: %s does not name the signer of the backups, so it cannot tell them from forged ones. To add it, run this again with salvor.yaml, or with --trust and the agents' verification key.", c.Identity)
	}
}

func logFailed(c backup.LogCheck) bool { return !c.OK }

// showLogChecks prints a line for each target, and what to do about failures.
func showLogChecks(ui *console.UI, all []backup.LogCheck) {
	for _, c := range all {
		if c.OK {
			ui.Linef("The shipped log on target %s is readable from entry %d to %d.", c.Target, c.First, c.Last)
		}
		for _, problem := range i18n.RecordedAll(c.Problems, c.ProblemTexts) {
			ui.Linef("The shipped log on target %s CANNOT BE REPLAYED: %s", c.Target, problem)
		}
	}
	if slices.ContainsFunc(all, logFailed) {
		ui.Linef("If these entries follow the newest backup, run `salvor backup`, so that a recovery does not need them.")
	}
}
