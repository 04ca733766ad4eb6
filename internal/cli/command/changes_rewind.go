package command

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/cases"
	"github.com/salvor-project/salvor/internal/workflow/history"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// read lists the selected changes: those that a rewind took away, or else those in the cluster's history.
func (s changeSelection) read(ctx context.Context, sess *session.Session, fleet *rpc.Fleet, q history.Query) (history.List, error) {
	if s.rewind == "" {
		return history.Read(ctx, fleet, q)
	}
	dir, err := cases.Open(sess.Workflow(), s.rewind)
	if err != nil {
		return history.List{}, err
	}
	return rewoundChanges(ctx, sess, fleet, dir, q)
}

func rewoundChanges(ctx context.Context, sess *session.Session, fleet *rpc.Fleet, dir casefile.Directory, q history.Query) (history.List, error) {
	config := func() (cluster.Config, error) { return fleet.Config, nil }
	return history.Rewound(ctx, dir, objects.Options{Config: config, Fleet: sess.Workflow().Fleet}, q)
}

// reversed returns the changes whose undo makes the given ones again.
func reversed(all []changes.Change) (out []changes.Change) {
	for _, c := range slices.Backward(all) {
		out = append(out, c.Reversed())
	}
	return out
}

// A recovery ends with at most rewoundRows changes, and looks for them for at most rewoundTimeout.
const rewoundRows, rewoundTimeout = 10, time.Minute

// showRewound ends a recovery with the changes that it took away, if any, and the command that makes them again.
func showRewound(ctx context.Context, sess *session.Session, fleet *rpc.Fleet, r workflow.Result) {
	if wentBack := r.Plan.Rewinds() || r.Plan.Downgrade != nil; !wentBack || r.Verdict == nil || sess.UI.Format != "text" {
		return
	}
	if history.RecoveredLeftBehind(r.CaseDir, r.Plan) {
		return // the recovered writes would be listed as changes that were taken away
	}
	ctx, cancel := context.WithTimeout(ctx, rewoundTimeout)
	defer cancel()
	ui, flags := sess.UI, changeSelection{rewind: r.CaseDir.Dir}.undoFlags(sess, history.List{})
	l, err := rewoundChanges(ctx, sess, fleet, r.CaseDir, history.Query{})
	switch {
	case errors.Is(err, history.ErrNoRewind), err == nil && len(l.Changes)+len(l.Notes) == 0:
	case err != nil, len(l.Changes) == 0:
		ui.Noticef("To list the changes that the rewind took away: salvor cluster changes%s", flags)
	default:
		ui.Noticef("The rewind took away %d {change|changes} to objects:", len(l.Changes))
		rows := changeRows(ui, l.Changes[:min(len(l.Changes), rewoundRows)])
		for i := range rows {
			rows[i].lines = nil
		}
		writeChangeRows(ui, ui.Err, rows)
		ui.Noticef("To see all of them with their fields: salvor cluster changes%s", flags)
		ui.Noticef("To apply them again, except the deletions: salvor undo%s", flags)
	}
}

func rewindFlag(name string) []string { return []string{"--rewind", cmdline.QuoteShell(name)} }
