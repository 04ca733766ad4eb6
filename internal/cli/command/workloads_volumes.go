package command

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/volumes"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/aftercare"
)

// VolumesDocument lists the PVCs and volumes of a source.
type VolumesDocument struct {
	Volumes []volumes.Volume `json:"volumes"`
	// Unread counts the PVCs and volumes that are not listed because they are encrypted or damaged.
	Unread int `json:"unread,omitempty"`
	// Unlisted names the resources that the API server did not return. Volumes or copies may then be missing.
	Unlisted []string `json:"unlisted,omitempty"`
}

// Volumes returns `salvor workloads volumes`.
func Volumes(sess *session.Session) *cobra.Command {
	var source flags.Source
	c := &cobra.Command{
		Use:   "volumes [SOURCE]",
		Short: "Show where each PVC's data is stored and whether it has a backup",
		Long: `List the PVCs and their volumes from etcd's data. No API server is needed, so this also
works while the cluster is down. SOURCE defaults to the running etcd cluster.

A managed cluster is read through its API. The exit code is 4 if a resource that
describes volumes or their backups cannot be listed.

` + flags.SourceHelp,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			name := string(cluster.SourceLive)
			if len(args) > 0 {
				name = args[0]
			}
			d, err := readVolumes(sess, c, source, name)
			if err != nil {
				return err
			}
			if err := showVolumes(sess.UI, d); err != nil || len(d.Unlisted) == 0 {
				return err
			}
			return workflow.ErrUnobserved
		},
	}
	source.AddFlags(c)
	c.AddCommand(rebindCommand(sess), veleroCommand(sess))
	return c
}

func readVolumes(sess *session.Session, c *cobra.Command, source flags.Source, name string) (d VolumesDocument, err error) {
	cfg, _ := sess.LoadConfig() // a source that needs it reports the error
	throughAPI := cfg.Managed != nil && name == string(cluster.SourceLive)
	if throughAPI {
		source.Options.Resources = append(volumes.Resources(), "namespaces", "pods")
	}
	s, err := source.Open(sess, c, name)
	if err != nil {
		return d, err
	}
	defer s.Close()
	in, err := s.Inventory(c.Context())
	if err != nil {
		return d, err
	}
	if throughAPI { // the owners were not read, so their absence does not endanger a volume
		for i := range in.All {
			in.All[i].Owners = nil
		}
	}
	return VolumesDocument{volumes.List(in), in.Unread["persistentvolumes"] + in.Unread["persistentvolumeclaims"], volumes.Needed(s.Info().Unread)}, nil
}

func showVolumes(ui *console.UI, d VolumesDocument) error {
	if ui.IsJSON() {
		return ui.JSON("Volumes", d)
	}
	t := report.Table{Head: []string{
		ui.Sprintf("PVC"), ui.Sprintf("volume"), ui.Sprintf("state"),
		ui.Sprintf("driver"), ui.Sprintf("handle"), ui.Sprintf("node"),
		ui.Sprintf("zone"), ui.Sprintf("reclaim"), ui.Sprintf("protected by"),
	}}
	withoutCopy, endangered := 0, 0
	for _, v := range d.Volumes {
		mark, copied := report.MarkWarn, ui.Sprintf("none")
		if len(v.Copies) > 0 {
			c := v.Copies[0]
			mark, copied = report.MarkGood, fmt.Sprintf("%s %s, %s", c.By, c.Name, i18n.Ago(time.Since(c.At)))
		} else if len(d.Unlisted) > 0 {
			mark, copied = report.MarkOpen, "?"
		} else {
			withoutCopy++
		}
		if v.Endangered && len(d.Unlisted) == 0 {
			mark, endangered = report.MarkBad, endangered+1
		}
		t.Rows = append(t.Rows, report.Row{Mark: mark, Cells: []string{v.Claim, v.Volume, v.Phase, v.Driver, v.Handle, strings.Join(v.Nodes, ","), v.Zone, v.Reclaim, copied}})
	}
	ui.Table(t)
	if len(d.Unlisted) > 0 {
		return ui.Linef("Volumes or backups may be missing here, because these resources are unknown: %s", strings.Join(d.Unlisted, ", "))
	}
	return ui.Linef("Volumes: %d. Without a backup known to the cluster: %d. About to be deleted (✗): %d. Unreadable: %d.",
		len(d.Volumes), withoutCopy, endangered, d.Unread)
}

