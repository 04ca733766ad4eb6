package command

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/platform"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow"
)

// demoOptions holds the flags of `salvor demo`.
type demoOptions struct {
	scenario string
	objects  int
	dir      string
	cases    string
	keep     bool
	console  bool
}

// Demo returns `salvor demo`.
func Demo(sess *session.Session) *cobra.Command {
	var o demoOptions
	c := &cobra.Command{
		Use:   "demo",
		Short: "Break a local etcd cluster and watch Salvor recover it",
		Long: `Start three etcd members on loopback with mutual TLS, fill them with Kubernetes
objects, and break them while a client keeps writing. Salvor then recovers them
with the same code that it uses on real clusters. Every acknowledged write is
recorded in a ledger, and the recovered data is compared with it.

Scenarios: ` + strings.Join(allScenarios(), ", ") + `, all.`,
		Args: cobra.NoArgs,
	}
	c.Flags().StringVar(&o.scenario, "scenario", "majority-lost", "failure scenario to run, or all")
	c.Flags().IntVar(&o.objects, "objects", demo.DefaultObjects, "number of objects to store in etcd; each has about four revisions")
	c.Flags().StringVar(&o.dir, "dir", "", "empty directory to work in (default: a new temporary directory)")
	c.Flags().BoolVar(&o.keep, "keep", false, "keep the members' data after a successful run")
	c.Flags().BoolVar(&o.console, "console", false, "leave the cluster broken, and serve a web console in which you recover it")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if c.Flags().Changed("cases") {
			o.cases = sess.Cases
		}
		return runDemo(c.Context(), sess, o)
	}
	return c
}

// DemoResult lists the results of the scenarios, in the order in which they ran.
type DemoResult struct {
	Scenarios []ScenarioResult `json:"scenarios"`
}

// ScenarioResult is one scenario's outcome.
type ScenarioResult struct {
	// Name is the name of the failure scenario, as passed to --scenario.
	Name string `json:"name"`
	// Level and Scenario are the diagnosis. Level has the form "T2 D1".
	Level    string `json:"level"`
	Scenario string `json:"scenario"`
	// Outcome is "passed", or a description of what went wrong.
	Outcome string `json:"outcome"`
	// Acknowledged counts the writes that etcd acknowledged before the failure and after the
	// recovery. Lost counts those that are missing from the recovered data.
	Acknowledged int `json:"acknowledged"`
	Lost         int `json:"lost"`
	// Announced is the loss in revisions that the plan predicted, or -1 if it was unknown.
	Announced int64 `json:"announced"`
	// RTOSeconds is the time from the start of the recovery to the passed verdict.
	// OutageSeconds is the longest pause between two acknowledged writes.
	RTOSeconds    float64 `json:"rtoSeconds"`
	OutageSeconds float64 `json:"outageSeconds"`
	// Watch is what happened to a watch that was opened before the failure.
	Watch string `json:"watch"`
	// Case is the case directory.
	Case string `json:"case"`

	// outcomeText is Outcome as a translatable message.
	outcomeText i18n.Text
	passed      bool
}

// Failure returns what went wrong, in English. It is empty if the scenario passed.
func (r ScenarioResult) Failure() string {
	if r.passed {
		return ""
	}
	return r.Outcome
}

func allScenarios() (names []string) {
	for _, s := range demo.Scenarios() {
		names = append(names, s.Name)
	}
	return names
}

// parseScenarios checks the values of a --scenario flag, and expands "all".
func parseScenarios(names ...string) ([]string, error) {
	if slices.Equal(names, []string{"all"}) {
		return allScenarios(), nil
	}
	for _, name := range names {
		if _, err := demo.FindScenario(name); err != nil {
			return nil, i18n.WithHint(exit.UsageError(err), "`salvor demo --help` lists the scenarios")
		}
	}
	return names, nil
}

func runDemo(ctx context.Context, sess *session.Session, o demoOptions) (err error) {
	if !platform.IsLinux {
		return i18n.WithHint(i18n.Errorf("the demo needs Linux, because its etcd members run on this machine"), "run it in a Linux virtual machine or container")
	}
	names, err := parseScenarios(o.scenario)
	if err != nil {
		return err
	}
	if o.objects < 100 {
		return exit.Usagef("invalid --objects %d: must be at least 100", o.objects)
	}
	if o.console && len(names) > 1 {
		return exit.Usagef("--console shows one scenario: pass its name with --scenario")
	}
	dir, err := demoDir(o.dir)
	if err != nil {
		return err
	}
	if o.console {
		return runDemoConsole(ctx, sess, dir, o)
	}
	runner, err := newDemoRunner(ctx, sess, dir, o)
	if err != nil {
		return err
	}
	var result DemoResult
	defer func() { err = errors.Join(err, runner.cleanUp(o.keep || err != nil)) }()
	for _, name := range names {
		r, err := runner.runScenario(ctx, name)
		if err != nil {
			return i18n.Errorf("demo %s: %w", name, err)
		}
		result.Scenarios = append(result.Scenarios, r)
		if !runner.quiet {
			continue // the recovery was shown, and the result follows
		}
		runner.progressf("%-14s %-6s %-14s %s acknowledged %d, lost %d, recovered in %.1f s, longest pause %.1f s\n",
			r.Name, r.Level, r.Scenario, report.Pad(r.outcomeText.In(sess.UI.OutputLanguage()), 8), r.Acknowledged, r.Lost, r.RTOSeconds, r.OutageSeconds)
	}
	return showDemoResult(sess.UI, result)
}

// showDemoResult prints the results, and returns an error unless all scenarios passed.
func showDemoResult(ui *console.UI, result DemoResult) error {
	var failed []i18n.Text
	for _, r := range result.Scenarios {
		if !r.passed {
			failed = append(failed, i18n.Textf("%s: %s", r.Name, r.outcomeText))
		}
	}
	ui.JSON("DemoResult", result)
	for _, r := range result.Scenarios {
		ui.Printf("\n%s: %s. Diagnosed %s %s.\n  %d {write|writes} acknowledged, %d lost. Recovery and verification took %.1f s.\n  case: %s\n",
			r.Name, r.outcomeText, r.Level, r.Scenario, r.Acknowledged, r.Lost, r.RTOSeconds, r.Case)
	}
	if len(failed) > 0 {
		return i18n.Errorf("%w: %s", workflow.ErrVerdict, i18n.Join(failed, "; "))
	}
	return nil
}

// demoDir creates the demo's working directory and returns its absolute path.
func demoDir(dir string) (string, error) {
	if dir == "" {
		return os.MkdirTemp("", "salvor-demo-")
	}
	if entries, err := os.ReadDir(dir); err == nil && len(entries) > 0 {
		return "", i18n.WithHint(i18n.Errorf("--dir %s is not empty", dir), "choose an empty or new directory")
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", i18n.Errorf("create demo directory: %w", err)
	}
	return filepath.Abs(dir)
}

// DemoMember returns the hidden command that runs one etcd member of the demo.
func DemoMember() *cobra.Command {
	return &cobra.Command{
		Use: "demo-member", Hidden: true, DisableFlagParsing: true,
		Short: "Run one etcd member of the demo",
		RunE: func(c *cobra.Command, args []string) error {
			return demo.RunMember(c.Context(), args)
		},
	}
}
