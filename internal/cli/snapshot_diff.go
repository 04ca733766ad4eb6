package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/diff"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
)

// diffOptions holds the flags of `salvor snapshot diff`.
type diffOptions struct {
	scratch    scratchFlag
	vault      vaultFlags
	encryption string
	walA, walB string
	revA, revB int64
	summary    bool
	noRoutine  bool
}

func (a *app) snapshotDiffCommand() *cobra.Command {
	var o diffOptions
	c := &cobra.Command{
		Use:   "diff A B",
		Short: "Compare two snapshots, data dirs or backups",
		Long: `List the objects that were created (+), changed (~) and deleted (-) between A and B,
by resource, namespace and name, with their revisions, pod images and any timestamps
that they carry. This is what you lose by restoring A instead of B. With --no-routine,
only changes that would have to be redone by hand are listed. Use -o csv to get one
row per object. The exit code is 3 if A and B differ.

A and B can also be a backup (vault:newest, vault:ID, velero:FILE), the running etcd
(live), or a source that diagnose lists (survivor:MEMBER, snapshot:HOST:PATH,
copy:HOST:PATH). For these, only Kubernetes objects are compared.

If no etcd data survives, B can be "containers" (the pods running on the hosts now) or
containers:CASE (those running when the case was opened). Then only pods are compared.

` + exitCodesHelp,
		Example: `  # Compare the pods in the newest backup with the running containers
  salvor snapshot diff vault:newest containers

  # Show what restoring the newest backup would lose
  salvor snapshot diff --no-routine vault:newest live

  # Compare a snapshot with a data dir, as text or for a spreadsheet
  salvor snapshot diff /backup/etcd/snap.db /var/lib/etcd
  salvor snapshot diff --no-routine -o csv /backup/etcd/snap.db /var/lib/etcd > lost.csv`,
		Args: usageArgs(cobra.ExactArgs(2)),
	}
	f := c.Flags()
	f.BoolVar(&o.summary, "summary", false, "print only the counts by resource")
	f.BoolVar(&o.noRoutine, "no-routine", false, "omit what Kubernetes recreates itself: events, leases, status and objects owned by controllers")
	f.Int64Var(&o.revA, "revision-a", 0, "compare A as it was at this revision (default: the newest)")
	f.Int64Var(&o.revB, "revision-b", 0, "compare B as it was at this revision (default: the newest)")
	f.StringVar(&o.walA, "wal-dir-a", "", "WAL directory of A, if it is outside the data dir")
	f.StringVar(&o.walB, "wal-dir-b", "", "WAL directory of B, if it is outside the data dir")
	f.StringVar(&o.encryption, "encryption-config", "", encryptionConfigUsage)
	f.StringArrayVar(&o.vault.targets, "target", nil, sourceTargetUsage)
	o.vault.addIdentity(c)
	o.scratch.add(c)
	c.RunE = func(c *cobra.Command, list []string) error {
		if err := a.requireFormat("text", "json", "csv"); err != nil {
			return err
		}
		return a.diff(c, list[0], list[1], o)
	}
	return c
}

// diffWriter writes the result of a comparison in one output format.
type diffWriter interface {
	Change(objectdiff.Change) error
	Summary(objectdiff.Summary) error
}

func (a *app) diff(c *cobra.Command, nameA, nameB string, o diffOptions) error {
	w := a.newDiffWriter(o.summary)
	visit := func(c objectdiff.Change) error {
		if o.summary || o.noRoutine && c.Routine {
			return nil
		}
		return w.Change(c)
	}
	compare := a.diffFiles
	switch {
	case isContainers(nameA) || isContainers(nameB):
		compare = a.diffContainers
	case !isFile(nameA) || !isFile(nameB) || o.encryption != "":
		compare = a.diffSources
	}
	sum, err := compare(c, nameA, nameB, o, visit)
	if err != nil {
		return err
	}
	sum.A.Path, sum.B.Path = nameA, nameB
	if err := w.Summary(sum); err != nil {
		return err
	}
	if !sum.Equal() {
		return errFindings
	}
	return nil
}

// diffFiles compares all keys of two snapshots, db files or data dirs.
func (a *app) diffFiles(c *cobra.Command, pathA, pathB string, o diffOptions, visit func(objectdiff.Change) error) (objectdiff.Summary, error) {
	left, doneA, err := a.diffSide(c.Context(), pathA, o.walA, o.revA, o.scratch.dir)
	if err != nil {
		return objectdiff.Summary{}, err
	}
	defer doneA()
	right, doneB, err := a.diffSide(c.Context(), pathB, o.walB, o.revB, o.scratch.dir)
	if err != nil {
		return objectdiff.Summary{}, err
	}
	defer doneB()
	sum, err := diff.Compare(c.Context(), left, right, visit)
	if err != nil {
		return sum, i18n.WithHint(err, "run `salvor snapshot check` to see whether the files are intact")
	}
	return sum, nil
}

func (a *app) newDiffWriter(summary bool) diffWriter {
	switch {
	case a.output == "json":
		return objectdiff.NewJSON(a.out)
	case a.output == "csv" && summary:
		return objectdiff.NewCounts(a.out)
	case a.output == "csv":
		return objectdiff.NewCSV(a.out)
	}
	return objectdiff.NewText(a.out).In(a.outputLanguage())
}

func (a *app) diffSide(ctx context.Context, path, wal string, revision int64, scratch string) (objectdiff.Side, func(), error) {
	s, err := newEtcdInput(path, wal)
	if err != nil {
		return objectdiff.Side{}, nil, err
	}
	if revision < 0 {
		return objectdiff.Side{}, nil, usageError{i18n.Errorf("a revision must not be negative")}
	}
	db, done, err := a.completeDB(ctx, s, scratch)
	return objectdiff.Side{Path: db, Revision: revision}, done, err
}
