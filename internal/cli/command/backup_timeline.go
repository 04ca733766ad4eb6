package command

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/backup/timeline"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/report"
)

// TimelineDocument summarizes the writes in the shipped log.
type TimelineDocument struct {
	// Reaches lists the time ranges in which point-in-time recovery is possible.
	Reaches []pitr.Reach `json:"reaches"`
	// Since is the time from which the shipped log was read.
	Since time.Time `json:"since"`
	timeline.Summary
}

// timelineRows is how many events fit on a screen.
const timelineRows = 30

// timelineOptions holds the flags of `salvor backup timeline`.
type timelineOptions struct {
	vault        flags.Vault
	since, until string
	all          bool
}

// BackupTimeline returns `salvor backup timeline`.
func BackupTimeline(sess *session.Session) *cobra.Command {
	var o timelineOptions
	c := &cobra.Command{
		Use:         "timeline",
		Short:       "Show recent changes from the shipped log, to find a recovery point",
		Annotations: session.Needs(cluster.FeatureHosts),
		Long: `List deletions, bursts of writes and the busiest writers. The data comes from the WAL
that the agents ship to the vault (vault.log in salvor.yaml), so this needs the private
key but no running cluster. Each event shows the revision just before it.`,
		Args: cobra.NoArgs,
	}
	o.vault.AddFlags(c)
	c.Flags().StringVar(&o.since, "since", "", "start `TIME`: 15:04, \"yesterday 15:04\", \"2026-01-02 15:04 UTC\", 2h or \"10 minutes ago\" (default: the last hour of the shipped log)")
	c.Flags().StringVar(&o.until, "until", "", "end `TIME` (default: the end of the shipped log)")
	c.Flags().BoolVar(&o.all, "all", false, "list all events, even if they do not fit on one screen")
	c.RunE = func(c *cobra.Command, _ []string) error {
		from, errFrom := flags.Time("since", o.since)
		to, errTo := flags.Time("until", o.until)
		if err := errors.Join(errFrom, errTo); err != nil {
			return err
		}
		if !to.IsZero() && to.Before(from) {
			return exit.Usagef("--until must not be earlier than --since")
		}
		return o.vault.WithVault(c.Context(), sess, backup.Options{}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
			d, err := readTimeline(ctx, sess.UI, v, cfg.Cluster, from, to)
			if err != nil {
				return err
			}
			if sess.UI.IsJSON() {
				return sess.UI.JSON("Timeline", d)
			}
			return showTimeline(sess.UI, d, o.all)
		})
	}
	return c
}

func readTimeline(ctx context.Context, ui *console.UI, v *backup.Vault, name string, since, until time.Time) (d TimelineDocument, err error) {
	log, err := pitr.Open(ctx, v, name)
	if err != nil {
		return d, err
	}
	for _, t := range log.Down {
		ui.Noticef("target %s does not respond: it may have more of the shipped log", t)
	}
	d.Reaches, d.Since = log.Reaches(), since
	if since.IsZero() {
		d.Since = log.LastHour(until)
	}
	b := timeline.New()
	err = log.Changes(ctx, d.Since, until, b.Add)
	d.Summary = b.Summary()
	return d, err
}

func showTimeline(ui *console.UI, d TimelineDocument, all bool) error {
	local := func(eventTable time.Time) string { return eventTable.Local().Format(time.DateTime) }
	for _, r := range d.Reaches {
		ui.Linef("You can recover to any point in time from %s to %s %s.",
			local(r.From), local(r.To), r.To.Local().Format("MST"))
	}
	ui.Printf("%s\n\n", ui.Sprintf("Writes since %[2]s: %[1]d.", d.Writes, local(d.Since)))
	events := d.Events
	if !all {
		events = notableEvents(events)
	}
	eventTable := report.Table{Head: []string{ui.Sprintf("when"), ui.Sprintf("revision before"), ui.Sprintf("event")}}
	for _, e := range events {
		before := "?"
		if e.RevisionBefore > 0 {
			before = strconv.FormatInt(e.RevisionBefore, 10)
		}
		eventTable.Rows = append(eventTable.Rows, report.Row{Cells: []string{local(e.At), before, eventText(ui, e)}})
	}
	writerTable := report.Table{Head: []string{ui.Sprintf("writes"), ui.Sprintf("resource (field manager)")}}
	for _, one := range d.Writers {
		writerTable.Rows = append(writerTable.Rows, report.Row{Cells: []string{strconv.Itoa(one.Writes), cluster.PrintableLine(one.String())}})
	}
	for _, table := range []report.Table{eventTable, writerTable} {
		if len(table.Rows) > 0 {
			ui.Table(table)
			ui.Printf("\n")
		}
	}
	if hidden := len(d.Events) - len(events); hidden > 0 {
		ui.Linef("Smaller events hidden: %d. Use --all to show them.", hidden)
	}
	if len(events) == 0 {
		return ui.Linef("No deletions or write bursts were found. Use --since to search further back.")
	}
	return ui.Printf("%s\n", ui.Sprintf("Restore objects:     salvor undelete --source vault:newest@REVISION --all-in NAMESPACE\nRewind the cluster:  salvor recover --revision REVISION"))
}

// notableEvents trims the events to one screen. It first drops small routine events, such as pod
// deletions, and then bursts and other small deletions, oldest first. Deletions of namespaces and
// key ranges always stay.
func notableEvents(all []timeline.Event) []timeline.Event {
	all = slices.Clone(all)
	isBurstOrSmall := func(e timeline.Event) bool {
		return e.Kind == timeline.Burst || e.Kind == timeline.Deleted && e.Count < 20
	}
	for _, minor := range []func(timeline.Event) bool{timeline.Event.Minor, isBurstOrSmall} {
		excess := len(all) - timelineRows
		all = slices.DeleteFunc(all, func(e timeline.Event) bool {
			if !minor(e) {
				return false
			}
			excess--
			return excess >= 0
		})
	}
	return all
}

func eventText(ui *console.UI, e timeline.Event) string {
	subject := cluster.PrintableLine(e.Subject)
	switch {
	case e.Kind == timeline.RangeDeleted:
		return ui.Sprintf("key range starting at %s deleted directly in etcd", subject)
	case e.Kind == timeline.Burst:
		return ui.Sprintf("%d {write|writes} in %s, mostly %s", e.Count, max(time.Second, e.Until.Sub(e.At).Round(time.Second)), subject)
	case e.Kind == timeline.NamespaceDeleted:
		return ui.Sprintf("delete/%s, with its objects: %d", subject, e.Count)
	case e.Count > 1:
		return ui.Sprintf("delete/%s and %d more", subject, e.Count-1)
	}
	return ui.Sprintf("delete/%s", subject)
}
