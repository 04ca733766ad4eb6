package command

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/cases"
	"github.com/salvor-project/salvor/internal/workflow/gather"
)

// diagnoseOptions holds the flags of `salvor diagnose`.
type diagnoseOptions struct {
	observe     flags.Observe
	watch       bool
	every       time.Duration
	failOn      string
	metricsFile string
	from        string
	save        bool
}

// Diagnose returns `salvor diagnose`.
func Diagnose(sess *session.Session) *cobra.Command {
	var opts diagnoseOptions
	c := &cobra.Command{
		Use:         "diagnose",
		Short:       "Find out what is broken, how serious it is, and what to do",
		Annotations: session.NeedsHostsWith("hash", "gone", "readdress"),
		Long: `Inspect every host and etcd member, running or not, and report the problems found,
what to do about them and what to avoid. Nothing is changed.
Run "salvor explain CODE" for details on a finding.

A managed cluster such as EKS, GKE or AKS is inspected through its API. With
--kubeconfig or --context, that needs no salvor.yaml.`,
		Args:    cobra.NoArgs,
		PreRunE: sess.Formats("text", "json", "md"),
	}
	opts.observe.AddFlags(c)
	opts.observe.Managed.AddFlags(c)
	f := c.Flags()
	f.BoolVarP(&opts.watch, "watch", "w", false, "repeat the diagnosis until interrupted")
	f.DurationVar(&opts.every, "every", 5*time.Second, "interval between diagnoses with --watch")
	f.StringVar(&opts.failOn, "fail-on", "warning", "exit with 3 at this severity or worse: warning or critical")
	f.StringVar(&opts.metricsFile, "prometheus", "", "also write the findings as metrics to this file (for node_exporter's textfile collector)")
	f.StringVar(&opts.from, "case", "", "diagnose saved observations: a case directory, an evidence file (.tgz) or a facts.json")
	f.BoolVar(&opts.save, "save", false, "save the discovered cluster as ./salvor.yaml")
	// The global flag cannot have this shorthand, because `salvor -v` prints the version.
	c.Flags().BoolVarP(&sess.UI.Verbose, "verbose", "v", false, "show all findings, evidence, steps and checks, instead of one screen")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := cmp.Or(opts.observe.Managed.Validate(c), opts.validate(sess)); err != nil {
			return err
		}
		if opts.from == "" {
			return diagnoseHosts(c.Context(), sess, opts)
		}
		s, err := cases.LoadObservation(sess.Workflow(), opts.from)
		if err != nil {
			return err
		}
		return showDiagnosis(sess, s, opts)
	}
	return c
}

// diagnoseHosts observes the cluster and prints its diagnosis.
func diagnoseHosts(ctx context.Context, sess *session.Session, opts diagnoseOptions) error {
	cfg, err := opts.observe.Load(ctx, sess, flags.ForDiagnosis)
	if err != nil {
		return err
	}
	sess.PreferAgents(cfg)
	fleet, err := sess.Workflow().Fleet(cfg)
	if err != nil {
		return err
	}
	defer fleet.Close()
	if opts.watch {
		return watchDiagnosis(ctx, sess, opts, func() workflow.Observation { return gather.ObserveWithIdentity(ctx, sess.Workflow(), fleet) })
	}
	err = showDiagnosis(sess, gather.Diagnose(ctx, sess.Workflow(), fleet), opts)
	if opts.save {
		return cmp.Or(opts.observe.Save(ctx, sess), err)
	}
	opts.observe.OfferSave(ctx, sess, true, "")
	return err
}

