// Package cli is Salvor's command line. This package builds the command tree and defines the
// global flags. The commands are in the packages below command/, and the other packages have what
// the commands share.
package cli

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/help"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/web/jobs"
)

// Run executes a command line and returns its exit code. version identifies the build.
func Run(ctx context.Context, version string, args []string, in io.Reader, out, err io.Writer) int {
	return execute(ctx, &session.Session{UI: &console.UI{In: in, Out: out, Err: err}, Version: version}, args)
}

// execute runs a command line, prints any error, and returns the exit code.
func execute(ctx context.Context, sess *session.Session, args []string) int {
	defer sweep()()
	ctx, stop := sess.UI.UntilHangup(ctx)
	defer stop()
	root := newRoot(sess)
	root.SetArgs(args)
	root.SetIn(sess.UI.In)
	root.SetOut(sess.UI.Out)
	root.SetErr(sess.UI.Err)
	ctx, finishJob := jobs.Attach(ctx)
	err := root.ExecuteContext(vault.WithDocumentCache(sess.Context(ctx)))
	if err != nil && strings.HasPrefix(err.Error(), "unknown command") {
		err = i18n.WithHint(help.ParseError(err), "run `%s --help` for usage", root.Name())
	}
	if exit.Code(err) == exit.OK || exit.AlreadyReported(err) { // the output is the result, so it must be complete
		err = cmp.Or(sess.UI.WriteError(), err)
	}
	code := exit.Code(err)
	if code == exit.Usage {
		readLanguage(sess.UI, args)
	}
	if sess.UI.LostReader(ctx, err) {
		code = exit.ClosedPipe
	} else if err != nil {
		exit.Print(sess.UI, err, code)
	}
	finishJob(err, code != exit.OK)
	return code
}

// sweep starts to remove the temporary directories of killed runs. The returned function waits for that,
// but only briefly, because one of them may be on a file system that hangs.
func sweep() (wait func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		durable.Sweep()
	}()
	return func() {
		select {
		case <-done:
		case <-time.After(2 * time.Second):
		}
	}
}

// readLanguage finds --lang in an invalid command line. cobra stops parsing at the first error,
// so it may not have seen the flag.
func readLanguage(ui *console.UI, args []string) {
	for i, arg := range args {
		value, joined := strings.CutPrefix(arg, "--lang=")
		switch {
		case arg == "--":
			return
		case joined:
			ui.Lang = value
		case arg == "--lang" && i+1 < len(args):
			ui.Lang = args[i+1]
		}
	}
}

func newRoot(sess *session.Session) *cobra.Command {
	root := &cobra.Command{
		Use:   "salvor",
		Short: "Disaster recovery for Kubernetes control planes",
		Long: `Salvor is a disaster recovery tool for Kubernetes control planes. It diagnoses a
broken etcd cluster, shows how much data each recovery option would lose, repairs
all hosts together, verifies the result and writes a report. It needs no API server
and no other tools.

During an outage, run "salvor diagnose" and then "salvor recover".`,
		SilenceUsage: true, SilenceErrors: true, Version: sess.Version,
	}
	f := root.PersistentFlags()
	f.StringVarP(&sess.ConfigPath, "config", "c", "", "configuration file (default: $SALVOR_CONFIG, ./salvor.yaml, /etc/salvor/salvor.yaml)")
	f.StringVar(&sess.Cases, "cases", defaultCases(), "directory in which cases are stored")
	f.StringVar(&sess.UI.Lang, "lang", string(i18n.FromLocale(os.Getenv)), "language of output and help: en or zh; the default comes from LC_ALL, LC_MESSAGES or LANG")
	f.StringVarP(&sess.UI.Format, "output", "o", "text", "output format: text or json (some commands support more)")
	f.BoolVar(&sess.UI.NoColor, "no-color", false, "disable colors (same as NO_COLOR=1 or TERM=dumb)")
	f.BoolVar(&sess.UI.Verbose, "verbose", false, "show all findings, evidence, steps and checks, instead of one screen")
	debug := f.Bool("debug", false, "log connections, requests and steps to standard error, for troubleshooting")
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return help.ParseError(err) })
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error {
		setMemoryLimit(c)
		sess.Need = session.NeedOf(c, c.CommandPath())
		if _, err := i18n.ParseLanguage(sess.UI.Lang); err != nil {
			return exit.UsageError(err)
		}
		if *debug {
			sess.UI.LogOptions.Level = slog.LevelDebug
		}
		sess.UI.Log = logging.New(sess.UI.Err, sess.UI.OutputLanguage(), sess.UI.LogOptions)
		c.SetContext(logging.WithTraces(c.Context(), sess.UI.Log))
		return nil
	}
	addCommands(sess, root)
	applyDefaults(sess, root)
	help.Install(sess.UI, root)
	return root
}

// defaultCases returns the default of --cases, which is in the user's state directory.
func defaultCases() string {
	if d := os.Getenv("SALVOR_CASES"); d != "" {
		return d
	}
	if d := os.Getenv("XDG_STATE_HOME"); d != "" {
		return filepath.Join(d, "salvor", "cases")
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return filepath.Join(os.TempDir(), "salvor", "cases")
	}
	return filepath.Join(home, ".local", "state", "salvor", "cases")
}