func rebindCommand(sess *session.Session) *cobra.Command {
	var to volumes.Disk
	c := caserun.Task(sess, &cobra.Command{
		Use:   "rebind NAMESPACE/CLAIM",
		Short: "Bind a PVC to a disk that was restored elsewhere",
		Long: `Create a copy of the PVC's PersistentVolume that points to the other disk, and recreate
the PVC on it. No pod may use the PVC in the meantime. Both disks are retained, and
"salvor case rollback CASE" binds the PVC to the old one again.

With --snapshot, hooks.createVolume from salvor.yaml first creates the disk, in a zone
that has Ready nodes.`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, r *caserun.Request) (plan.Plan, error) {
		switch {
		case (to.Handle == "") == (to.Snapshot == ""):
			return plan.Plan{}, exit.Usagef("pass either --handle HANDLE, in the form that `salvor workloads volumes` shows, or --snapshot ID")
		case to.Snapshot != "" && !volumes.IsID(to.Snapshot):
			return plan.Plan{}, exit.Usagef("invalid --snapshot %q: pass the provider's ID of the snapshot", to.Snapshot)
		case to.Snapshot != "" && len(r.Fleet.Config.Hooks.CreateVolume) == 0:
			return plan.Plan{}, exit.Usagef("--snapshot requires hooks.createVolume in salvor.yaml (see docs/guides/aws.md)")
		}
		return aftercare.PlanRebind(ctx, r.Workflow, r.Fleet, r.Args[0], to, r.CaseName)
	})
	c.Flags().StringVar(&to.Handle, "handle", "", "the new disk, as its driver identifies it: a volume handle or a path")
	c.Flags().StringVar(&to.Snapshot, "snapshot", "", "create the new disk from the provider's snapshot with this `ID`")
	c.Flags().StringToStringVar(&to.Attributes, "attribute", nil, "CSI volume attribute to change, as `NAME=VALUE`")
	c.Flags().StringVar(&to.Zone, "zone", "", "zone of the new disk, if it differs")
	c.Flags().StringVar(&to.Node, "node", "", "node of the new disk, if it differs")
	return c
}

func veleroCommand(sess *session.Session) *cobra.Command {
	var f caserun.TaskFlags
	var from string
	var run, webhooks bool
	var notes []i18n.Text
	planner := func(ctx context.Context, r *caserun.Request) (p plan.Plan, err error) {
		p, notes, err = aftercare.PlanVelero(ctx, r.Workflow, r.Fleet, r.Args, from, webhooks, r.CaseName)
		return p, err
	}
	c := &cobra.Command{
		Use:   "restore NAMESPACE …",
		Short: "Print or run a Velero Restore for PVCs and their data",
		Long: `Print a Velero Restore for the newest Velero backup that has data for these namespaces,
or create it with --run. Velero skips objects that already exist. If it recreates a pod
from a file system backup, it overwrites the files in that pod's PVCs.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			f.DryRun = !run
			if err := f.Begin(sess.UI); err != nil {
				return err
			}
			if run || sess.UI.IsJSON() {
				return caserun.RunTask(c.Context(), sess, f, args, planner)
			}
			return sess.WithFleet(func(fleet *rpc.Fleet) error {
				p, err := planner(c.Context(), &caserun.Request{Workflow: sess.Workflow(), Fleet: fleet, Args: args, CaseName: time.Now().String()})
				return cmp.Or(err, printRestores(sess.UI, p, notes))
			})
		},
	}
	c.Flags().StringVar(&from, "backup", "", "use this Velero backup")
	c.Flags().BoolVar(&webhooks, "webhooks", false, "then restore the backup's admission webhooks, for all namespaces")
	c.Flags().BoolVar(&run, "run", false, "create the Restore and wait for it to finish")
	f.Approval.AddFlags(c)
	return c
}

// printRestores prints the Restores of a plan as YAML, after the notes as comments.
func printRestores(ui *console.UI, p plan.Plan, notes []i18n.Text) error {
	for _, t := range notes {
		ui.Linef("# %s", t)
	}
	for _, e := range p.Edits() {
		text, err := kube.YAML(e.Body)
		if err = cmp.Or(err, ui.Raw("---\n"+string(text))); err != nil {
			return err
		}
	}
	return nil
}
