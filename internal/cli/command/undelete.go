package command

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/repair/rewrite"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/contents"
	"github.com/salvor-project/salvor/internal/workflow/undelete"
)

// undeleteOptions holds the flags of `salvor undelete`.
type undeleteOptions struct {
	undelete.Wanted
	namespaces, allIn  []string
	from, at, conflict string
	// kubeconfig and context select another cluster than that of salvor.yaml.
	kubeconfig, context string
	source              flags.Source
	rewrite             rewriteFlags
	release             []string
	wait                time.Duration
	dryRun, rebind      bool
	approval            caserun.Approval
}

// Undelete returns `salvor undelete`.
func Undelete(sess *session.Session) *cobra.Command {
	opts := undeleteOptions{conflict: string(recreate.Skip)}
	c := &cobra.Command{
		Use:   "undelete [KIND/NAME …]",
		Short: "List recently deleted Kubernetes objects, or restore them",
		Long: `Without arguments, list the objects that were deleted in the last few minutes. They
are read from etcd's own history, so no backup is needed. That history is compacted
every few minutes.

With KIND/NAME, KIND, -l, --all-in or --all, restore objects together with everything
they refer to, such as their namespace, CRD, Secrets and PVCs. Owner references are
relinked, volumes are bound again, and objects that controllers create are left to the
controllers. The plan comes from a server-side dry run. It is shown for approval and
saved as a case, so "salvor case resume" and "salvor case rollback" work on it.

In another cluster, objects that could act on the source's volumes, addresses or cloud
resources are held back. --mode copy also gives the PVCs new volumes. --mode replacement
holds nothing back and reattaches the volumes, so the source must be gone.`,
	}
	flagSet := c.Flags()
	flagSet.StringSliceVarP(&opts.namespaces, "namespace", "n", nil, "only objects in these namespaces")
	flagSet.StringVarP(&opts.Labels, "selector", "l", "", "only objects that match this label selector, as in kubectl")
	flagSet.StringSliceVar(&opts.allIn, "all-in", nil, "restore these namespaces with everything in them")
	flagSet.BoolVar(&opts.All, "all", false, "restore all objects of the source, including cluster-scoped ones")
	flagSet.Int64Var(&opts.CreatedAfter, "created-after", 0, "only objects that were created after this `REVISION` of the source")
	flagSet.BoolVar(&opts.WithoutStatus, "without-status", false, "do not restore the status of custom resources")
	flagSet.StringVar(&opts.from, "source", "", "read the objects from this `SOURCE`: a snapshot, a data dir, vault:ID, vault:newest, live, velero:FILE, survivor:MEMBER, snapshot:HOST:PATH, copy:HOST:PATH")
	flagSet.StringVar(&opts.at, "at", "", "restore the objects as of this `TIME`: 15:04, \"yesterday 15:04\", \"2026-01-02 15:04 UTC\", 2h or \"10 minutes ago\"; with --source vault:newest, use the newest backup at that time")
	flagSet.StringVar(&opts.kubeconfig, "kubeconfig", "", "restore into the cluster of this kubeconfig file")
	flagSet.StringVar(&opts.context, "context", "", "restore into the cluster of this context, from the --kubeconfig file, or else from KUBECONFIG or ~/.kube/config")
	flagSet.StringVar(&opts.conflict, "conflict", opts.conflict, "what to do if an object exists and differs: skip, merge or replace")
	flagSet.BoolVar(&opts.WithChildren, "with-children", false, "include objects that controllers create, such as ReplicaSets, Pods and a CronJob's Jobs")
	flagSet.BoolVar(&opts.dryRun, "dry-run", false, "show what would be restored without changing anything")
	flagSet.StringVar((*string)(&opts.Mode), "mode", "", "purpose of the restore: copy (the source still runs), replacement (it is gone) or undelete (same cluster)")
	flagSet.StringSliceVar(&opts.release, "release", nil, "do not hold back these `OBJECTS`: KIND, KIND/NAME or KIND/NAMESPACE/NAME")
	flagSet.BoolVar(&opts.rebind, "rebind", false, "bind recreated PVCs to their former volumes, and restart their pods")
	flagSet.DurationVar(&opts.wait, "wait", 0, "how long to wait for the workloads to become ready")
	opts.rewrite.add(c)
	opts.source.AddFlags(c)
	opts.source.AddSkipHashCheck(c)
	opts.approval.AddFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		opts.Names, opts.Namespace, opts.AllIn = args, strings.Join(opts.namespaces, ","), strings.Join(opts.allIn, ",")
		if err := rejectEmptyTarget(c); err != nil {
			return err
		}
		if err := opts.parseRules(c.Context()); err != nil {
			return err
		}
		if err := opts.validate(sess.UI); err != nil {
			return err
		}
		if len(args) == 0 && opts.Labels == "" && opts.AllIn == "" && !opts.All {
			onlyRestoresElsewhere := opts.targetsOtherCluster() && !opts.readsTarget(sess)
			hasRestoreFlags := opts.from != "" || opts.at != "" || onlyRestoresElsewhere || opts.dryRun || opts.approval.Preapproved()
			if hasRestoreFlags || opts.shapesRestore() {
				return i18n.WithHint(exit.Usagef("no resources specified"), "pass KIND/NAME, -l LABELS, --all-in NAMESPACE or --all")
			}
			return listDeleted(c.Context(), sess, opts)
		}
		return runUndelete(c.Context(), sess, opts)
	}
	return c
}

