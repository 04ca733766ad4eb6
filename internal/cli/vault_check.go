package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
)

// checkedLine is one copy that was read.
type checkedLine struct {
	Backup string `json:"backup"`
	Target string `json:"target"`
	OK     bool   `json:"ok"`
	Why    string `json:"why,omitempty"`
}

// checkDocument is what became of all that were read.
type checkDocument struct {
	Copies   []checkedLine `json:"copies"`
	Problems []problemLine `json:"problems"`
	// Log is the shipped log that follows those backups, on each target.
	Log []backup.LogCheck `json:"log,omitempty"`
}

func (a *app) vaultCheckCommand(o *vaultFlags) *cobra.Command {
	var all bool
	c := &cobra.Command{
		Use:   "check [BACKUP...]",
		Short: "Read every byte of every copy and hold it against the manifests",
		Long: `Check reads the newest backup, the named ones, or --all, from every target, and
compares each chunk's digest. It needs no key. It exits with 3 when a byte is
wrong; ` + "`salvor vault complete`" + ` then makes that copy anew from another one.
It also reads the shipped log that follows those backups, up to the next backup.

` + exitCodes,
	}
	c.Flags().BoolVar(&all, "all", false, "all backups")
	c.RunE = func(c *cobra.Command, list []string) error {
		return a.withVault(c.Context(), o, backup.Options{}, []string{"text", "json"}, func(ctx context.Context, v *backup.Vault, _ cluster.Config) error {
			var cat vault.Catalogue
			var err error
			if all {
				cat, err = v.List(ctx)
			} else {
				cat, err = v.ListFor(ctx, list...)
			}
			if err != nil {
				return err
			}
			entries, err := chosen(cat, list, all)
			if err != nil {
				return err
			}
			return a.vaultCheck(ctx, v, cat, entries)
		})
	}
	return c
}

// chosen gives the named backups, all, or the newest.
func chosen(cat vault.Catalogue, names []string, all bool) ([]catalog.Entry, error) {
	if all {
		return cat.Entries, nil
	}
	if len(names) == 0 {
		names = []string{cluster.NewestBackup}
	}
	var entries []catalog.Entry
	for _, n := range names {
		e, err := workflow.PickBackup(cat, n)
		if err != nil {
			return nil, err
		}
		entries = append(entries, e)
	}
	return entries, nil
}

