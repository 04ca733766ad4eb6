package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/diff"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
)

// diffOptions are the flags of snapshot diff.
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
		Short: "Tell what each of two snapshots, data dirs or backups has that the other has not",
		Long: `Diff lists, by resource, namespace and name, what was created (+), changed (~)
and deleted (-) on the way from A to B, with revisions, the images of pods and, where
the stored object carries them, times. What restoring A instead of B would lose is
what it lists; with --no-routine, what somebody would have to make good of it. -o csv
gives a table for a spreadsheet, one object a line. It exits with 3 when the two
differ.

A and B can also be a backup (vault:newest, vault:ID, velero:FILE), the running etcd
(live), or a source that diagnose lists (survivor:MEMBER, snapshot:HOST:PATH,
copy:HOST:PATH). For these, only Kubernetes objects are compared.

Where no disk is left, B may be containers (the pods that run on the machines now) or
containers:CASE (those that ran when the case was opened); then only pods are compared.

Examples:
  salvor snapshot diff vault:newest containers
  salvor snapshot diff --no-routine vault:newest live
  salvor snapshot diff /backup/etcd/snap.db /var/lib/etcd
  salvor snapshot diff --no-routine -o csv /backup/etcd/snap.db /var/lib/etcd > lost.csv

` + exitCodes,
		Args: args(cobra.ExactArgs(2)),
	}
	f := c.Flags()
	f.BoolVar(&o.summary, "summary", false, "only the counts by resource")
	f.BoolVar(&o.noRoutine, "no-routine", false, "leave out what Kubernetes writes by itself and makes again: events, leases, status, objects of controllers")
	f.Int64Var(&o.revA, "revision-a", 0, "compare A as it was at this revision (default: the newest)")
	f.Int64Var(&o.revB, "revision-b", 0, "compare B as it was at this revision (default: the newest)")
	f.StringVar(&o.walA, "wal-dir-a", "", "folder of A's log, when its data dir does not hold it")
	f.StringVar(&o.walB, "wal-dir-b", "", "folder of B's log, when its data dir does not hold it")
	f.StringVar(&o.encryption, "encryption-config", "", "file with the API server's encryption keys, to compare what is encrypted (default: the backup's own, or the machines')")
	f.StringArrayVar(&o.vault.targets, "target", nil, "find a backup on this target, in the place of those of salvor.yaml; may be repeated")
	o.vault.addIdentity(c)
	o.scratch.add(c)
	c.RunE = func(c *cobra.Command, list []string) error {
		if err := a.formats("text", "json", "csv"); err != nil {
			return err
		}
		return a.diff(c, list[0], list[1], o)
	}
	return c
}

// comparison is a form in which a comparison is told.
type comparison interface {
	Change(objectdiff.Change) error
	Summary(objectdiff.Summary) error
}

func (a *app) diff(c *cobra.Command, nameA, nameB string, o diffOptions) error {
	w := a.comparison(o.summary)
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

// diffFiles compares everything that two dbs hold.
func (a *app) diffFiles(c *cobra.Command, pathA, pathB string, o diffOptions, visit func(objectdiff.Change) error) (objectdiff.Summary, error) {
	left, doneA, err := a.side(c.Context(), pathA, o.walA, o.revA, o.scratch.dir)
	if err != nil {
		return objectdiff.Summary{}, err
	}
	defer doneA()
	right, doneB, err := a.side(c.Context(), pathB, o.walB, o.revB, o.scratch.dir)
	if err != nil {
		return objectdiff.Summary{}, err
	}
	defer doneB()
	sum, err := diff.Compare(c.Context(), left, right, visit)
	if err != nil {
		return sum, i18n.WithHint(err, "`salvor snapshot check` tells whether a file is whole")
	}
	return sum, nil
}

func (a *app) comparison(summary bool) comparison {
	switch {
	case a.output == "json":
		return objectdiff.NewJSON(a.out)
	case a.output == "csv" && summary:
		return objectdiff.NewCounts(a.out)
	case a.output == "csv":
		return objectdiff.NewCSV(a.out)
	}
	return objectdiff.NewText(a.out)
}

func (a *app) side(ctx context.Context, path, wal string, revision int64, scratch string) (objectdiff.Side, func(), error) {
	s, err := newSubject(path, wal)
	if err != nil {
		return objectdiff.Side{}, nil, err
	}
	if revision < 0 {
		return objectdiff.Side{}, nil, usageError{i18n.Errorf("a revision is not negative")}
	}
	db, done, err := a.image(ctx, s, scratch)
	return objectdiff.Side{Path: db, Revision: revision}, done, err
}
