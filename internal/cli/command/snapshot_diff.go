package command

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/kube/objectdiff"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// diffOptions holds the flags of `salvor snapshot diff`.
type diffOptions struct {
	scratch          flags.Scratch
	vault            flags.Vault
	encryptionConfig string
	tokenFile        string
	walA, walB       string
	revA, revB       int64
	summary          bool
	noRoutine        bool
}

func snapshotDiffCommand(sess *session.Session) *cobra.Command {
	var o diffOptions
	c := &cobra.Command{
		Use:   "diff SOURCE-A SOURCE-B",
		Short: "Compare two snapshots, data dirs or backups",
		Long: `List the objects that were created (+), changed (~) and deleted (-) between A and B,
by resource, namespace and name, with their revisions, pod images and any timestamps
that they carry. This is what you lose by restoring A instead of B. With --no-routine,
only changes that would have to be redone by hand are listed. Use -o csv to get one
row per object. The exit code is 3 if A and B differ.

A and B can also be a backup (vault:last-backup, vault:ID, velero:FILE), the running etcd
(live), or a source that diagnose lists (survivor:MEMBER, snapshot:HOST:PATH,
copy:HOST:PATH). For these, only Kubernetes objects are compared.

If no etcd data survives, B can be "containers" (the pods running on the hosts now) or
containers:CASE (those running when the case was opened). Then only pods are compared.`,
		Args:    cobra.ExactArgs(2),
		PreRunE: sess.Formats("text", "json", "csv"),
	}
	f := c.Flags()
	f.BoolVar(&o.summary, "summary", false, "print only the counts by resource")
	f.BoolVar(&o.noRoutine, "no-routine", false, "omit what Kubernetes recreates itself: events, leases, status and objects owned by controllers")
	f.Int64Var(&o.revA, "revision-a", 0, "compare A as it was at this revision (default: the newest)")
	f.Int64Var(&o.revB, "revision-b", 0, "compare B as it was at this revision (default: the newest)")
	f.StringVar(&o.walA, "wal-dir-a", "", "WAL directory of A, if it is outside the data dir")
	f.StringVar(&o.walB, "wal-dir-b", "", "WAL directory of B, if it is outside the data dir")
	f.StringVar(&o.encryptionConfig, "encryption-config", "", flags.EncryptionConfigUsage)
	f.StringArrayVar(&o.vault.Targets, "target", nil, flags.SourceTargetUsage)
	flags.AddTokenFile(c, &o.tokenFile)
	o.vault.AddIdentity(c)
	o.scratch.Add(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		return runDiff(sess, c, args[0], args[1], o)
	}
	return c
}

// diffWriter writes the result of a comparison in one output format.
type diffWriter interface {
	Change(objectdiff.Change) error
	Summary(objectdiff.Summary) error
}

func runDiff(sess *session.Session, c *cobra.Command, nameA, nameB string, o diffOptions) error {
	w := newDiffWriter(sess.UI, o.summary)
	visit := func(c objectdiff.Change) error {
		if o.summary || o.noRoutine && c.Routine {
			return nil
		}
		return w.Change(c)
	}
	compare := diffFiles
	switch {
	case isContainers(nameA) || isContainers(nameB):
		compare = diffContainers
	case !isFile(nameA) || !isFile(nameB) || o.encryptionConfig != "" || o.tokenFile != "":
		compare = diffSources
	}
	sum, err := compare(sess, c, nameA, nameB, o, visit)
	if err != nil {
		return err
	}
	sum.A.Path, sum.B.Path = nameA, nameB
	if err := w.Summary(sum); err != nil {
		return err
	}
	return exit.IfFindings(!sum.Equal(), nil)
}

// diffFiles compares all keys of two snapshots, db files or data dirs.
func diffFiles(sess *session.Session, c *cobra.Command, pathA, pathB string, o diffOptions, visit func(objectdiff.Change) error) (objectdiff.Summary, error) {
	left, dbA, err := openToShow(c.Context(), sess, pathA, *o.source(o.walA, o.revA))
	if err != nil {
		return objectdiff.Summary{}, err
	}
	defer left.Close()
	right, dbB, err := openToShow(c.Context(), sess, pathB, *o.source(o.walB, o.revB))
	if err != nil {
		return objectdiff.Summary{}, err
	}
	defer right.Close()
	sum, err := objects.DiffFiles(c.Context(), objectdiff.Side{Path: dbA, Revision: o.revA}, objectdiff.Side{Path: dbB, Revision: o.revB}, visit)
	if err != nil {
		return sum, i18n.WithHint(left.Explain(right.Explain(err)), "run `salvor snapshot check` to see whether the files are intact")
	}
	return sum, nil
}

func newDiffWriter(ui *console.UI, summary bool) diffWriter {
	switch {
	case ui.IsJSON():
		return objectdiff.NewJSON(ui.Out)
	case ui.Format == "csv" && summary:
		return objectdiff.NewCounts(ui.Out)
	case ui.Format == "csv":
		return objectdiff.NewCSV(ui.Out)
	}
	return objectdiff.NewText(ui.Out).In(ui.OutputLanguage())
}
