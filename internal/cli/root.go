// Package cli implements Salvor's command line. It parses flags, prompts for approval, prints
// results as text or JSON (output.go), and chooses the exit code (exit.go).
package cli

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// app holds the state of one invocation: its streams and the flags that commands share.
type app struct {
	in       io.Reader
	out, err io.Writer
	version  string

	configPath string
	cases      string
	lang       string
	output     string
	noColour   bool

	ssh                    sshState
	noQuarantine, noCanary bool

	// budget is the timeout of an observation. Zero selects the default.
	budget time.Duration
	// hashes controls whether an observation compares the members' data by hash.
	hashes observe.Hashes
	// repeatFlags are the flags to repeat in a suggested next command.
	repeatFlags []string
	// at is a test hook that the runner calls around each step.
	at func(run.Point, plan.StepID)
	// turnTTL is the TTL of the agent's lease. Zero selects the default. Only tests set it.
	turnTTL time.Duration
	// logRound is how often the agent merges the shipped log, and logClock is its clock. Only tests
	// set them.
	logRound time.Duration
	logClock func() time.Time
	// childEnv is added to the environment of child processes. Only tests set it.
	childEnv []string
}

// Run executes a command line and returns its exit code. version identifies the build.
func Run(ctx context.Context, version string, args []string, in io.Reader, out, err io.Writer) int {
	return execute(ctx, &app{in: in, out: out, err: err, version: version}, args)
}

// execute runs a command line with a, prints any error, and returns the exit code.
func execute(ctx context.Context, a *app, args []string) int {
	root := a.root()
	root.SetArgs(args)
	root.SetIn(a.in)
	root.SetOut(a.out)
	root.SetErr(a.err)
	err := root.ExecuteContext(ctx)
	if err != nil && strings.HasPrefix(err.Error(), "unknown command") {
		err = i18n.WithHint(cobraError(err), "run `%s --help` for usage", root.Name())
	}
	code := exitCode(err)
	if code == codeUsage {
		a.readLanguage(args)
	}
	if err != nil {
		a.printError(err, code)
	}
	return code
}

// readLanguage finds --lang in an invalid command line. cobra stops parsing at the first error,
// so it may not have seen the flag.
func (a *app) readLanguage(args []string) {
	for i, arg := range args {
		switch value, joined := strings.CutPrefix(arg, "--lang="); {
		case arg == "--":
			return
		case joined:
			a.lang = value
		case arg == "--lang" && i+1 < len(args):
			a.lang = args[i+1]
		}
	}
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "salvor",
		Short: "Disaster recovery for Kubernetes control planes",
		Long: `Salvor is a disaster recovery tool for Kubernetes control planes. It diagnoses a
broken etcd cluster, shows how much data each recovery option would lose, repairs
all hosts together, verifies the result and writes a report. It needs no API server
and no other tools.

During an outage, run "salvor diagnose" and then "salvor recover".

` + exitCodesHelp,
		SilenceUsage: true, SilenceErrors: true, Version: a.version,
	}
	f := root.PersistentFlags()
	f.StringVarP(&a.configPath, "config", "c", "", "configuration file (default: $SALVOR_CONFIG, ./salvor.yaml, /etc/salvor/salvor.yaml)")
	f.StringVar(&a.cases, "cases", defaultCases(), "directory in which cases are stored")
	f.StringVar(&a.lang, "lang", string(i18n.FromLocale(os.Getenv)), "language of output and help: en or zh; the default comes from LC_ALL, LC_MESSAGES or LANG")
	f.StringVarP(&a.output, "output", "o", "text", "output format: text or json (some commands support more)")
	f.BoolVar(&a.noColour, "no-color", false, "disable colors (same as NO_COLOR=1 or TERM=dumb)")
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cobraError(err) })
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error {
		setMemoryLimit(c)
		if _, err := i18n.ParseLanguage(a.lang); err != nil {
			return usageError{err}
		}
		return nil
	}
	for _, c := range []*cobra.Command{
		a.initCommand(), a.diagnoseCommand(), a.explainCommand(), a.certsCommand(), a.undeleteCommand(), a.planCommand(), a.recoverCommand(), a.restoreCommand(), a.applyCommand(), a.resumeCommand(),
		a.rollbackCommand(), a.cleanupCommand(), a.verifyCommand(), a.reportCommand(), a.evidenceCommand(), a.casesCommand(),
		a.knownHostsCommand(), a.backupCommand(), a.vaultCommand(), a.agentCommand(), a.guardCommand(),
		a.timelineCommand(), a.browseCommand(), a.exportCommand(), a.snapshotCommand(), a.demoCommand(), a.versionCommand(), a.hostCommand(), a.demoMemberCommand(),
		a.quarantineCommand(), a.nodesCommand(), a.volumesCommand(), a.appsCommand(), canaryPodCommand(), a.auditCommand(), a.runbookCommand(), manCommand(),
		a.drillCommand(), a.drillInsideCommand(), a.powerCommand(), a.healCommand(), a.standbyCommand(), a.balancerCommand(),
	} {
		root.AddCommand(c)
	}
	addCommandGroups(root)
	a.installHelp(root)
	return root
}

