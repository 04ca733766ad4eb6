package cli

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
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/workflow"
)

// putBackOptions are the flags of vault put-back.
type putBackOptions struct {
	getOptions
	hosts, at, replace []string
	dry, yes, other    bool
}

// putBackDocument is what became of the files of a backup.
type putBackDocument struct {
	Backup string `json:"backup"`
	// Case is the name of the case; empty where nothing was to be done.
	Case   string                  `json:"case"`
	DryRun bool                    `json:"dryRun"`
	Hosts  []*workflow.PutBackLine `json:"hosts"`
	// SalvorYAML is the configuration that was written; empty where one was there.
	SalvorYAML string `json:"salvorYAML"`
}

func (a *app) vaultPutBackCommand(o *vaultFlags) *cobra.Command {
	var p putBackOptions
	c := &cobra.Command{
		Use:   "put-back [BACKUP]",
		Short: "Put keys, manifests and units back onto machines that were installed anew",
		Long: `Put-back takes the bundle of the newest proven backup, or of the one that is
named, and compares it with every machine. It shows the difference, asks, and
writes what is missing, with owners and modes. What is there and differs stays,
unless --replace names it: then it is set aside first, in replaced/ of the
machine's state folder. It is a case like any other: resume goes on with it, rollback
takes it back. A kubelet is stopped before anything is written, so that
it starts no etcd without data; recover starts it. A machine on which etcd runs
is left alone. No data of etcd is touched: that is what recover does, afterwards.

Without a salvor.yaml that of the backup is taken, and written here. A machine
that it calls local is another one now: say where it is with --at.

Example:
  salvor vault put-back --target "$T" --identity KEY.txt
  salvor recover        --target "$T" --identity KEY.txt

` + exitCodes,
		Args: args(cobra.MaximumNArgs(1)),
	}
	f := c.Flags()
	f.StringArrayVar(&p.hosts, "host", nil, "this host of salvor.yaml only; may be repeated")
	f.StringArrayVar(&p.at, "at", nil, "where a host is now, over SSH: NAME=[user@]host[:port]; may be repeated")
	f.StringArrayVar(&p.replace, "replace", nil, "replace this file, or all below this folder, where it differs; may be repeated")
	f.BoolVar(&p.dry, "dry-run", false, "show the difference and write nothing")
	f.BoolVar(&p.yes, "yes", false, "do not ask")
	f.BoolVar(&p.other, "other-machine", false, "accept a machine that has neither the name nor an address of the host")
	f.StringVar(&p.of, "of", "", "the cluster that is meant: its kube-system UID, or its etcd cluster ID")
	f.BoolVar(&p.any, "any-cluster", false, "take a backup of whatever cluster")
	c.RunE = func(c *cobra.Command, list []string) error {
		name := ""
		if len(list) == 1 && list[0] != cluster.NewestBackup {
			name = list[0]
		}
		return a.withVault(c.Context(), o, backup.Options{}, []string{"text", "json"}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
			return a.vaultPutBack(ctx, v, name, cfg, p)
		})
	}
	return c
}

func (a *app) vaultPutBack(ctx context.Context, v *backup.Vault, name string, cfg cluster.Config, p putBackOptions) (err error) {
	c, err := a.workflow().ChooseBackup(ctx, v, p.choice(name))
	if err != nil {
		return err
	}
	b, err := v.Bundle(ctx, c)
	if err != nil {
		return workflow.AdviseFetch(err)
	}
	ours := len(cfg.Hosts) == 0
	if ours {
		if cfg, err = config.Parse("salvor.yaml of backup "+c.ID, b.Config); err != nil {
			return i18n.WithHint(err, "write a salvor.yaml, for example with `salvor init --host …`, and run this again")
		}
	}
	if err := workflow.PlaceAt(&cfg, p.at); err != nil {
		return err
	}
	if err := a.tell("backup  %s of cluster %s, made %s (%s ago)\n", c.ID, orNone(c.Cluster.Name), c.Created.Format(time.RFC3339), i18n.Ago(c.Age)); err != nil {
		return err
	}
	fleet, err := a.workflow().Fleet(cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, fleet.Close()) }()
	lines, err := workflow.PutBackLines(fleet, b, p.hosts)
	if err != nil {
		return err
	}
	result, err := a.workflow().PutBack(ctx, fleet, workflow.PutBackRequest{
		Case:  workflow.Case{DryRun: p.dry, Approve: a.putBackApprover(p.yes), Progress: a.showProgress},
		Lines: lines, Replace: p.replace, OtherMachine: p.other,
		Compared: func() error { return a.showPutBack(lines, p.replace) },
	})
	if err != nil {
		return err
	}
	caseName := ""
	if result.Verdict != nil {
		caseName = result.Plan.Case
	}
	return a.putBackEnd(lines, c.ID, caseName, cfg, b, p, ours)
}

// putBackApprover asks for approval of the differences that showPutBack has printed.
func (a *app) putBackApprover(yes bool) workflow.Approver {
	const accepted = "accepted: files of a backup"
	return func(ctx context.Context, _ plan.Plan) (string, error) {
		switch {
		case yes:
			return accepted, nil
		case !a.answers():
			return "", i18n.WithHint(errDeclined, "to write without being asked, add --yes")
		}
		return accepted, a.askFor(ctx, "yes", i18n.New("ask.type-files"))
	}
}

// putBackEnd says what was done and what comes next, and writes salvor.yaml where
// there was none.
func (a *app) putBackEnd(lines []*workflow.PutBackLine, id, caseName string, cfg cluster.Config, b bundle.Bundle, p putBackOptions, ours bool) error {
	written := ""
	if ours && !p.dry {
		err := writeOwn("salvor.yaml", cfg, b.Config, len(p.at) > 0)
		switch {
		case errors.Is(err, fs.ErrExist):
		case err != nil:
			return err
		default:
			written = "salvor.yaml"
		}
	}
	if a.output == "json" {
		if err := report.JSON(a.out, "VaultPutBack", putBackDocument{id, caseName, p.dry, lines, written}); err != nil {
			return err
		}
	} else if err := a.sayPutBack(lines, written, caseName, p.dry); err != nil {
		return err
	}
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
		return workflow.ErrUnseen
	}
	return errFindings
}

// writeOwn writes the backup's salvor.yaml here, with what --at has changed. One
// that is there stays: the error is fs.ErrExist then.
func writeOwn(path string, cfg cluster.Config, text []byte, changed bool) error {
	if changed {
		_, err := config.Save(path, cfg, config.SaveOptions{})
		return err
	}
	return durable.NewFile(path, text, 0o600)
}
