package command

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/internal/workflow/backups"
	"github.com/salvor-project/salvor/internal/workflow/drills"
)

// Drills is the history of drills, oldest first.
type Drills struct {
	Drills []drill.Record `json:"drills"`
}

// drillOptions holds the flags of `salvor backup drill`.
type drillOptions struct {
	programs  string
	scenarios []string
	history   bool
	asAgent   bool
	vault     flags.Vault
}

// Drill returns `salvor backup drill`.
func Drill(sess *session.Session) *cobra.Command {
	var o drillOptions
	c := &cobra.Command{
		Use:   "drill [BACKUP]",
		Short: "Restore the newest backup into a temporary control plane and time it",
		Long: `Start etcd, an API server and a scheduler on this host from a copy of a backup.
They run in a network namespace with only loopback, so they cannot reach webhooks
or cloud APIs. If there is a shipped log, it is replayed, and the RPO is the age of
its last entry. The restored control plane must accept a production token, schedule
a pod and read every object. A managed cluster's backup needs only kube-apiserver,
which must read every object.

If this host lacks the programs, the drill runs on a control plane node that
"salvor protect" has set up.

The result is signed and stored in the vault, unless you name a BACKUP. The exit
code is 3 after a failure or a regression (docs/guides/drills.md).`,
		Args: cobra.MaximumNArgs(1),
	}
	c.Flags().StringVar(&o.programs, "programs", "", "`DIR` with the kube-apiserver and kube-scheduler binaries (default: those running on this host, or PATH)")
	c.Flags().StringSliceVar(&o.scenarios, "scenario", nil, "also run these demo scenarios, or all, on generated data of the backup's size")
	c.Flags().BoolVar(&o.history, "history", false, "list the last 100 drills instead of running one")
	c.Flags().BoolVar(&o.asAgent, "as-agent", false, "only print the record, for the Salvor that requested the drill")
	c.Flags().Lookup("as-agent").Hidden = true
	o.vault.AddFlags(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		scenarios, err := parseScenarios(o.scenarios...)
		if err != nil {
			return err
		}
		cfg, err := sess.LoadConfig()
		if err == nil && (cfg.Vault != nil || len(o.vault.Targets) > 0) {
			cfg, err = o.vault.Apply(cfg)
		}
		if err != nil {
			return err
		}
		cfg.Drill.Programs = cmp.Or(o.programs, cfg.Drill.Programs)
		if o.asAgent {
			sess.UseAgents(cfg)
		}
		v, err := backup.OpenVault(cfg, backup.Options{Write: !o.history && len(args) == 0})
		if err != nil {
			return err
		}
		defer v.Close()
		if o.history {
			all, err := drills.History(c.Context(), sess.Workflow().Progress, v, cfg.Cluster, 100)
			if err != nil {
				return err
			}
			return showDrills(sess.UI, all)
		}
		return o.runDrill(c.Context(), sess, v, cfg, strings.Join(args, ""), scenarios)
	}
	return c
}

// runDrill restores the backup with the given ID, or else the newest, and then runs the scenarios.
func (o drillOptions) runDrill(ctx context.Context, sess *session.Session, v *backup.Vault, cfg cluster.Config, id string, scenarios []string) error {
	run := drills.RunHereOrOnNode
	if o.asAgent || o.programs != "" || len(o.vault.Targets) > 0 { // a node would ignore these flags
		run = drills.Run
	}
	record, err := run(ctx, sess.Workflow(), v, cfg, id)
	if err != nil {
		return err
	}
	if o.asAgent {
		return json.NewEncoder(sess.UI.Out).Encode(record)
	}
	if len(scenarios) > 0 {
		if err := runDrillScenarios(ctx, sess, cfg, &record, scenarios); ctx.Err() != nil {
			return ctx.Err()
		} else if err != nil {
			record.Wrecks = append(record.Wrecks, drill.Phase{Name: "scenario", Error: err.Error()})
		}
	}
	record.Evaluate(nil, cfg.Objectives)
	if id == "" { // only a drill of the newest backup joins the history
		err = drills.Save(ctx, sess.Workflow().Progress, v, cfg, &record)
	}
	return exit.IfFindings(len(record.Findings) > 0, errors.Join(showDrill(sess.UI, record), err))
}

