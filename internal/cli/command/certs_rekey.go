package command

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow/certificates"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

func rekeyCommands(sess *session.Session) []*cobra.Command {
	return []*cobra.Command{newCACommand(sess),
		rotateCommand(sess, certificates.Rotation{}, &cobra.Command{
			Use:         "rotate-ca prepare|complete",
			Short:       "Rotate the cluster CA without downtime",
			Annotations: session.Needs(cluster.FeatureKeyFiles),
			Long: `Rotate the cluster CA in two phases. "prepare" makes all components trust a new
CA in addition to the old one, and issues client certificates from it to the kubelets
and the control plane. Distribute the new kubeconfigs after that. At least ten minutes
later, "complete" switches the servers to the new CA and stops trusting the old one.
The etcd CA and the front proxy CA are not changed.`}),
		rotateCommand(sess, certificates.Rotation{SAKey: true}, &cobra.Command{
			Use:         "rotate-sa-key prepare|complete",
			Short:       "Rotate the service account signing key without downtime",
			Annotations: session.Needs(cluster.FeatureKeyFiles),
			Long: `Rotate the service account signing key in two phases. After "prepare", new tokens
are signed with a new key and old tokens stay valid. At least one hour later,
"complete" invalidates the old tokens. Both restart the API servers one at a time.`})}
}

func rotateCommand(sess *session.Session, o certificates.Rotation, c *cobra.Command) *cobra.Command {
	c.ValidArgs, c.Args = []string{"prepare", "complete"}, cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs)
	c.Flags().BoolVar(&o.Early, "now", false, "complete without the waiting period, for example if the old key was stolen")
	return caserun.Task(sess, c, func(ctx context.Context, r *caserun.Request) (p plan.Plan, err error) {
		o.Completes = r.Args[0] == "complete"
		if !o.SAKey {
			gather.AddWorkers(ctx, r.Workflow, r.Fleet, r.CaseName)
		}
		p, r.Files, err = certificates.PlanRotation(ctx, r.Workflow, r.Fleet, o, r.CaseName)
		return p, err
	})
}

func newCACommand(sess *session.Session) *cobra.Command {
	var from string
	var source flags.Source
	c := &cobra.Command{
		Use:         "new-ca",
		Short:       "Replace expired or lost CAs while the cluster is down",
		Annotations: session.Needs(cluster.FeatureKeyFiles),
		Long: `Issue new CAs and certificates to all hosts, and restart the components that use
them. If --source names the cluster's data, also update cluster-info and the
caBundles of webhooks.

On a reinstalled control plane host, its own kubeadm generates all files from the
configuration in that data. Then run "salvor recover" to restore the data for the
new CA.

` + flags.SourceHelp,
		Args: cobra.NoArgs,
	}
	c.Flags().StringVar(&from, "source", "", "read the cluster's data from this `SOURCE`")
	source.AddFlags(c)
	source.AddSkipHashCheck(c)
	return caserun.Task(sess, c, func(ctx context.Context, r *caserun.Request) (p plan.Plan, err error) {
		var data *objects.Source
		if from != "" {
			if data, err = source.Open(sess, c, from); err != nil {
				return p, err
			}
			defer data.Close()
		}
		gather.AddWorkers(ctx, r.Workflow, r.Fleet, r.CaseName)
		p, r.Files, err = certificates.PlanNewCA(ctx, r.Workflow, r.Fleet, data, r.CaseName)
		if err != nil || data == nil {
			return p, err
		}
		return p.WithUntrusted(data.Info().UntrustedSigner)
	})
}
