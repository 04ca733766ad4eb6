package command

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/putback"
)

// putBackOptions holds the flags of `salvor vault put-back`.
type putBackOptions struct {
	vaultGetOptions
	hosts, addresses, replace []string
	dryRun, yes, otherMachine bool
}

// PutBackDocument describes the files that were restored from a backup.
type PutBackDocument struct {
	Backup string `json:"backup"`
	// Case is the name of the case. It is empty if nothing was written.
	Case   string          `json:"case"`
	DryRun bool            `json:"dryRun"`
	Hosts  []*putback.Line `json:"hosts"`
	// SalvorYAML is the path of the configuration that was written. It is empty if one existed.
	SalvorYAML string `json:"salvorYAML"`
}

func putBackCommand(sess *session.Session, vaultFlags *flags.Vault) *cobra.Command {
	var opts putBackOptions
	c := &cobra.Command{
		Use:         "put-back [BACKUP]",
		Short:       "Restore keys, manifests and systemd units to reinstalled hosts",
		Annotations: session.Needs(cluster.FeatureHosts),
		Long: `Compare the bundle of the newest intact backup, or of the named one, with every host.
Show the differences and, after approval, write the missing files with their owners and
modes. A file that exists and differs is kept, unless --replace names it. Then it is
first moved to replaced/ in the host's state directory. This is saved as a case, so
"salvor case resume" and "salvor case rollback" work on it.

The kubelet is stopped before anything is written, so that it cannot start an empty
etcd. A host on which etcd is running is skipped. etcd's data is not touched: run
"salvor recover" afterwards to restore it and start the kubelet.

A k3s server that has become another cluster is stopped, and its token and keys are
replaced. On a reinstalled server, so are its settings and node password.

If there is no salvor.yaml, the backup's is used and written to the current directory.
A host that it describes as local may now be remote: pass its address with --address.`,
		Args: cobra.MaximumNArgs(1),
	}
	f := c.Flags()
	f.StringArrayVar(&opts.hosts, "only-host", nil, "restore only this host from salvor.yaml; may be repeated")
	f.StringArrayVar(&opts.addresses, "address", nil, "current SSH address of a host, as NAME=[user@]host[:port]; may be repeated")
	f.StringArrayVar(&opts.replace, "replace", nil, "replace this file, or the files below this directory, if they differ; may be repeated")
	f.BoolVar(&opts.dryRun, "dry-run", false, "show the differences without writing anything")
	f.BoolVar(&opts.yes, "yes", false, "do not prompt for approval")
	f.BoolVar(&opts.otherMachine, "other-machine", false, "accept a host whose name and addresses all differ from those in the backup")
	f.StringVar(&opts.clusterID, "of", "", "select the cluster by its kube-system UID or etcd cluster ID")
	f.BoolVar(&opts.anyCluster, "any-cluster", false, "accept a backup of any cluster")
	c.RunE = func(c *cobra.Command, args []string) error {
		name := ""
		if len(args) == 1 {
			name = args[0]
		}
		return vaultFlags.WithVault(c.Context(), sess, backup.Options{}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
			return runPutBack(ctx, sess, v, name, cfg, opts)
		})
	}
	return c
}

func runPutBack(ctx context.Context, sess *session.Session, v *backup.Vault, name string, cfg cluster.Config, opts putBackOptions) (err error) {
	chosen, files, err := opts.readBundle(ctx, sess, v, name)
	if err != nil {
		return err
	}
	useBackupConfig := len(cfg.Hosts) == 0
	if useBackupConfig {
		if cfg, err = config.Parse(sess.UI.Sprintf("salvor.yaml of backup %s", chosen.ID), files.Config); err != nil {
			return i18n.WithHint(err, "create a salvor.yaml, for example with `salvor setup init --host …`, and try again")
		}
	}
	if err := putback.OverrideAddresses(&cfg, opts.addresses); err != nil {
		return err
	}
	sess.UI.Printf("backup  %s of cluster %s, taken %s (%s ago)\n", chosen.ID, console.NameOrNone(chosen.Cluster.Name), chosen.Created.Format(time.RFC3339), i18n.Ago(chosen.Age))
	sess.UseSSH() // agents change nothing
	fleet, err := sess.Workflow().Fleet(cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, fleet.Close()) }()
	lines, err := putback.Lines(fleet, files, opts.hosts)
	if err != nil {
		return err
	}
	result, err := putback.Run(ctx, sess.Workflow(), fleet, putback.Request{
		Case:  workflow.Case{DryRun: opts.dryRun, Approve: caserun.FilesApprover(sess.UI, opts.yes), Progress: sess.UI.ShowProgress},
		Lines: lines, Replace: opts.replace, OtherMachine: opts.otherMachine, UntrustedSigner: chosen.UntrustedSigner(),
		Compared: func() error { return showPutBack(sess.UI, lines, opts.replace) },
	})
	if err != nil {
		return err
	}
	caseName := ""
	if result.Verdict != nil { // files were written
		caseName = result.Plan.Case
	}
	return finishPutBack(sess.UI, lines, chosen.ID, caseName, cfg, files, opts, useBackupConfig)
}

// finishPutBack writes salvor.yaml if there was none, and prints the result and the next steps.
func finishPutBack(ui *console.UI, lines []*putback.Line, id, caseName string, cfg cluster.Config, b bundle.Bundle, opts putBackOptions, useBackupConfig bool) error {
	configFile := ""
	if useBackupConfig && !opts.dryRun {
		err := writeBackupConfig("salvor.yaml", cfg, b.Config, len(opts.addresses) > 0)
		switch {
		case errors.Is(err, fs.ErrExist): // keep the existing file
		case err != nil:
			return err
		default:
			configFile = "salvor.yaml"
		}
	}
	ui.JSON("VaultPutBack", PutBackDocument{id, caseName, opts.dryRun, lines, configFile})
	showPutBackResult(ui, lines, configFile, caseName, opts.dryRun)
	failed := 0
	for _, l := range lines {
		if l.Why != "" {
			failed++
		}
	}
	switch failed {
	case 0:
		return nil
	case len(lines):
		return workflow.ErrUnobserved
	}
	return exit.ErrFindings
}

// writeBackupConfig writes the backup's salvor.yaml to path, with the changes from --address. It returns
// fs.ErrExist rather than replace an existing file.
func writeBackupConfig(path string, cfg cluster.Config, text []byte, changed bool) error {
	if changed {
		_, err := config.Save(path, cfg, config.SaveOptions{})
		return err
	}
	return durable.NewFile(path, text, 0o600)
}