func (opts diagnoseOptions) validate(sess *session.Session) error {
	switch {
	case opts.failOn != string(rules.Warning) && opts.failOn != string(rules.Critical):
		return exit.Usagef("invalid --fail-on %s: use warning or critical", opts.failOn)
	case opts.observe.Hash && (opts.watch || opts.from != ""):
		return exit.Usagef("--hash stalls writes and cannot be combined with --watch or --case")
	case opts.watch && opts.from != "":
		return exit.Usagef("--watch and --case cannot be combined")
	case opts.from != "" && opts.observe.Discovers():
		return exit.Usagef("--case reads saved observations and cannot be combined with --host, --name or SSH flags")
	case opts.observe.Managed.IsSet() && (opts.save || opts.from != ""):
		return exit.Usagef("--kubeconfig and --context cannot be combined with --case or --save; `salvor setup init --kubeconfig FILE` writes salvor.yaml")
	case opts.save && (opts.watch || opts.from != ""):
		return exit.Usagef("--save cannot be combined with --watch or --case")
	case opts.save && sess.ConfigFile() != "":
		return exit.Usagef("--save: %s is already the configuration; use `salvor setup init --to FILE` to write another", sess.ConfigFile())
	case opts.watch && sess.UI.Format != "text":
		return exit.Usagef("--watch supports only text output")
	case opts.every < time.Second:
		return exit.Usagef("invalid --every %s: must be at least 1s", opts.every)
	}
	return nil
}

// showDiagnosis writes a diagnosis in every requested format, and returns the error that selects
// the exit code.
func showDiagnosis(sess *session.Session, observation workflow.Observation, opts diagnoseOptions) error {
	listsNodes := func(c diagnose.Command) bool { return c.Verb == diagnose.VerbNodes }
	observation.Diagnosis = sess.RepeatFlagsIn(observation.Diagnosis).WithFlags(opts.observe.Managed.Args(), listsNodes)
	if opts.metricsFile != "" {
		if err := durable.WriteFile(opts.metricsFile, []byte(metrics.Diagnosis(observation.Diagnosis).Text()), 0o644); err != nil {
			return i18n.Errorf("write metrics: %w", err)
		}
	}
	var err error
	o := sess.UI.Style()
	switch sess.UI.Format {
	case "json":
		err = sess.UI.JSON("Diagnosis", observation.Diagnosis)
	case "md":
		o.Colour = false
		err = report.DiagnosisMarkdown(sess.UI.Out, observation.Diagnosis, observation.Facts, o)
	default:
		err = report.Diagnosis(sess.UI.Out, observation.Diagnosis, observation.Facts, o)
	}
	if err != nil {
		return err
	}
	return diagnosisErrorAt(observation.Diagnosis, rules.Severity(opts.failOn))
}

// diagnosisErrorAt is like diagnosisError, but ignores findings below the given severity.
func diagnosisErrorAt(d diagnose.Diagnosis, minSeverity rules.Severity) error {
	err := diagnosisError(d)
	if minSeverity != rules.Critical || !errors.Is(err, exit.ErrFindings) {
		return err
	}
	if slices.ContainsFunc(d.Findings, func(f rules.Finding) bool { return f.Severity == rules.Critical }) {
		return err
	}
	if len(d.Unknown) > 0 {
		return workflow.ErrUnobserved // an unknown fact may hide a critical problem
	}
	return nil
}

// clearScreen moves a terminal's cursor to the top left and clears the screen.
const clearScreen = "\x1b[H\x1b[2J"

// watchDiagnosis repeats the diagnosis until ctx is done. On a terminal each one replaces the
// previous one. In a file or pipe they follow each other.
func watchDiagnosis(ctx context.Context, sess *session.Session, opts diagnoseOptions, observe func() workflow.Observation) error {
	separator := ""
	if console.SupportsANSI(sess.UI.Out) {
		separator = clearScreen
	}
	for range wait.Every(ctx, opts.every) {
		s := observe()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		sess.UI.Raw(separator)
		if separator == "" {
			separator = "\n"
		}
		if err := showDiagnosis(sess, s, opts); err != nil && !exit.AlreadyReported(err) {
			return err
		}
	}
	return ctx.Err()
}

// diagnosisError returns the error that selects the exit code for a diagnosis.
func diagnosisError(d diagnose.Diagnosis) error {
	switch {
	case d.Scenario == diagnose.Unreachable, d.Scenario == diagnose.AllLost && d.Level.Data == diagnose.DUnknown:
		return workflow.ErrUnobserved
	case d.Scenario == diagnose.Healthy && len(d.Unknown) == 0 && !d.HasWarnings():
		return nil
	case d.Scenario == diagnose.Healthy && !d.HasWarnings():
		return workflow.ErrUnobserved
	}
	return exit.ErrFindings
}