func (a *app) vaultCheck(ctx context.Context, v *backup.Vault, cat vault.Catalogue, entries []catalog.Entry) error {
	lines := []checkedLine{}
	bad := wrong(cat) != nil
	for _, e := range entries {
		for _, c := range v.Check(ctx, e) {
			l := checkedLine{Backup: e.Manifest.ID, Target: c.Target, OK: c.Err == nil}
			word := "right"
			if c.Err != nil {
				l.Why, bad, word = c.Err.Error(), true, "WRONG: "+c.Err.Error()
			}
			lines = append(lines, l)
			if err := a.tell("%-28s %-14s %s\n", l.Backup, l.Target, word); err != nil {
				return err
			}
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	log, err := v.CheckLog(ctx, entries, backup.LogCheckOptions{})
	if err != nil {
		return err
	}
	if err := a.showLogChecks(log); err != nil {
		return err
	}
	if a.output == "json" {
		if err := report.JSON(a.out, "VaultCheck", checkDocument{lines, a.problemLines(cat.Problems), log}); err != nil {
			return err
		}
	}
	a.warn(cat.Problems)
	if bad || slices.ContainsFunc(log, logFailed) {
		return errFindings
	}
	return nil
}

// proveOptions are the flags of vault prove.
type proveOptions struct {
	from    []string
	scratch string
	missing bool
	// log also checks the shipped log that follows the backup.
	log bool
}

func (a *app) vaultProveCommand(o *vaultFlags) *cobra.Command {
	p := proveOptions{log: true}
	c := &cobra.Command{
		Use:   "prove [BACKUP]",
		Short: "Prove a backup by restoring it: fetch, unseal, restore, start an etcd on it",
		Long: `Prove fetches the newest backup, or the named one, unseals it, restores it into a
scratch folder, climbs the ladder of ` + "`salvor snapshot check`" + ` up to an etcd that
serves it, and holds the bundle against the data. The result is stored, signed,
beside the backup. It then reads and decrypts the shipped log that follows the
backup. It exits with 13 when the backup does not pass, or when no target has
that log intact.

` + exitCodes,
		Args: args(cobra.MaximumNArgs(1)),
	}
	c.Flags().StringArrayVar(&p.from, "from", nil, "fetch from this target only; may be repeated")
	c.Flags().StringVar(&p.scratch, "scratch", "", "folder for copies, with room for three times a snapshot (default: backup.scratch, else scratch in the agent's folder)")
	c.Flags().BoolVar(&p.missing, "if-unproven", false, "do nothing if the backup is proven already")
	c.RunE = func(c *cobra.Command, list []string) error {
		name := ""
		if len(list) == 1 {
			name = list[0]
		}
		return a.withVault(c.Context(), o, backup.Options{Write: true}, []string{"text", "json"}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
			cat, err := v.ListFor(ctx, name)
			if err != nil {
				return err
			}
			e, err := workflow.PickBackup(cat, name)
			if err != nil {
				return err
			}
			if proof, ok := e.Proven(v.Objectives.ProofLevel); ok && p.missing {
				return a.showProof(proof, nil)
			}
			return a.proveBackup(ctx, v, cfg, e, p)
		})
	}
	return c
}

// proveBackup proves a backup and shows the result.
func (a *app) proveBackup(ctx context.Context, v *backup.Vault, cfg cluster.Config, e catalog.Entry, p proveOptions) error {
	if p.scratch == "" {
		p.scratch = workflow.Scratch(cfg)
	}
	proof, err := v.Prove(ctx, e, backup.Proving{Targets: p.from, Scratch: p.scratch, Who: workflow.Operator(), Say: a.progressSay()})
	if err != nil && !errors.Is(err, backup.ErrProof) {
		return err
	}
	var log []backup.LogCheck
	if p.log && err == nil {
		if log, err = v.CheckLog(ctx, []catalog.Entry{e}, backup.LogCheckOptions{Targets: p.from, Decrypt: true}); err != nil {
			return err
		}
	}
	if err := a.showProof(proof, log); err != nil {
		return err
	}
	if err != nil {
		return i18n.Errorf("%w: %w", workflow.ErrUnproven, err)
	}
	if len(log) > 0 && !slices.ContainsFunc(log, func(c backup.LogCheck) bool { return c.OK }) {
		return errLogUnproven
	}
	return nil
}

// proofDocument is a proof, with its notes in words.
type proofDocument struct {
	Notes []noteLine `json:"notes"`
	// Proof is as it was signed.
	Proof catalog.Proof `json:"proof"`
	// Log is the shipped log that follows the backup, on each target. It is not part of
	// the signed proof.
	Log []backup.LogCheck `json:"log,omitempty"`
}

func (a *app) showProof(p catalog.Proof, log []backup.LogCheck) error {
	if a.output == "json" {
		return report.JSON(a.out, "VaultProof", proofDocument{a.noteLines(p.Notes), p, log})
	}
	verdict := "PROVEN"
	if !p.Passed {
		verdict = "NOT PROVEN"
	}
	if err := a.say("%s  %s, up to L%d, from %s, fetched and restored in %s (%s, %s)\n", a.word(verdict), p.Backup, p.Level, p.From, i18n.Took(p.Duration), p.Who,
		p.When.Format(time.RFC3339)); err != nil {
		return err
	}
	if err := a.sayNotes("  ", p.Notes); err != nil {
		return err
	}
	return a.showLogChecks(log)
}

// progressSay writes what goes on to standard error.
func (a *app) progressSay() func(format string, args ...any) {
	return func(format string, args ...any) {
		if a.output != "json" {
			fmt.Fprintln(a.err, worded(a.spoken(), format, args...))
		}
	}
}

func (a *app) vaultKeyCommand(o *vaultFlags) *cobra.Command {
	n := 3
	check := &cobra.Command{
		Use:   "check",
		Short: "Try whether the private key opens the newest backups: before the disaster",
		Long: `Check fetches the beginning of every part of the newest backups and decrypts it.
It also decrypts the shipped log that follows the newest backup. It exits with 3
when any of these does not open. Run it where the key is kept, after every change
of keys.

` + exitCodes,
		Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error {
			return a.withVault(c.Context(), o, backup.Options{}, []string{"text", "json"}, func(ctx context.Context, v *backup.Vault, _ cluster.Config) error {
				return a.keyCheck(ctx, v, n)
			})
		},
	}
	check.Flags().IntVar(&n, "backups", n, "how many of the newest to try")
	c := &cobra.Command{Use: "key", Short: "Look after the keys of the vault", Args: args(cobra.NoArgs),
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() }}
	c.AddCommand(check)
	return c
}

// keyCheckDocument is what the private key opens.
type keyCheckDocument struct {
	Parts []keyCheckLine `json:"parts"`
	// Log is the shipped log that follows the newest backup, on each target.
	Log []backup.LogCheck `json:"log,omitempty"`
}

// keyCheckLine is one part that was tried.
type keyCheckLine struct {
	Backup string `json:"backup"`
	Part   string `json:"part"`
	Plain  bool   `json:"plain,omitempty"`
	OK     bool   `json:"ok"`
	Why    string `json:"why,omitempty"`
}

func (a *app) keyCheck(ctx context.Context, v *backup.Vault, n int) error {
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
		word := "opens"
		if k.Plain {
			word = "is not encrypted"
		}
		if k.Err != nil {
			l.Why, bad, word = k.Err.Error(), true, "DOES NOT OPEN: "+k.Err.Error()
		}
		lines = append(lines, l)
		if err := a.tell("%-28s %-14s %s\n", l.Backup, l.Part, word); err != nil {
			return err
		}
	}
	cat, err := v.ListOne(ctx, tried[0].Backup)
	if err != nil {
		return err
	}
	log, err := v.CheckLog(ctx, cat.Entries, backup.LogCheckOptions{Decrypt: true})
	if err != nil {
		return err
	}
	if err := a.showLogChecks(log); err != nil {
		return err
	}
	if a.output == "json" {
		if err := report.JSON(a.out, "VaultKeyCheck", keyCheckDocument{lines, log}); err != nil {
			return err
		}
	}
	if bad || slices.ContainsFunc(log, logFailed) {
		return errFindings
	}
	return nil
}
