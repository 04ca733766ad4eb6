// Package suspects finds the changes to API objects that may have broken a link, and the undo to try next. It only
// reads, and makes server-side dry runs.
package suspects

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/workflow/history"
	"github.com/salvor-project/salvor/internal/workflow/undo"
)

const (
	// period is how far back a change is suspected. A bad configuration often does no harm until its pods restart.
	period = 24 * time.Hour
	// maxShown limits the changes in a result.
	maxShown = 20
)

// Question describes an outage.
type Question struct {
	Facts cluster.Facts
	Link  chain.Link
	// MayUndo is false if the changes are only to be listed.
	MayUndo bool
	// Chain shows where the link works, although all nodes share its objects.
	Chain []chain.Node
	// Thorough also reads the shipped log if a member's writes have no suspect, but do not cover the whole period.
	Thorough bool
	// Case is the name of the case that would make the undo.
	Case string
}

// Result has the suspects, and the dry run of their undo if they have one.
type Result struct {
	cluster.Suspects
	Preview undo.Preview

	// mayLackSome is true if another source may know more.
	mayLackSome bool
}

// Find reads a member's writes. If those are not enough, it also reads the shipped log, which downloads a backup.
func Find(ctx context.Context, fleet *rpc.Fleet, q Question) (Result, error) {
	api, err := fleet.API(ctx)
	if err != nil {
		return Result{}, err
	}
	from := history.Query{Since: time.Now().Add(-period), OnlyMember: true}
	first, err := q.search(ctx, fleet, api, from)
	if isEnough := err == nil && !first.mayLackSome; isEnough || fleet.Config.Vault == nil {
		return first, err
	}
	from.OnlyMember = false
	second, secondErr := q.search(ctx, fleet, api, from)
	if secondErr != nil && len(first.Changes) > 0 {
		return first, err
	}
	return second, secondErr
}

func (q Question) search(ctx context.Context, fleet *rpc.Fleet, api *rpc.Host, from history.Query) (Result, error) {
	l, err := history.Read(ctx, fleet, from)
	if err != nil {
		return Result{}, err
	}
	f := newFinder(ctx, fleet.Config, api, q, l.Changes)
	r, all := Result{Suspects: cluster.Suspects{Link: q.Link.Name}}, f.hypotheses(l.Changes, q.Link.InAPI)
	worksElsewhere := chain.AnyWorks(q.Chain, q.Link.Name)
	likely := slices.DeleteFunc(slices.Clone(all), func(h hypothesis) bool { return !q.Link.InAPI && !f.isLikely(h, worksElsewhere, time.Now()) })
	if f.err != nil {
		return Result{}, f.err
	}
	var chosen hypothesis
	if slices.ContainsFunc(likely, func(h hypothesis) bool { return h.isBlamed && h.needsPerson && !h.isGuess }) { // guessing is pointless
		likely = slices.DeleteFunc(likely, func(h hypothesis) bool { return !h.isBlamed || h.isGuess })
	}
	safe := slices.DeleteFunc(slices.Clone(likely), func(h hypothesis) bool { return h.needsPerson })
	if q.MayUndo {
		if chosen, r.Preview, err = q.firstToTry(ctx, fleet, l.Changes, safe); err != nil {
			return Result{}, err
		}
	}
	if len(r.Preview.Objects) > 0 {
		r.Undo, r.Later = chosen.text(), q.trialsAfter(chosen, safe)
	} else if i := slices.IndexFunc(likely, func(h hypothesis) bool { return len(h.byHand()) > 0 }); i >= 0 && q.MayUndo {
		chosen, r.ByHand = likely[i], likely[i].byHand()
	}
	shown := slices.Clone(chosen.changes)
	isIdle := func(h hypothesis) bool { return h.isGuess && !f.isLikely(h, worksElsewhere, time.Now()) }
	for _, h := range slices.DeleteFunc(all, isIdle) {
		shown = append(shown, slices.DeleteFunc(slices.Clone(h.changes), chosen.has)...)
	}
	for _, c := range shown[:min(len(shown), maxShown)] {
		r.Changes = append(r.Changes, c.Outline())
	}
	lacksContent := slices.ContainsFunc(shown, func(c changes.Change) bool { return !c.Unknown.IsZero() })
	r.mayLackSome = q.MayUndo && (lacksContent || q.Thorough && (chosen.isGuess || r.Undo.IsZero() && len(r.ByHand) == 0) && len(l.Gaps(time.Now())) > 0)
	return r, nil
}

const (
	// maxSingles is how many changes to dependencies are tried by themselves, and maxGuesses how many to bystanders.
	maxSingles, maxGuesses = 4, 2
	// maxDryRuns limits the hypotheses of each kind that are examined.
	maxDryRuns = 10
	// togetherWithin is how close in time the changes are that may have broken a link together.
	togetherWithin = time.Hour
)

// firstToTry returns the first hypothesis that has not been tried, and whose undo would change something.
func (q Question) firstToTry(ctx context.Context, fleet *rpc.Fleet, list []changes.Change, all []hypothesis) (hypothesis, undo.Preview, error) {
	for _, h := range q.trials(all) {
		if p, helps, err := q.dryRun(ctx, fleet, list, h); helps || err != nil {
			return h, p, err
		}
	}
	return hypothesis{}, undo.Preview{}, nil
}

