// Package session holds the state that the commands of one invocation share. It reads salvor.yaml,
// connects to the hosts and builds the workflow from the global flags.
package session

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/remote"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/progress"
)

// Session holds the state of one invocation: its terminal and the flags that commands share.
type Session struct {
	UI      *console.UI
	Version string

	// ConfigPath and Cases are the values of --config and --cases.
	ConfigPath, Cases string

	// Need is what the command line needs of the cluster.
	Need Need

	// NoQuarantine and NoCanary are the flags that skip these steps after a restore.
	NoQuarantine, NoCanary bool
	// Rebuild is the flag of that name.
	Rebuild plan.Rebuild

	// ForcedCommandKey is the only SSH key to use, if set. The hosts restrict it to a forced command.
	ForcedCommandKey string
	// Timeout is the timeout of an observation. Zero selects the default.
	Timeout time.Duration
	// Hashes controls whether an observation compares the members' data by hash.
	Hashes observe.Hashes
	// RepeatFlags are the flags to repeat in a suggested next command.
	RepeatFlags []string
	// StepHook is a test hook that the runner calls around each step.
	StepHook func(run.Point, plan.StepID)
	// LeaseTTL is the TTL of the agent's lease. Zero selects the default. Only tests set it.
	LeaseTTL time.Duration
	// LogRound is how often the agent merges the shipped log, and LogClock is its clock. Only tests
	// set them.
	LogRound time.Duration
	LogClock func() time.Time

	ssh    sshState
	routes routes
	// command ends when the command is interrupted. It is nil before Context has been called.
	command context.Context
}

// Formats returns a PreRunE hook that accepts only the given values of --output.
func (sess *Session) Formats(known ...string) func(*cobra.Command, []string) error {
	return func(*cobra.Command, []string) error {
		if slices.Contains(known, sess.UI.Format) {
			return nil
		}
		return exit.Usagef("this command does not support output format %s: use one of %s", sess.UI.Format, strings.Join(known, ", "))
	}
}

// Fleet returns a Fleet for the hosts in salvor.yaml.
func (sess *Session) Fleet() (*rpc.Fleet, error) {
	cfg, err := sess.LoadConfig()
	if err != nil {
		return nil, err
	}
	return sess.Workflow().Fleet(cfg)
}

// HostServer returns the server that handles the coordinator's requests on a host.
func (sess *Session) HostServer() transport.Command {
	return transport.Command{Version: sess.BuildID(), Sources: rpc.Sources(), Vault: remote.Serve,
		Methods: func(string) transport.Methods { return run.Methods(sess.BuildID()) }}
}

// BuildID identifies this exact build, so that the coordinator and a host can check that they
// run the same one.
func (sess *Session) BuildID() string {
	if info, ok := debug.ReadBuildInfo(); ok && sess.Version == "dev" {
		return sess.Version + "+" + info.Main.Version
	}
	return sess.Version
}

// Workflow returns a Workflow configured from the flags.
func (sess *Session) Workflow() *workflow.Workflow {
	write := func(format string, args ...any) { fmt.Fprintln(sess.UI.Err, sess.UI.Sprintf(format, args...)) }
	if o := sess.UI.LogOptions; o.JSON || o.Level > slog.LevelInfo {
		write = sess.UI.Log.Info // progress must obey --log-format and --log-level too
	}
	return &workflow.Workflow{
		Cases: sess.Cases, Stdin: sess.UI.In, Config: sess.LoadConfig, Transport: sess.transport, UseRoles: sess.ssh.loaded.Store, Version: sess.BuildID(),
		Timeout: sess.Timeout, Hashes: sess.Hashes, NoQuarantine: sess.NoQuarantine, NoCanary: sess.NoCanary, Rebuild: sess.Rebuild,
		Progress: progress.Reporter{
			Lang: sess.UI.OutputLanguage(), Style: sess.UI.Style(),
			Write: write, Log: sess.UI.Log,
			Quiet:    sess.UI.IsJSON(),
			Fetching: func() func(done, total int64) { return sess.UI.BytesProgress(i18n.Textf("fetching")) },
		},
		By: workflow.Operator(), NextFlags: sess.RepeatFlags,
		Guard: gather.Recheck, At: sess.StepHook,
	}
}

// WithFleet calls do with the hosts in salvor.yaml, and then disconnects.
func (sess *Session) WithFleet(do func(*rpc.Fleet) error) error {
	fleet, err := sess.Fleet()
	if err != nil {
		return err
	}
	defer fleet.Close()
	return do(fleet)
}

// RepeatFlagsIn returns a diagnosis whose next command repeats the flags of the current one.
func (sess *Session) RepeatFlagsIn(d diagnose.Diagnosis) diagnose.Diagnosis {
	isUndo := func(c diagnose.Command) bool { return c.Verb == diagnose.VerbUndo }
	return d.WithFlags(sess.RepeatFlags, diagnose.Command.Observes).WithFlags(sess.UndoFlags(), isUndo)
}

// UndoFlags returns those of RepeatFlags that `salvor undo` accepts.
func (sess *Session) UndoFlags() []string {
	words := slices.Clone(sess.RepeatFlags)
	for i := slices.Index(words, "--gone"); i >= 0; i = slices.Index(words, "--gone") {
		words = slices.Delete(words, i, i+2)
	}
	return words
}
