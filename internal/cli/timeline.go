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

// timelineDocument is what happened when.
type timelineDocument struct {
	// Reaches are the times of which every moment can be recovered.
	Reaches []pitr.Reach `json:"reaches"`
	// Since is from when on the log was read.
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
		Short: "Show what happened when, from the shipped log, to find the moment before a mistake",
		Long: `Timeline reads etcd's log from the vault, where the agents ship it (vault.log in
salvor.yaml), and lists deletions, bursts of writes and who wrote most. It needs
the private key and no cluster. Each line has a revision from just before it:

  salvor browse vault:newest@REVISION -- kubectl get pods -A    # look at it
  salvor undelete --from vault:newest@REVISION --all-in shop    # bring objects back
  salvor recover --revision REVISION                            # put all back to then

` + exitCodes,
		Args: args(cobra.NoArgs),
	}
	o.addFlags(c)
	c.Flags().StringVar(&since, "since", "", "from this time on: 15:04, 2006-01-02T15:04:05Z, or how long ago (default: the last hour of the log)")
	c.Flags().StringVar(&until, "until", "", "up to this time (default: the end of the log)")
	c.Flags().BoolVar(&all, "all", false, "list every event, also where they are more than a screen")
	c.RunE = func(c *cobra.Command, _ []string) error {
		from, errFrom := timeFlag("since", since)
		to, errTo := timeFlag("until", until)
		if err := errors.Join(errFrom, errTo); err != nil {
			return err
		}
		if !to.IsZero() && to.Before(from) {
			return usageError{i18n.Errorf("--until lies before --since")}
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
		a.remark("target %s does not answer: it may hold more of the log", t)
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
		fmt.Fprintln(a.out, a.words("timeline.reach", local(r.From), local(r.To), r.To.Local().Format("MST")))
	}
	fmt.Fprintf(a.out, "%s\n\n", a.words("timeline.read", d.Writes, local(d.Since)))
	events := d.Events
	if !all {
		events = notable(events)
	}
	t := report.Table{Head: []string{a.words("timeline.column.when"), a.words("timeline.column.before"), a.words("timeline.column.what")}}
	for _, e := range events {
		before := "?"
		if e.RevisionBefore > 0 {
			before = strconv.FormatInt(e.RevisionBefore, 10)
		}
		t.Rows = append(t.Rows, report.Row{Cells: []string{local(e.At), before, a.eventText(e)}})
	}
	w := report.Table{Head: []string{a.words("timeline.column.writes"), a.words("timeline.column.writer")}}
	for _, one := range d.Writers {
		w.Rows = append(w.Rows, report.Row{Cells: []string{strconv.Itoa(one.Writes), cluster.PrintableLine(one.String())}})
	}
	for _, table := range []report.Table{t, w} {
		if len(table.Rows) > 0 {
			if err := errors.Join(report.Sheet(a.out, table, a.style()), a.say("\n")); err != nil {
				return err
			}
		}
	}
	if hidden := len(d.Events) - len(events); hidden > 0 {
		fmt.Fprintln(a.out, a.words("timeline.hidden", hidden))
	}
	if len(events) == 0 {
		return a.say("%s\n", a.words("timeline.none"))
	}
	return a.say("%s\n", a.words("timeline.next"))
}

// notable cuts events down to a screen: pods go first, then the oldest of the small
// ones. Namespaces and ranges always stay.
func notable(all []timeline.Event) []timeline.Event {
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
		return a.words("timeline.range-deleted", subject)
	case e.Kind == timeline.Burst:
		return a.words("timeline.burst", e.Count, max(time.Second, e.Until.Sub(e.At).Round(time.Second)), subject)
	case e.Kind == timeline.NamespaceDeleted:
		return a.words("timeline.namespace-deleted", subject, e.Count)
	case e.Count > 1:
		return a.words("timeline.deleted-many", subject, e.Count-1)
	}
	return a.words("timeline.deleted", subject)
}