// trials returns what is left to try, in order: each change to a dependency, those that have failed all at once, and
// the guesses. A plain restart comes first, so that the restart which follows an undo is not taken for its effect. It is
// skipped if an error says that it is not enough, or if it takes long and the change is a likely cause.
func (q Question) trials(all []hypothesis) (next []hypothesis) {
	addRestart := func(h hypothesis) {
		if len(h.workloads) > 0 && !q.hasTried(h) {
			next = append(next, hypothesis{workloads: h.workloads, isGuess: h.isGuess})
		}
	}
	addSingles := func(singles []hypothesis, limit int) (failed []hypothesis) {
		if failed = slices.DeleteFunc(slices.Clone(singles), func(h hypothesis) bool { return !q.hasTried(h) }); len(failed) < limit {
			next = append(next, singles[:min(len(singles), maxDryRuns)]...)
		}
		return failed
	}
	split := slices.IndexFunc(append(slices.Clip(all), hypothesis{isGuess: true}), func(h hypothesis) bool { return h.isGuess })
	likely, guesses := all[:split], all[split:]
	hasPods := slices.ContainsFunc(q.Facts.Hosts, func(h cluster.HostFacts) bool { return h.Node.Objects.Value.Workloads.Value.HasAddOn(q.Link.Name) })
	if len(likely) > 0 && !likely[0].isBlamed && hasPods && q.Link.Name.RecoversQuickly() {
		addRestart(likely[0])
	}
	if h := together(addSingles(likely, maxSingles)); len(h.changes) > 0 {
		next = append(next, h)
	}
	if len(guesses) > 0 {
		addRestart(guesses[0])
		addSingles(guesses, maxGuesses)
	}
	return slices.DeleteFunc(next, q.hasTried)
}

// trialsAfter describes the trials that follow one, if each of them fails.
func (q Question) trialsAfter(first hypothesis, all []hypothesis) (later []i18n.Text) {
	tried, isReached := &q.Facts.Config.Inquiry.Tried, false
	for next := q.trials(all); len(next) > 0; next = q.trials(all) {
		text := next[0].text()
		if *tried = append(slices.Clip(*tried), text.String()); isReached {
			later = append(later, text)
		}
		isReached = isReached || text.String() == first.text().String()
	}
	return later
}

// Tried returns the entries of cluster.Inquiry.Tried for repairs that have not helped. An undo is the last step
// of its repair, and is identified without the steps before it.
func Tried(repairs []diagnose.Outage) (entries []string) {
	for _, o := range repairs {
		if o.Undoes {
			entries = append(entries, o.Repair[len(o.Repair)-1].String())
		} else {
			entries = append(entries, cluster.Remedy{Steps: o.Repair}.Summary())
		}
	}
	return entries
}

func (q Question) hasTried(h hypothesis) bool {
	text, tried := h.text().String(), q.Facts.Config.Inquiry.Tried
	withShortID := func(c changes.Change) bool {
		return slices.Contains(tried, strings.Replace(text, c.ID, c.ShortID(), 1))
	}
	return slices.Contains(tried, text) || slices.ContainsFunc(h.changes, withShortID)
}

// dryRun reports whether the undo of a hypothesis would write any of its objects, and destroy no data.
func (q Question) dryRun(ctx context.Context, fleet *rpc.Fleet, list []changes.Change, h hypothesis) (undo.Preview, bool, error) {
	r := undo.Request{History: list, Chosen: map[string]bool{}, Overwrite: true, Restart: true, OnlyRestart: len(h.changes) == 0, AlsoStale: h.workloads, Case: q.Case}
	for _, c := range h.changes {
		if c.UntrustedSigner == "" { // the run may be unattended
			r.Chosen[c.ID] = true
		}
	}
	p, err := undo.DryRun(ctx, fleet, r)
	isOwn := func(o undo.Outcome) bool {
		return len(h.changes) == 0 || slices.ContainsFunc(h.changes, func(c changes.Change) bool { return c.Object.ID() == o.Object.ID() })
	}
	p.Skipped = slices.DeleteFunc(p.Skipped, func(o undo.Outcome) bool { return !isOwn(o) }) // a restart only saves time
	destroys := slices.ContainsFunc(p.Objects, func(o undo.Outcome) bool { return !o.Destroys.IsZero() })
	return p, slices.ContainsFunc(p.Objects, isOwn) && !destroys, err
}

// together returns the hypotheses from about the time of the first one, as one.
func together(all []hypothesis) (sum hypothesis) {
	for _, h := range all {
		if h.changes[0].At.Sub(all[0].changes[0].At).Abs() <= togetherWithin {
			sum.changes, sum.workloads = append(sum.changes, h.changes...), append(sum.workloads, h.workloads...)
		}
	}
	slices.SortStableFunc(sum.changes, func(a, b changes.Change) int { return b.At.Compare(a.At) })
	return sum
}
