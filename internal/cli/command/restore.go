package command

import (
	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/workflow/gather"
)

// Restore returns `salvor restore`.
func Restore(sess *session.Session) *cobra.Command {
	var approval caserun.Approval
	var observe flags.Observe
	var downgrade bool
	c := &cobra.Command{
		Use:         "restore SOURCE",
		Short:       "Restore the whole cluster from a snapshot or backup, even if it is healthy",
		Annotations: session.Needs(cluster.FeatureHosts),
		Long: `Replace the data of all etcd members with SOURCE. Salvor shows what will be lost
and asks for approval, then stops the API servers and the members itself. The old
data dirs are renamed, so "salvor case rollback CASE" undoes the restore.

SOURCE is one of:
  FILE                  a snapshot or data dir on this host, also compressed or archived
  s3://BUCKET/KEY       a snapshot in S3, or the newest in s3://BUCKET/PREFIX/
  snapshot:HOST:PATH    a snapshot file on a host in salvor.yaml
  vault:newest          the newest intact backup, plus the log shipped after it
  vault:last-backup     that backup, without the shipped log
  vault:ID              one backup, without the shipped log
  vault:newest@POINT    a point in the shipped log, such as @15:04:05 or @10m
  any other candidate that "salvor diagnose" lists, such as survivor:MEMBER

The member names and addresses come from salvor.yaml, so those in the snapshot may
differ. To restore single objects and keep everything else, use "salvor undelete".

After a failed kubeadm upgrade, --downgrade also puts back the manifests and the
kubelet's configuration of a backup in the vault. vault:newest is then the last one
from before the upgrade. A patch release goes back without touching the data. A minor
release gets the data from just before the upgrade. Certificates and keys are kept.`,
		Args: cobra.ExactArgs(1),
	}
	c.Flags().BoolVar(&downgrade, "downgrade", false, "also return a kubeadm control plane to the version of the backup")
	approval.AddFlags(c)
	approval.AddKeepPods(c)
	observe.AddFlags(c)
	flags.AddPostRestore(sess, c)
	flags.AddRebuild(sess, c)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := approval.Begin(sess.UI); err != nil {
			return err
		}
		source := cluster.ParseSource(args[0])
		if !source.ReplacesAll() || source.Kind == cluster.SourceVelero {
			return exit.Usagef("cannot restore etcd from %q: `salvor restore --help` lists the sources", args[0])
		}
		return recoverCluster(c.Context(), sess, observe, approval, gather.Request{Source: source, Restore: true, Downgrade: downgrade})
	}
	return c
}
