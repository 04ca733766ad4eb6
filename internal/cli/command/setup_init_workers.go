package command

import (
	"context"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/workflow/gather"
)

// addWorkers implements `salvor setup init --add-workers`.
func addWorkers(ctx context.Context, sess *session.Session) error {
	ctx, cancel := limitWorkerSearch(ctx, sess)
	defer cancel()
	return sess.WithFleet(func(fleet *rpc.Fleet) error {
		found, err := gather.FindWorkers(ctx, sess.Workflow(), fleet)
		if err != nil {
			return err
		}
		wider := fleet.With(found.Hosts, found.Nodes)
		defer wider.Close()
		r := InitResult{Path: sess.ConfigFile(), Members: []discover.FoundMember{}}
		if err := config.Update(r.Path, wider.Config); err != nil {
			return err
		}
		if len(found.Skipped) > 0 {
			warning := i18n.Textf("not added: %s; %s: %v", cluster.PrintableLine(strings.Join(found.Skipped, ", ")), found.Skipped[0], found.Why)
			r.Warnings = []string{warning.String()}
			sess.UI.Noticef("warning: %s", warning)
		}
		sess.UI.JSON("Init", r)
		return exit.IfFindings(len(found.Skipped) > 0, sess.UI.Printf("Added %s to %s.\n", i18n.Plural(len(found.Hosts), "%d worker", "%d workers"), r.Path))
	})
}

// limitWorkerSearch sets a deadline that precedes the workflow's own, whose error suggests --budget.
// init has no such flag.
func limitWorkerSearch(ctx context.Context, sess *session.Session) (context.Context, context.CancelFunc) {
	const limit = 15 * time.Minute // there is no outage, and the binary may go to hundreds of hosts
	sess.Timeout = limit / 3       // a search may take as long as three observations
	return timelimit.WithTimeoutCause(ctx, limit, i18n.Errorf("the search for workers ended after %s; run `salvor setup init --add-workers` again to add the rest", limit))
}
