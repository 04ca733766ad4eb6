// Package recovery implements the commands that plan a recovery of etcd: recover, restore and plan.
package recovery

import (
	"cmp"
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	certscmd "github.com/salvor-project/salvor/internal/cli/command/certs"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/certificates"
)

// RecoverCommand returns `salvor recover`.
func RecoverCommand(sess *session.Session) *cobra.Command {
	var approval caserun.Approval
	var from recoveryPointFlags
	var observe flags.Observe
	c := &cobra.Command{
		Use:         "recover",
		Short:       "Diagnose the cluster, repair it after approval, and verify the result",
		Annotations: session.Needs(cluster.FeatureHosts),
		Long: `Diagnose the cluster, show a recovery plan, and run it after you approve. Then
verify the result and write a report.

Nothing is deleted: replaced data is moved aside, and "salvor case rollback" restores it.
You can interrupt the recovery at any time and continue with "salvor case resume". Once
the repair has started, a closed terminal or a broken connection does not stop it.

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

// recoverCluster runs a recovery on the cluster that the flags select.
func recoverCluster(ctx context.Context, sess *session.Session, observe flags.Observe, approval caserun.Approval, r workflow.Recovery) error {
	cfg, err := observe.Load(ctx, sess, flags.ForRepair)
	if err != nil {
		return err
	}
	fleet, err := sess.Workflow().Fleet(cfg)
	if err != nil {
		return err
	}
	var kept string
	r.Name = workflow.NewCase(fleet)
	r.Prepare = func(context.Context) error {
		kept = observe.KeepWithCase(sess, r.Name, fleet.Config)
		return sess.SaveMoves(cfg.Moves)
	}
	err = RecoverWith(ctx, sess, fleet, approval, r)
	_ = fleet.Close() // the hosts must not stay locked during a prompt
	observe.OfferSave(ctx, sess, exit.Code(err) == exit.OK && !approval.Preapproved(), kept)
	if errors.Is(err, plan.ErrHealthy) { // only salvor.yaml may be out of date
		return cmp.Or(sess.SaveMoves(cfg.Moves), err)
	}
	return err
}

// RecoverWith runs a recovery on a fleet and prints it. The demo calls it too.
func RecoverWith(ctx context.Context, sess *session.Session, fleet *rpc.Fleet, approval caserun.Approval, r workflow.Recovery) error {
	r.Approve, r.Progress = caserun.Approver(sess.UI, caserun.TextOut(sess.UI), approval), sess.UI.ShowProgress
	// The diagnosis is printed once it is known whether a plan follows it.
	var pending *workflow.Observation
	show := func(write diagnosisWriter) error {
		seen := pending
		if pending = nil; seen == nil || sess.UI.Format != "text" {
			return nil
		}
		return write(sess.UI.Out, sess.RepeatFlagsIn(seen.Diagnosis), seen.Facts, sess.UI.Style())
	}
	r.Diagnosed = func(seen workflow.Observation) error { pending = &seen; return nil }
	approve := r.Approve
	r.Approve = func(ctx context.Context, p plan.Plan) (string, error) {
		write := report.Situation
		if p.Source.ID != "" && !p.Source.Chosen { // the operator must see what Salvor recommends instead
			write = report.Diagnosis
		}
		if err := show(write); err != nil {
			return "", err
		}
		return approve(ctx, p)
	}
	result, err := sess.Workflow().Recover(ctx, fleet, r)
	var refused *workflow.NoPlanError
	if !errors.As(err, &refused) {
		return errors.Join(show(report.Diagnosis), caserun.ShowResult(sess.UI, result), err)
	}
	canAsk := sess.UI.Interactive() && sess.UI.Format == "text"
	if renewsInstead(err, refused.Diagnosis, r.Source, approval, canAsk) {
		renewal, renewErr := certscmd.Renew(ctx, sess, fleet, refused.CaseDir.Name(), certificates.RenewWithin, r.Approve)
		if renewal.CaseDir.Dir != "" { // the renewal has started to run
			return renewErr
		}
		if !errors.Is(renewErr, certificates.ErrNoneDue) { // that would exit with 0, although nothing is repaired
			sess.UI.JSON("Diagnosis", sess.RepeatFlagsIn(refused.Diagnosis))
			return errors.Join(renewErr, show(report.Diagnosis))
		}
	}
	sess.UI.JSON("Diagnosis", sess.RepeatFlagsIn(refused.Diagnosis)) // without a plan, the diagnosis is the result
	err = explainNoPlan(sess, err, r.Source)
	return errors.Join(err, show(diagnosisAbove(err)))
}

// renewsInstead reports whether a recovery that was refused because of expired certificates continues
// with their renewal.
func renewsInstead(refusal error, d diagnose.Diagnosis, source cluster.Source, approval caserun.Approval, canAsk bool) bool {
	if d.Scenario != diagnose.CertsExpired || !errors.Is(refusal, plan.ErrRefused) {
		return false
	}
	if !approval.Preapproved() {
		return canAsk
	}
	// A script takes exit code 0 to mean that the cluster is recovered, from the source that it named.
	// A renewal restores no data and changes no address.
	return source == cluster.Source{} && d.Level.Data == diagnose.D0 && len(d.Moves) == 0
}
