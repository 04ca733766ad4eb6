package cli

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/undelete"
)

// undeleteFlags are those of undelete.
type undeleteFlags struct {
	undelete.Wanted
	from, at, to, conflict string
	source                 sourceFlags
	dry                    bool
	approval               approval
}

func (a *app) undeleteCommand() *cobra.Command {
	f := undeleteFlags{conflict: string(recreate.Skip)}
	c := &cobra.Command{
		Use:   "undelete [KIND/NAME …]",
		Short: "List what was deleted lately, and bring Kubernetes objects back",
		Long: `Without arguments, undelete lists what was deleted in the last minutes, from etcd's
own history: no backup is needed. That history is compacted every few minutes.

With KIND/NAME, -l or --all-in it brings objects back, with what they stand on: their
namespace, definition, Secrets, claims. The API server first says what would become of
each (a dry run); that is the plan, which is shown and asked for. Owners are linked anew,
volumes are found again, and what controllers make is left to them. It is a case like any
other: resume goes on with it, rollback takes it back.

Examples:
  salvor undelete
  salvor undelete deploy/web -n shop
  salvor undelete --all-in shop
  salvor undelete --from vault:newest configmap/coredns -n kube-system

` + exitCodes,
	}
	l := c.Flags()
	l.StringVarP(&f.Namespace, "namespace", "n", "", "only what was in this namespace")
	l.StringVarP(&f.Labels, "selector", "l", "", "only what has these labels, as kubectl takes them")
	l.StringVar(&f.AllIn, "all-in", "", "bring back a namespace with everything in it")
	l.StringVar(&f.from, "from", "", "take the objects from this source: a snapshot, a data dir, vault:ID, vault:newest, live, velero:FILE, survivor:MEMBER, snapshot:HOST:PATH, copy:HOST:PATH")
	l.StringVar(&f.at, "at", "", "as they were at this `TIME` (15:04, 2026-01-02T15:04:05Z, or 10m ago as 10m); with --from vault:newest the newest backup of then")
	l.StringVar(&f.to, "to", "", "bring them into the cluster of this kubeconfig")
	l.StringVar(&f.conflict, "conflict", f.conflict, "what to do with an object that is there and differs: skip, merge or replace")
	l.BoolVar(&f.WithChildren, "with-children", false, "also what controllers make by themselves: ReplicaSets, Pods, Jobs of a CronJob")
	l.BoolVar(&f.dry, "dry-run", false, "show what would be done, and do nothing")
	f.source.addFlags(c)
	f.approval.addFlags(c)
	c.RunE = func(c *cobra.Command, list []string) error {
		f.Names = list
		if err := errors.Join(a.formats("text", "json"), f.check()); err != nil {
			return err
		}
		if len(list) == 0 && f.Labels == "" && f.AllIn == "" {
			if f.from+f.at+f.to != "" || f.dry || f.approval.given() {
				return i18n.WithHint(usageError{i18n.Errorf("it is not said what is to come back")}, "name it (KIND/NAME), or take -l LABELS or --all-in NAMESPACE")
			}
			return a.listDeleted(c.Context(), f)
		}
		return a.undelete(c.Context(), f)
	}
	return c
}

func (f undeleteFlags) check() error {
	if !slices.Contains([]recreate.Conflict{recreate.Skip, recreate.Merge, recreate.Replace}, recreate.Conflict(f.conflict)) {
		return usageError{i18n.Errorf("--conflict %s: use skip, merge or replace", f.conflict)}
	}
	if f.AllIn != "" && (len(f.Names) > 0 || f.Namespace != "") {
		return usageError{i18n.Errorf("--all-in takes a whole namespace: leave out -n and names")}
	}
	if o := f.source.options; f.from == "" && (o.Revision != 0 || o.EncryptionConfig+f.source.wal != "" || len(f.source.vault.targets) > 0) {
		return usageError{i18n.Errorf("--revision, --target, --wal-dir and --encryption-config need --from SOURCE")}
	}
	if f.at != "" && f.source.options.Revision != 0 {
		return usageError{i18n.Errorf("--at and --revision both choose the moment: leave one out")}
	}
	return f.approval.check()
}

// undelete finds, tries, asks and brings back.
func (a *app) undelete(ctx context.Context, f undeleteFlags) error {
	if f.approval.given() {
		a.outlive()
	}
	from, err := a.openPool(ctx, f)
	if err != nil {
		return err
	}
	defer from.Close()
	picked, err := from.Pick(ctx, f.Wanted)
	if err != nil {
		return err
	}
	fleet, err := a.undeleteTarget(f)
	if err != nil {
		return err
	}
	defer fleet.Close()
	var preview undelete.Preview
	var files []bundle.File
	var caseName string
	_, err = a.runCase(ctx, fleet, workflow.Case{
		Plan: func(ctx context.Context, name string) (p plan.Plan, err error) {
			caseName = name
			preview, err = undelete.Look(ctx, fleet, from.Pool, picked, undelete.Choices{Conflict: recreate.Conflict(f.conflict), Case: name, Elsewhere: f.to != ""})
			if err != nil {
				return p, err
			}
			if err := a.previewUndelete(from.Pool, preview, f.dry); err != nil || f.dry {
				return p, err
			}
			if len(preview.Changes) == 0 {
				return p, cmp.Or(preview.Nothing(), errNoChanges)
			}
			p, files, err = undelete.Plan(fleet.Config, preview, name)
			return p, err
		},
		DryRun:  f.dry,
		Approve: a.approver(a.err, f.approval),
		Prepare: func(ctx context.Context) error {
			h, err := fleet.Host(preview.Host)
			if err != nil {
				return err
			}
			return run.Bring(ctx, h, caseName, files)
		},
	})
	if errors.Is(err, errNoChanges) {
		return nil
	}
	return err
}

// errNoChanges ends an undelete whose objects all exist already.
var errNoChanges = i18n.Errorf("no object needs to be created")

// openPool opens what the objects are to be taken from.
func (a *app) openPool(ctx context.Context, f undeleteFlags) (*undelete.Opened, error) {
	at, err := timeFlag("at", f.at)
	if err != nil {
		return nil, err
	}
	o, err := a.sourceOptions(&f.source)
	if err != nil {
		return nil, err
	}
	if f.from == "" {
		o.Config = a.load // no vault can stand in for it
	}
	return undelete.Open(ctx, undelete.From{Source: cluster.ParseSource(f.from), At: at, Options: o})
}

// undeleteTarget prepares the machines of the cluster that gets the objects: for one that a
// kubeconfig leads to, this machine.
func (a *app) undeleteTarget(f undeleteFlags) (*rpc.Fleet, error) {
	var cfg cluster.Config
	var err error
	if f.to == "" {
		cfg, err = a.load()
	} else {
		cfg, err = undelete.Elsewhere(f.to, filepath.Join(filepath.Dir(a.cases), "state"))
	}
	if err != nil {
		return nil, err
	}
	return a.workflow().Fleet(cfg)
}

// previewUndelete shows what would be done. For a dry run that is the command's result.
func (a *app) previewUndelete(from undelete.Pool, p undelete.Preview, dry bool) error {
	switch {
	case dry && a.output == "json":
		return report.JSON(a.out, "Undelete", undeleteDocument(from, p))
	case dry:
		return a.showPreview(a.out, from, p)
	}
	return a.showPreview(a.err, from, p)
}