// demoObjectBytes is the approximate size of one demo object in a db, including its revisions.
const demoObjectBytes = 8 << 10

func runDrillScenarios(ctx context.Context, sess *session.Session, cfg cluster.Config, r *drill.Record, scenarios []string) (err error) {
	dir, done, err := durable.MakeTempDir(cmp.Or(backups.ScratchDir(cfg), os.TempDir()), "salvor-drill-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, done()) }()
	// Leave space for three members each of the template, the broken cluster and its replacement.
	if err := cmp.Or(drill.CheckMemory(2*r.Bytes), diskspace.Check(dir, 20*r.Bytes+1<<30)); err != nil {
		return err
	}
	results, err := runScenarioQuietly(ctx, sess, dir, max(300, int(r.Bytes/demoObjectBytes)), scenarios)
	for _, s := range results {
		r.Wrecks = append(r.Wrecks, drill.Phase{Name: s.Name, Seconds: s.RTOSeconds, Error: s.Failure()})
	}
	return err
}

func showDrill(ui *console.UI, r drill.Record) error {
	if ui.IsJSON() {
		return ui.JSON("Drill", r)
	}
	t := report.Table{Head: []string{ui.Sprintf("step"), ui.Sprintf("took")}}
	for i, p := range slices.Concat(r.Phases, r.Wrecks) {
		row := report.Row{Mark: console.MarkOf(p.Error == ""), Cells: []string{p.Name, i18n.Took(p.Took())}}
		if p.Skipped {
			row = report.Row{Cells: []string{ui.Sprintf("No token was tested: production did not issue one, and no Secret contains one"), ""}}
		} else if i < len(r.Phases) { // a scenario's name is not translated
			row.Cells[0] = p.Title().In(ui.Language())
		}
		t.Rows = append(t.Rows, row)
	}
	var notes []i18n.Text
	if r.Succeeded() {
		notes = append(notes, i18n.New("drill.sum",
			"RTO %s, RPO %s. %d {object|objects} of %d {kind|kinds}, %s of memory, Kubernetes %s.",
			i18n.Took(r.RTO()), r.Lost(), r.Total(), len(r.Objects), i18n.Size(r.Memory), r.Version))
	}
	if r.Log != nil {
		notes = append(notes, i18n.New("drill.log",
			"The shipped log was replayed to revision %d; the backup alone would lose %s of writes.",
			r.Log.Revision, time.Duration(r.RPO)*time.Second))
	}
	for _, kind := range r.Uncounted() {
		notes = append(notes, i18n.New("drill.uncounted",
			"Skipped because it needs a conversion webhook or an API that the drill does not have: %s.", kind))
	}
	for _, f := range r.Findings {
		notes = append(notes, f.Text)
	}
	ui.Table(t)
	return ui.Paragraphs(notes...)
}

func showDrills(ui *console.UI, all []drill.Record) error {
	switch {
	case ui.IsJSON():
		return ui.JSON("Drills", Drills{all})
	case len(all) == 0:
		return ui.Linef("No drill has run yet. Run `salvor backup drill`.")
	}
	t := report.Table{Head: []string{
		ui.Sprintf("time (UTC)"), ui.Sprintf("host"), ui.Sprintf("RTO"),
		ui.Sprintf("RPO"), ui.Sprintf("Objects"), ui.Sprintf("finding"),
	}}
	for _, r := range all {
		var codes []string
		for _, f := range r.Findings {
			codes = append(codes, f.Code)
		}
		t.Rows = append(t.Rows, report.Row{Mark: console.MarkOf(len(codes) == 0), Cells: []string{r.At.Format(time.RFC3339), r.Machine, i18n.Took(r.RTO()),
			r.Lost().String(), strconv.Itoa(r.Total()), strings.Join(slices.Compact(codes), " ")}})
	}
	return ui.Table(t)
}

// DrillInside returns the hidden command that runs inside a drill's Linux namespaces.
func DrillInside(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use: "drill-inside", Hidden: true, Short: "Run the control plane of a drill",
		RunE: func(c *cobra.Command, _ []string) error { return drill.Inside(c.Context(), sess.UI.In, sess.UI.Out) },
	}
}
