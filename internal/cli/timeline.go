package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/backup/timeline"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/report"
)

// timelineDocument summarizes the writes in the shipped log.
type timelineDocument struct {
	// Reaches lists the time ranges in which point-in-time recovery is possible.
	Reaches []pitr.Reach `json:"reaches"`
	// Since is the time from which the shipped log was read.
	Since time.Time `json:"since"`
	timeline.Summary
}

// timelineRows is how many events fit on a screen.
const timelineRows = 30

func (a *app) timelineCommand() *cobra.Command {
	var o vaultFlags
	var since, until string
	var all bool
	c := &cobra.Command{
		Use:   "timeline",
		Short: "Show recent changes from the shipped log, to find a recovery point",
		Long: `List deletions, bursts of writes and the busiest writers. The data comes from the WAL
that the agents ship to the vault (vault.log in salvor.yaml), so this needs the private
key but no running cluster. Each event shows the revision just before it.

` + exitCodesHelp,
		Example: `  # Find the revision just before the mistake
  salvor timeline --since 2h

  # Look at the cluster as of that revision
  salvor browse vault:newest@REVISION -- kubectl get pods -A

  # Restore one namespace from that revision
  salvor undelete --from vault:newest@REVISION --all-in shop

  # Restore the whole cluster to that revision
  salvor recover --revision REVISION`,
		Args: usageArgs(cobra.NoArgs),
	}
	o.addFlags(c)
	c.Flags().StringVar(&since, "since", "", "start time: 15:04, 2006-01-02T15:04:05Z, or a duration ago such as 10m (default: the last hour of the shipped log)")
	c.Flags().StringVar(&until, "until", "", "end time (default: the end of the shipped log)")
	c.Flags().BoolVar(&all, "all", false, "list all events, even if they do not fit on one screen")
	c.RunE = func(c *cobra.Command, _ []string) error {
		from, errFrom := timeFlag("since", since)
		to, errTo := timeFlag("until", until)
		if err := errors.Join(errFrom, errTo); err != nil {
			return err
		}
		if !to.IsZero() && to.Before(from) {
			return usageError{i18n.Errorf("--until must not be earlier than --since")}
		}
		return a.withVault(c.Context(), &o, backup.Options{}, []string{"text", "json"}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
			d, err := a.readTimeline(ctx, v, cfg.Cluster, from, to)
			if err != nil {
				return err
			}
			if a.output == "json" {
				return report.JSON(a.out, "Timeline", d)
			}
			return a.showTimeline(d, all)
		})
	}
	return c
}

func (a *app) readTimeline(ctx context.Context, v *backup.Vault, name string, since, until time.Time) (d timelineDocument, err error) {
	log, err := pitr.Open(ctx, v, name)
	if err != nil {
		return d, err
	}
	for _, t := range log.Down {
		a.printNotice("target %s does not respond: it may have more of the shipped log", t)
	}
	if d.Reaches, d.Since = log.Reaches(), since; since.IsZero() && len(d.Reaches) > 0 {
		end := d.Reaches[len(d.Reaches)-1].To
		if !until.IsZero() && until.Before(end) {
			end = until
		}
		d.Since = end.Add(-time.Hour)
	}
	b := timeline.New()
	err = log.Changes(ctx, d.Since, until, b.Add)
	d.Summary = b.Summary()
	return d, err
}

func (a *app) showTimeline(d timelineDocument, all bool) error {
	local := func(t time.Time) string { return t.Local().Format(time.DateTime) }
	for _, r := range d.Reaches {
		fmt.Fprintln(a.out, a.message("timeline.reach", local(r.From), local(r.To), r.To.Local().Format("MST")))
	}
	fmt.Fprintf(a.out, "%s\n\n", a.message("timeline.read", d.Writes, local(d.Since)))
	events := d.Events
	if !all {
		events = notableEvents(events)
	}
	t := report.Table{Head: []string{a.message("timeline.column.when"), a.message("timeline.column.before"), a.message("timeline.column.what")}}
	for _, e := range events {
		before := "?"
		if e.RevisionBefore > 0 {
			before = strconv.FormatInt(e.RevisionBefore, 10)
		}
		t.Rows = append(t.Rows, report.Row{Cells: []string{local(e.At), before, a.eventText(e)}})
	}
	w := report.Table{Head: []string{a.message("timeline.column.writes"), a.message("timeline.column.writer")}}
	for _, one := range d.Writers {
		w.Rows = append(w.Rows, report.Row{Cells: []string{strconv.Itoa(one.Writes), cluster.PrintableLine(one.String())}})
	}
	for _, table := range []report.Table{t, w} {
		if len(table.Rows) > 0 {
			if err := errors.Join(report.WriteTable(a.out, table, a.style()), a.printf("\n")); err != nil {
				return err
			}
		}
	}
	if hidden := len(d.Events) - len(events); hidden > 0 {
		fmt.Fprintln(a.out, a.message("timeline.hidden", hidden))
	}
	if len(events) == 0 {
		return a.printf("%s\n", a.message("timeline.none"))
	}
	return a.printf("%s\n", a.message("timeline.next"))
}

// notableEvents trims the events to one screen. It first drops small routine events, such as pod
// deletions, and then bursts and other small deletions, oldest first. Deletions of namespaces and
// key ranges always stay.
func notableEvents(all []timeline.Event) []timeline.Event {
	all = slices.Clone(all)
	for _, minor := range []func(timeline.Event) bool{
		func(e timeline.Event) bool { return e.Routine() && e.Count < 20 },
		func(e timeline.Event) bool {
			return e.Kind == timeline.Burst || e.Kind == timeline.Deleted && e.Count < 20
		},
	} {
		over := len(all) - timelineRows
		all = slices.DeleteFunc(all, func(e timeline.Event) bool {
			if !minor(e) {
				return false
			}
			over--
			return over >= 0
		})
	}
	return all
}

func (a *app) eventText(e timeline.Event) string {
	subject := cluster.PrintableLine(e.Subject)
	switch {
	case e.Kind == timeline.RangeDeleted:
		return a.message("timeline.range-deleted", subject)
	case e.Kind == timeline.Burst:
		return a.message("timeline.burst", e.Count, max(time.Second, e.Until.Sub(e.At).Round(time.Second)), subject)
	case e.Kind == timeline.NamespaceDeleted:
		return a.message("timeline.namespace-deleted", subject, e.Count)
	case e.Count > 1:
		return a.message("timeline.deleted-many", subject, e.Count-1)
	}
	return a.message("timeline.deleted", subject)
}
