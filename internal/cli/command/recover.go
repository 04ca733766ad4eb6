package command

import (
	"cmp"
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/recovery"
)

// Recover returns `salvor recover`.
func Recover(sess *session.Session) *cobra.Command {
	var approval caserun.Approval
	var from recoveryPointFlags
	var observe flags.Observe
	c := &cobra.Command{
		Use:         "recover",
		Short:       "Diagnose the cluster, repair it after approval, and verify the result",
		Annotations: session.Needs(cluster.FeatureHosts),
		Long: `Diagnose the cluster, show a recovery plan, and run it after you approve. Then
verify the result and write a report. If a repair uncovers another cause, the plan for
that one follows.

Nothing is deleted: replaced data is moved aside, and "salvor case rollback" restores it.
You can interrupt the recovery at any time, and continue it with "salvor case resume"
or by running this command again. Once the repair has started, a closed terminal or a
broken connection does not stop it.

If the agents ship etcd's WAL, lost data is recovered up to the last second. For a
point-in-time recovery, pass --at, --revision or --before. These restore the whole
cluster, even a healthy one. Use "salvor backup timeline" to find the recovery point.

If the recovered data is older than what the cluster had, controllers are suspended
until you resume them. See "salvor workloads quarantine --help".`,
		Args: cobra.NoArgs,
	}
	approval.AddFlags(c)
	approval.AddKeepPods(c)
	approval.AddRestoreCA(c)
	observe.AddFlags(c)
	from.addFlags(c)
	flags.AddPostRestore(sess, c)
	flags.AddRebuild(sess, c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := approval.Begin(sess.UI); err != nil {
			return err
		}
		source, err := from.parse(c)
		if err != nil {
			return err
		}
		return recoverCluster(c.Context(), sess, observe, approval, gather.Request{Source: source})
	}
	return c
}

// recoverCluster runs a recovery on the cluster that the flags select.
func recoverCluster(ctx context.Context, sess *session.Session, observe flags.Observe, approval caserun.Approval, r gather.Request) error {
	cfg, err := observe.Load(ctx, sess, flags.ForRepair)
	if err != nil {
		return err
	}
	var kept string
	screen := &recoveryScreen{sess: sess, approval: approval, source: r.Source, prepare: func(name string, planned cluster.Config) error {
		kept = observe.KeepWithCase(sess, name, planned)
		return sess.SaveMoves(cfg.Moves)
	}}
	err = recovery.Run(ctx, sess.Workflow(), cfg, r, screen)
	observe.OfferSave(ctx, sess, exit.Code(err) == exit.OK && !approval.Preapproved(), kept)
	if errors.Is(err, plan.ErrHealthy) { // only salvor.yaml may be out of date
		return cmp.Or(sess.SaveMoves(cfg.Moves), err)
	}
	return err
}

// recoverWith makes one attempt on a fleet and prints it, for the demo.
func recoverWith(ctx context.Context, sess *session.Session, fleet *rpc.Fleet, approval caserun.Approval) error {
	screen := &recoveryScreen{sess: sess, approval: approval}
	diagnosed := func(seen workflow.Observation) error { screen.Diagnosed(seen); return nil }
	result, err := recovery.Once(ctx, sess.Workflow(), fleet, recovery.Options{Case: screen.Begin(fleet), Diagnosed: diagnosed})
	return screen.Finish(ctx, fleet, recovery.Attempt{Result: result, Err: err}, nil)
}
