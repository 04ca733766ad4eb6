package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/volumes"
)

// volumesDocument is all claims and volumes of a source.
type volumesDocument struct {
	Volumes []volumes.Volume `json:"volumes"`
	// Unread counts those that are missing here, since they are encrypted or damaged.
	Unread int `json:"unread,omitempty"`
}

func (a *app) volumesCommand() *cobra.Command {
	var source sourceFlags
	c := &cobra.Command{
		Use:   "volumes [SOURCE]",
		Short: "Say where the data of each claim lies and who has a copy, also with everything down",
		Long:  "Volumes reads etcd's data, by default the living one, and asks no API server.\n\n" + sourceHelp + "\n\n" + exitCodes,
		Args:  args(cobra.MaximumNArgs(1)),
		RunE: func(c *cobra.Command, list []string) error {
			if err := a.formats("text", "json"); err != nil {
				return err
			}
			s, err := a.openSource(c, append(list, string(cluster.SourceLive))[0], &source)
			if err != nil {
				return err
			}
			defer s.Close()
			in, err := s.Inventory(c.Context())
			if err != nil {
				return err
			}
			return a.showVolumes(volumesDocument{volumes.List(in), in.Unread["persistentvolumes"] + in.Unread["persistentvolumeclaims"]})
		},
	}
	source.addFlags(c)
	c.AddCommand(a.rebindCommand(), a.veleroCommand())
	return c
}

func (a *app) showVolumes(d volumesDocument) error {
	if a.output == "json" {
		return report.JSON(a.out, "Volumes", d)
	}
	t := a.table("claim", "volume", "state", "driver", "handle", "node", "zone", "reclaim", "copy")
	bare, endangered := 0, 0
	for _, v := range d.Volumes {
		mark, copied := report.MarkWarn, a.words("volumes.nobody")
		if len(v.Copies) > 0 {
			c := v.Copies[0]
			mark, copied = report.MarkGood, fmt.Sprintf("%s %s, %s", c.By, c.Name, i18n.Ago(time.Since(c.At)))
		} else {
			bare++
		}
		if v.Endangered {
			mark, endangered = report.MarkBad, endangered+1
		}
		t.Rows = append(t.Rows, report.Row{Mark: mark, Cells: []string{v.Claim, v.Volume, v.Phase, v.Driver, v.Handle, strings.Join(v.Nodes, ","), v.Zone, v.Reclaim, copied}})
	}
	return errors.Join(report.Sheet(a.out, t, a.style()), a.say("%s\n", a.words("volumes.sum", len(d.Volumes), bare, endangered, d.Unread)))
}

func (a *app) rebindCommand() *cobra.Command {
	var to volumes.Disk
	c := a.task(&cobra.Command{
		Use:   "rebind NAMESPACE/CLAIM --to HANDLE",
		Short: "Put a claim on a disk that was restored elsewhere",
		Long: `Rebind makes a volume like the claim's own for the other disk, and the claim anew
on it. No pod may use the claim meanwhile. Both disks are retained, and
` + "`salvor rollback CASE`" + ` puts the claim back on the old one.`,
		Args: args(cobra.ExactArgs(1)),
	}, func(ctx context.Context, r *request) (plan.Plan, error) {
		if to.Handle == "" {
			return plan.Plan{}, usageError{i18n.Errorf("--to HANDLE is missing: the disk, as `salvor volumes` names others")}
		}
		return r.PlanRebind(ctx, r.fleet, r.args[0], to, r.name)
	})
	c.Flags().StringVar(&to.Handle, "to", "", "the disk as its driver names it: a volume handle, a path")
	c.Flags().StringToStringVar(&to.Attributes, "attribute", nil, "a CSI volume attribute that differs, as `NAME=VALUE`")
	c.Flags().StringVar(&to.Zone, "zone", "", "the disk's zone, if it is another")
	c.Flags().StringVar(&to.Node, "node", "", "the disk's node, if it is another")
	return c
}

func (a *app) veleroCommand() *cobra.Command {
	var f taskFlags
	var from string
	var do, webhooks bool
	planner := func(ctx context.Context, r *request) (plan.Plan, error) {
		return r.PlanVelero(ctx, r.fleet, r.args, from, webhooks, r.name)
	}
	c := &cobra.Command{
		Use:   "restore NAMESPACE …",
		Short: "Print, or make, the Restore by which Velero brings claims and their data back",
		Long:  "Restore takes Velero's newest backup with data of these namespaces. Velero leaves\nalone what exists, claims too.\n\n" + exitCodes,
		Args:  args(cobra.MinimumNArgs(1)),
		RunE: func(c *cobra.Command, list []string) error {
			if f.dry = !do; do || a.output == "json" {
				return a.doTask(c.Context(), f, list, planner)
			}
			return a.withFleet(func(fleet *rpc.Fleet) error {
				p, err := planner(c.Context(), &request{Workflow: a.workflow(), fleet: fleet, args: list, name: time.Now().String()})
				return cmp.Or(err, a.printRestores(p))
			})
		},
	}
	c.Flags().StringVar(&from, "backup", "", "take this backup of Velero")
	c.Flags().BoolVar(&webhooks, "webhooks", false, "afterwards restore the backup's admission webhooks, of all namespaces")
	c.Flags().BoolVar(&do, "run", false, "make the Restore and wait for it")
	c.Flags().BoolVar(&f.yes, "yes", false, "do not ask")
	return c
}

func (a *app) printRestores(p plan.Plan) error {
	for _, t := range p.Warnings {
		if strings.HasPrefix(t.Key, "velero.") {
			fmt.Fprintln(a.out, "#", cluster.PrintableLine(t.In(a.language())))
		}
	}
	for _, e := range p.Edits() {
		text, err := kube.YAML(e.Body)
		if err = cmp.Or(err, a.say("---\n%s", text)); err != nil {
			return err
		}
	}
	return nil
}
