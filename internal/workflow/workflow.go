// Package workflow carries a repair from its beginning to its end: look, keep the
// evidence, plan, carry out, prove, report; go on with it, take it back, clean up behind
// it. It reads no flags and asks nobody. Who calls it, the command line today, shows what
// it gives and brings the operator's approval.
package workflow

import (
	"os"
	"os/user"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// Errors by which a caller decides.
var (
	// ErrUnseen tells that too little could be observed.
	ErrUnseen = i18n.Errorf("too little could be observed to say")
	// ErrVerdict tells that what was recovered is not proven.
	ErrVerdict = i18n.Errorf("verification failed: the cluster is not proven to be well")
	// ErrIncomplete reports a verified plan that did only part of what was requested.
	ErrIncomplete = i18n.Errorf("not all requested objects were restored")
	// ErrUnproven tells that a backup is not proven.
	ErrUnproven = i18n.Errorf("the backup is not proven")
	// ErrStale tells that a cluster has changed since its plan was made.
	ErrStale = i18n.Errorf("the plan is stale: what it answers is no longer what is there")
)

// UsageError is a wish that makes no sense.
type UsageError struct{ error }

func (u UsageError) Unwrap() error { return u.error }

// Workflow is what all work on cases needs to know of its caller.
type Workflow struct {
	// Cases is the folder in which cases are kept.
	Cases string
	// Config reads salvor.yaml, Transport gives the way to a machine.
	Config    func() (cluster.Config, error)
	Transport func(cluster.Host) (transport.Transport, error)
	// Version names this build.
	Version string
	// Budget is how long a look may take, Hashes whether members are asked for hashes.
	Budget time.Duration
	Hashes observe.Hashes
	// Lang is the language of errors, Reports how reports are written into a case.
	Lang    i18n.Language
	Reports report.Options
	// Tell gets a line about what takes time and what was passed over.
	Tell func(format string, args ...any)
	// Quiet leaves remarks out: a program reads the output.
	Quiet bool
	// Fetching begins to show how a backup comes; it may be nil, and so may what it gives.
	Fetching func() func(done, total int64)
	// NoQuarantine lets everybody act on old data at once; NoCanary sends none after it.
	NoQuarantine, NoCanary bool
	// NewCluster makes a backup accept the cluster as the successor of the one backed up before.
	NewCluster bool
	// NextFlags are the flags that a suggested command needs in order to see what this run sees.
	NextFlags []string
	// By names who works, for journals and proofs.
	By string

	// At is handed to run, TurnTTL is how long an agent that stands still keeps its
	// turn, LogRound how often it merges the log (0 is the default): only tests set them.
	At                func(run.Point, plan.StepID)
	TurnTTL, LogRound time.Duration
	// LogClock labels the log's entries; only tests set it.
	LogClock func() time.Time
}

// Fleet prepares the machines of a configuration.
func (w *Workflow) Fleet(cfg cluster.Config) (*rpc.Fleet, error) {
	return rpc.NewFleet(cfg, w.Version, w.Transport)
}

// Operator names who works here: the person behind sudo too.
func Operator() string {
	machine, err := os.Hostname()
	if err != nil {
		machine = "unknown"
	}
	name := os.Getenv("SUDO_USER")
	if name == "" {
		name = "unknown"
		if u, err := user.Current(); err == nil {
			name = u.Username
		}
	}
	return name + "@" + machine
}

// tell gives the caller a line that an operator needs to see.
func (w *Workflow) tell(format string, args ...any) {
	if w.Tell != nil {
		w.Tell(format, args...)
	}
}

// remark is tell for what a program does not need to read.
func (w *Workflow) remark(format string, args ...any) {
	if !w.Quiet {
		w.tell(format, args...)
	}
}