// rejectEmptyTarget keeps an empty shell variable from selecting the cluster of salvor.yaml.
func rejectEmptyTarget(c *cobra.Command) error {
	isEmpty := func(name string) bool { return c.Flag(name).Changed && c.Flag(name).Value.String() == "" }
	if isEmpty("context") {
		return exit.Usagef("--context needs the name of a context")
	}
	if isEmpty("kubeconfig") {
		return exit.Usagef("--kubeconfig needs the path of a kubeconfig file; omit it to restore into the cluster of salvor.yaml")
	}
	return nil
}

// shapesRestore reports whether a flag is set that has no meaning for the list of deletions.
func (opts undeleteOptions) shapesRestore() bool {
	return opts.Mode != "" || opts.release != nil || opts.rebind || opts.wait != 0 || !reflect.ValueOf(opts.rewrite).IsZero()
}

func (opts *undeleteOptions) parseRules(ctx context.Context) (err error) {
	if opts.Release, err = rewrite.ParsePatterns("--release", opts.release); err != nil {
		return exit.UsageError(err)
	}
	opts.Rules, err = opts.rewrite.rules(ctx)
	return err
}

func (opts undeleteOptions) validate(ui *console.UI) error {
	if !slices.Contains([]recreate.Conflict{recreate.Skip, recreate.Merge, recreate.Replace}, recreate.Conflict(opts.conflict)) {
		return exit.Usagef("invalid --conflict %s: use skip, merge or replace", opts.conflict)
	}
	if !slices.Contains([]worklist.Mode{"", worklist.Copy, worklist.Replacement, worklist.Undelete}, opts.Mode) {
		return exit.Usagef("invalid --mode %s: use copy, replacement or undelete", opts.Mode)
	}
	if opts.wait < 0 {
		return exit.Usagef("--wait needs a positive duration, such as 10m")
	}
	if opts.AllIn != "" && (len(opts.Names) > 0 || opts.Namespace != "") {
		return exit.Usagef("--all-in restores a whole namespace and cannot be combined with -n or KIND/NAME")
	}
	if opts.All && (len(opts.Names) > 0 || opts.namespaces != nil || opts.allIn != nil) {
		return exit.Usagef("--all restores everything and cannot be combined with -n, --all-in or KIND/NAME")
	}
	if slices.Contains(slices.Concat(opts.namespaces, opts.allIn), "") {
		return exit.Usagef("the list of namespaces has an empty name")
	}
	if lacksSource := opts.CreatedAfter > 0 && opts.from == ""; lacksSource || opts.CreatedAfter < 0 {
		return exit.Usagef("--created-after needs a positive revision and --source SOURCE")
	}
	source := opts.source
	hasSourceFlags := source.Options.Revision != 0 || source.Options.EncryptionConfig != "" || source.Options.TokenFile != "" || source.WALDir != "" || len(source.Vault.Targets) > 0
	if hasSourceFlags && opts.from == "" {
		return exit.Usagef("--revision, --target, --wal-dir, --token-file and --encryption-config require --source SOURCE")
	}
	if opts.at != "" && opts.source.Options.Revision != 0 {
		return exit.Usagef("--at and --revision are mutually exclusive")
	}
	return opts.approval.Begin(ui)
}

// targetsOtherCluster reports whether a flag selects the target cluster. KUBECONFIG alone never does.
func (opts undeleteOptions) targetsOtherCluster() bool {
	return opts.kubeconfig != "" || opts.context != ""
}

// readsTarget reports whether the history is that of the kubeconfig's cluster, because there is no other.
func (opts undeleteOptions) readsTarget(sess *session.Session) bool {
	if !opts.targetsOtherCluster() || sess.ConfigFile() != "" || os.Getenv("SALVOR_CONFIG") != "" {
		return false
	}
	_, err := sess.LoadConfig() // the hosts may have been discovered over SSH
	return err != nil
}

// historyConfig returns the configuration of the cluster whose recent deletions are read.
func (opts undeleteOptions) historyConfig(sess *session.Session) (cluster.Config, error) {
	if opts.readsTarget(sess) {
		return undelete.ThroughAPI(opts.kubeconfig, opts.context, localStateDir(sess))
	}
	return sess.LoadConfig()
}

