// Package workflow is the core that all operations share: connecting to the hosts, observing them, and
// the lifecycle of a case (RunCase). Each operation is a package below this one, whose functions take a Workflow.
//
// Nothing in this layer parses flags or prompts. The caller presents the results and supplies the
// operator's approval.
package workflow

import (
	"context"
	"io"
	"os"
	"os/user"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/redact"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow/progress"
)

// Errors that callers test for.
var (
	// ErrUnobserved reports that too little could be observed to reach a conclusion.
	ErrUnobserved = i18n.Errorf("not enough of the cluster could be observed")
	// ErrVerdict reports that a cluster failed verification.
	ErrVerdict = i18n.Errorf("verification failed: the cluster is not confirmed healthy")
	// ErrIncomplete reports a verified plan that did only part of what was requested.
	ErrIncomplete = i18n.Errorf("not all requested objects were restored")
	// ErrUnproven reports that a backup has not passed a test restore.
	ErrUnproven = i18n.Errorf("the backup is not proven")
	// ErrClosed reports that a case must not run, because it was rolled back or superseded, or its data has changed.
	ErrClosed = i18n.Errorf("this case can no longer be run")
	// ErrStale reports that a cluster has changed since its plan was made.
	ErrStale = i18n.Errorf("the plan is stale: the cluster has changed since it was made")
)

// UsageError reports invalid arguments.
type UsageError struct{ error }

// Usage marks err as a UsageError.
func Usage(err error) error { return UsageError{err} }

func (u UsageError) Unwrap() error { return u.error }

// Workflow holds the settings and callbacks that all operations share.
type Workflow struct {
	// Cases is the directory that holds the cases.
	Cases string
	// Config loads salvor.yaml. Transport returns the connection to a host.
	Config    func() (cluster.Config, error)
	Transport func(cluster.Host) (transport.Transport, error)
	// UseRoles, if set, tells Transport which hosts are control plane nodes, when Config is not the source.
	UseRoles func(*cluster.Config)
	// Version is the version of this binary.
	Version string
	// Timeout limits an observation. Hashes selects which members are asked for a hash of their data.
	Timeout time.Duration
	Hashes  observe.Hashes
	// Stdin is read for the source "-". It may be nil.
	Stdin io.Reader
	// Progress presents messages and reports.
	Progress progress.Reporter
	// NoQuarantine lets controllers act on restored data immediately. NoCanary skips the canary test.
	NoQuarantine, NoCanary bool
	// Rebuild selects how the members of a rebuilt cluster get their data.
	Rebuild plan.Rebuild
	// NextFlags are the flags that a suggested command needs in order to see what this run sees.
	NextFlags []string
	// By identifies the operator or agent in journals and test-restore records.
	By string

	// Guard is gather.Recheck. It is required to run a recovery, a repair or a rollback.
	Guard func(ctx context.Context, w *Workflow, fleet *rpc.Fleet, caseDir casefile.Directory, p plan.Plan, begun bool) (Observation, error)

	// At is passed to run.Runner. Tests use it to kill or pause the process in the middle of a step.
	At func(run.Point, plan.StepID)
}

// Fleet returns the hosts of a configuration, without connecting to them. If it comes from a case, its
// secrets are taken from salvor.yaml.
func (w *Workflow) Fleet(cfg cluster.Config) (*rpc.Fleet, error) {
	if slices.ContainsFunc(cfg.Members, func(m cluster.Member) bool { return len(redact.Withheld(m)) > 0 }) {
		if own, err := w.Config(); err == nil { // a run fails if it needs a missing value
			cfg = redact.Restore(cfg, own)
		}
	}
	return rpc.NewFleet(cfg, w.Version, w.Transport)
}

// Operator returns USER@HOST for the current user. Under sudo, it names the invoking user.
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

// Refuse returns a plan.ErrRefused with one line for each reason.
func Refuse(reasons []i18n.Text) error {
	return i18n.Errorf("%w: %s", plan.ErrRefused, i18n.Join(reasons, "\n"))
}
