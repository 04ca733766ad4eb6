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
		return recoverCluster(c.Context(), sess, observe, approval, workflow.Recovery{Source: source})
	}
	return c
}

// recoverCluster runs a recovery on the cluster that the flags select. If a repair uncovers another cause,
// it goes on with the plan for that one.
func recoverCluster(ctx context.Context, sess *session.Session, observe flags.Observe, approval caserun.Approval, r workflow.Recovery) error {
	cfg, err := observe.Load(ctx, sess, flags.ForRepair)
	if err != nil {
		return err
	}
	var kept string
	var last *attempt
	for {
		fleet, fleetErr := sess.Workflow().Fleet(cfg)
		if fleetErr != nil {
			return fleetErr
		}
		r.Name = workflow.NewCase(fleet)
		r.Prepare = func(context.Context) error {
			kept = observe.KeepWithCase(sess, r.Name, fleet.Config)
			return sess.SaveMoves(cfg.Moves)
		}
		a := newAttempt(sess, approval, r, last)
		if a.run(ctx, fleet); errors.Is(a.err, errNoBetter) {
			_ = fleet.Close() // the rollback locks the hosts itself
			undone, err := last.undo(ctx)
			if err != nil {
				return err
			}
			last, cfg.Inquiry.Tried = nil, append(cfg.Inquiry.Tried, undone...)
			continue
		}
		if unfinished, ok := errors.AsType[workflow.UnfinishedError](a.err); ok {
			_ = fleet.Close() // the case locks the hosts itself
			var goesOn bool
			if goesOn, err = a.resume(ctx, unfinished.Case); !goesOn {
				break
			}
			r.Fresh = true
			continue
		}
		goesOn := a.mayHaveUncoveredCause(ctx)
		if goesOn {
			a.showSetback()
		} else {
			err = a.finish(ctx, fleet, last)
		}
		_ = fleet.Close() // the hosts must not stay locked during a prompt
		if !goesOn {
			break
		}
		last, r.Tried = a, append(r.Tried, a.diagnosis.Problem())
	}
	observe.OfferSave(ctx, sess, exit.Code(err) == exit.OK && !approval.Preapproved(), kept)
	if errors.Is(err, plan.ErrHealthy) { // only salvor.yaml may be out of date
		return cmp.Or(sess.SaveMoves(cfg.Moves), err)
	}
	return err
}

// recoverWith runs one recovery on a fleet and prints it, for the demo.
func recoverWith(ctx context.Context, sess *session.Session, fleet *rpc.Fleet, approval caserun.Approval, r workflow.Recovery) error {
	a := newAttempt(sess, approval, r, nil)
	a.run(ctx, fleet)
	return a.finish(ctx, fleet, nil)
}