// targetFlags returns the flags that select the cluster, for a suggested command.
func (opts undeleteOptions) targetFlags() (text string) {
	if opts.kubeconfig != "" {
		text += " --kubeconfig " + cmdline.QuoteShell(opts.kubeconfig)
	}
	if opts.context != "" {
		text += " --context " + cmdline.QuoteShell(opts.context)
	}
	return text
}

func localStateDir(sess *session.Session) string {
	return filepath.Join(filepath.Dir(sess.Cases), "state")
}

// runUndelete selects the objects, previews them with a dry run, and restores them after approval.
func runUndelete(ctx context.Context, sess *session.Session, opts undeleteOptions) error {
	from, err := openUndeleteSource(ctx, sess, opts)
	if err != nil {
		return err
	}
	defer from.Close()
	fleet, err := undeleteTarget(sess, opts)
	if err != nil {
		return err
	}
	defer fleet.Close()
	picked, err := pickObjects(ctx, from.Pool, fleet, opts)
	if err != nil {
		return err
	}
	staged, err := contents.New(opts.source.Scratch.Dir)
	if err != nil {
		return err
	}
	defer staged.Close()
	var caseName, host string
	_, err = caserun.Run(ctx, sess, fleet, workflow.Case{
		Plan: func(ctx context.Context, name string) (p plan.Plan, err error) {
			preview, err := undelete.DryRun(ctx, fleet, from.Pool, picked, undelete.Choices{Conflict: recreate.Conflict(opts.conflict), Case: name,
				Elsewhere: opts.targetsOtherCluster() || opts.Mode != "", Rebind: opts.rebind, Wait: opts.wait, Contents: staged})
			if err != nil {
				return p, err
			}
			if jobs.PromptOf(ctx) != nil { // the web console shows this command's output
				preview.WithholdValues()
			}
			if err := previewUndelete(sess.UI, from.Pool, preview, opts.dryRun); err != nil || opts.dryRun {
				return p, err
			}
			if err := preview.NoChangesError(); len(preview.Changes) == 0 && err != nil {
				return p, err
			}
			caseName, host = name, preview.Host
			picked = undelete.Picked{} // a large restore needs the memory
			if err := from.Close(); err != nil {
				return p, err
			}
			return undelete.Plan(fleet.Config, preview, staged, name)
		},
		DryRun:  opts.dryRun,
		Approve: caserun.Approver(sess.UI, sess.UI.Err, opts.approval),
		Prepare: func(ctx context.Context) error {
			h, err := fleet.Host(host)
			if err != nil {
				return err
			}
			return staged.Stage(ctx, h, caseName)
		},
	})
	if errors.Is(err, plan.ErrNothingToDo) { // all objects exist already
		return nil
	}
	return err
}

// pickObjects selects the objects for the target cluster. A mistake in the selection is reported even if
// that cluster does not respond.
func pickObjects(ctx context.Context, from undelete.Pool, fleet *rpc.Fleet, opts undeleteOptions) (undelete.Picked, error) {
	var targetErr error
	opts.Target, targetErr = from.Identify(ctx, fleet, opts.Wanted, opts.targetsOtherCluster())
	picked, err := from.Pick(ctx, opts.Wanted)
	return picked, cmp.Or(err, targetErr)
}

// openUndeleteSource opens the source of the objects.
func openUndeleteSource(ctx context.Context, sess *session.Session, opts undeleteOptions) (*undelete.Opened, error) {
	at, err := flags.Time("at", opts.at)
	if err != nil {
		return nil, err
	}
	o, err := opts.source.OpenOptions(sess)
	if err != nil {
		return nil, err
	}
	if opts.from == "" {
		o.Config = func() (cluster.Config, error) { return opts.historyConfig(sess) } // --target is not enough
	}
	o.WithoutLog = !opts.targetsOtherCluster() && opts.Mode == ""
	return undelete.Open(ctx, undelete.From{Source: cluster.ParseSource(opts.from), At: at, Elsewhere: opts.targetsOtherCluster(), Options: o})
}

// undeleteTarget returns the hosts of the cluster to restore into. With --kubeconfig or --context, that is only this
// host, which reaches the cluster through the kubeconfig.
func undeleteTarget(sess *session.Session, opts undeleteOptions) (*rpc.Fleet, error) {
	var cfg cluster.Config
	var err error
	if opts.targetsOtherCluster() {
		cfg, err = undelete.Elsewhere(opts.kubeconfig, opts.context, localStateDir(sess))
	} else {
		cfg, err = sess.LoadConfig()
	}
	if err != nil {
		return nil, err
	}
	return sess.Workflow().Fleet(cfg)
}

// previewUndelete shows what would be done. For a dry run that is the command's result.
func previewUndelete(ui *console.UI, from undelete.Pool, p undelete.Preview, dry bool) error {
	switch {
	case dry && ui.IsJSON():
		return ui.JSON("Undelete", newUndeletePreview(from, p))
	case dry:
		return showUndeletePreview(ui, ui.Out, from, p, screenLines)
	}
	return showUndeletePreview(ui, ui.Err, from, p, previewLines)
}
