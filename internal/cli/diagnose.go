package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/daemon/metrics"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow"
)

// diagnoseFlags holds the flags of `salvor diagnose`.
type diagnoseFlags struct {
	observe    observeFlags
	verbose    bool
	watch      bool
	every      time.Duration
	failOn     string
	prometheus string
	from       string
}

func (a *app) diagnoseCommand() *cobra.Command {
	var d diagnoseFlags
	c := &cobra.Command{
		Use:   "diagnose",
		Short: "Find out what is broken, how serious it is, and what to do",
		Long: `Inspect every host and etcd member, running or not, and report the problems found,
what to do about them and what to avoid. Nothing is changed.
Run "salvor explain CODE" for details on a finding.

` + exitCodesHelp,
		Args: usageArgs(cobra.NoArgs),
	}
	d.observe.addFlags(c)
	f := c.Flags()
	f.BoolVarP(&d.verbose, "verbose", "v", false, "show all evidence, and the findings that follow from each cause")
	f.BoolVarP(&d.watch, "watch", "w", false, "repeat the diagnosis until interrupted")
	f.DurationVar(&d.every, "every", 5*time.Second, "interval between diagnoses with --watch")
	f.StringVar(&d.failOn, "fail-on", "warning", "exit with 3 at this severity or worse: warning or critical")
	f.StringVar(&d.prometheus, "prometheus", "", "also write the findings as metrics to this file (for node_exporter's textfile collector)")
	f.StringVar(&d.from, "from", "", "diagnose saved observations: a case directory, an evidence file (.tgz) or a facts.json")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if err := d.validate(a); err != nil {
			return err
		}
		if d.from != "" {
			s, err := a.workflow().LoadObservation(d.from)
			if err != nil {
				return err
			}
			return a.showDiagnosis(s, d)
		}
		cfg, err := d.observe.load(a)
		if err != nil {
			return err
		}
		fleet, err := a.workflow().Fleet(cfg)
		if err != nil {
			return err
		}
		defer fleet.Close()
		if !d.watch {
			return a.showDiagnosis(a.workflow().Diagnose(c.Context(), fleet), d)
		}
		return a.watchDiagnosis(c.Context(), d, func() workflow.Observation {
			return a.workflow().ObserveWithIdentity(c.Context(), fleet)
		})
	}
	return c
}

func (d diagnoseFlags) validate(a *app) error {
	if err := a.requireFormat("text", "json", "md"); err != nil {
		return err
	}
	switch {
	case d.failOn != string(diagnose.Warning) && d.failOn != string(diagnose.Critical):
		return usageError{i18n.Errorf("invalid --fail-on %s: use warning or critical", d.failOn)}
	case d.observe.hash && (d.watch || d.from != ""):
		return usageError{i18n.Errorf("--hash stalls writes and cannot be combined with --watch or --from")}
	case d.watch && d.from != "":
		return usageError{i18n.Errorf("--watch and --from cannot be combined")}
	case d.watch && a.output != "text":
		return usageError{i18n.Errorf("--watch supports only text output")}
	case d.every < time.Second:
		return usageError{i18n.Errorf("invalid --every %s: must be at least 1s", d.every)}
	}
	return nil
}

// showDiagnosis writes a diagnosis in every requested format, and returns the error that selects
// the exit code.
func (a *app) showDiagnosis(s workflow.Observation, d diagnoseFlags) error {
	s.Diagnosis = a.withFlags(s.Diagnosis)
	if d.prometheus != "" {
		if err := durable.WriteFile(d.prometheus, []byte(metrics.Diagnosis(s.Diagnosis)), 0o644); err != nil {
			return i18n.Errorf("write metrics: %w", err)
		}
	}
	var err error
	switch a.output {
	case "json":
		err = report.JSON(a.out, "Diagnosis", s.Diagnosis)
	default:
		o := a.style()
		o.Verbose = d.verbose
		if a.output == "md" {
			o.Colour = false
			err = report.DiagnosisMarkdown(a.out, s.Diagnosis, s.Facts, o)
		} else {
			err = report.Diagnosis(a.out, s.Diagnosis, s.Facts, o)
		}
	}
	if err != nil {
		return err
	}
	return diagnosisErrorAt(s.Diagnosis, diagnose.Severity(d.failOn))
}

// diagnosisErrorAt is like diagnosisError, but ignores findings below the given severity.
func diagnosisErrorAt(d diagnose.Diagnosis, least diagnose.Severity) error {
	err := diagnosisError(d)
	if least != diagnose.Critical || !errors.Is(err, errFindings) {
		return err
	}
	for _, f := range d.Findings {
		if f.Severity == diagnose.Critical {
			return err
		}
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
func (a *app) watchDiagnosis(ctx context.Context, d diagnoseFlags, observe func() workflow.Observation) error {
	between := ""
	if supportsANSI(a.out) {
		between = clearScreen
	}
	for {
		s := observe()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err := a.printf("%s", between); err != nil {
			return err
		}
		if between == "" {
			between = "\n"
		}
		if err := a.showDiagnosis(s, d); err != nil && !alreadyReported(err) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(d.every):
		}
	}
}