// requireFormat returns a usage error unless --output is one of the given formats.
func (a *app) requireFormat(known ...string) error {
	for _, k := range known {
		if a.output == k {
			return nil
		}
	}
	return usageError{i18n.Errorf("this command does not support output format %s: use one of %s", a.output, strings.Join(known, ", "))}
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

// loadConfig reads the file that --config names, or else the first one in the default locations.
func (a *app) loadConfig() (cluster.Config, error) {
	path := a.configPath
	if path == "" {
		found, err := config.Find()
		if err != nil {
			return cluster.Config{}, i18n.WithHint(err, "run `salvor init` to discover the etcd members on this host and write salvor.yaml, or pass --config with the path of an existing file")
		}
		path = found
	}
	cfg, err := config.Load(path)
	if errors.Is(err, fs.ErrPermission) {
		err = i18n.WithHint(err, "run salvor as root, or as a user who can read the file")
	}
	return cfg, err
}

// fleet returns a Fleet for the hosts in salvor.yaml.
func (a *app) fleet() (*rpc.Fleet, error) {
	cfg, err := a.loadConfig()
	if err != nil {
		return nil, err
	}
	return a.workflow().Fleet(cfg)
}

// transport returns the transport that connects to a host.
func (a *app) transport(h cluster.Host) (transport.Transport, error) {
	switch h.Via {
	case cluster.ViaLocal:
		return transport.Local{Run: a.hostSide().Run, Name: h.Name}, nil
	case cluster.ViaChild:
		return transport.Child{Name: h.Name, Env: a.childEnv}, nil
	case cluster.ViaSSH:
		return a.sshTransport(h)
	}
	return nil, i18n.WithHint(i18n.Errorf("unknown transport %s", h.Via), "use ssh, local or child")
}

// hostSide returns the server that handles the coordinator's requests on a host.
func (a *app) hostSide() transport.Command {
	return transport.Command{Version: a.buildID(), Sources: rpc.Sources(),
		Methods: func(string) transport.Methods { return run.Methods(a.buildID()) }}
}

// buildID identifies this exact build, so that the coordinator and a host can check that they
// run the same one.
func (a *app) buildID() string {
	if info, ok := debug.ReadBuildInfo(); ok && a.version == "dev" {
		return a.version + "+" + info.Main.Version
	}
	return a.version
}

// onTerminal reports whether standard output is a terminal.
func (a *app) onTerminal() bool {
	f, ok := fileOf(a.out)
	return ok && term.IsTerminal(int(f.Fd()))
}

// supportsANSI reports whether w is a terminal that understands escape sequences for colors and
// cursor movement. Serial consoles and shells in editors set TERM=dumb.
func supportsANSI(w io.Writer) bool {
	f, ok := fileOf(w)
	kind := os.Getenv("TERM")
	return ok && kind != "" && kind != "dumb" && term.IsTerminal(int(f.Fd()))
}

// style returns the rendering options for this terminal and language.
func (a *app) style() report.Options {
	width := 100
	colour := false
	if f, ok := fileOf(a.out); ok && a.onTerminal() {
		colour = supportsANSI(a.out) && !a.noColour && os.Getenv("NO_COLOR") == ""
		if w, _, err := term.GetSize(int(f.Fd())); err == nil {
			width = w
		}
	}
	return report.Options{Lang: i18n.Language(a.lang), Colour: colour, Width: width}
}
