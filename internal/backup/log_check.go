package backup

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// LogCheck is the result of reading part of the shipped log from one target.
type LogCheck struct {
	Target   string           `json:"target"`
	Timeline raftlog.Timeline `json:"timeline"`
	// First and Last are the entries that were checked.
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	OK    bool   `json:"ok"`
	// Problems describe the entries that cannot be replayed from this target.
	Problems []string `json:"problems,omitempty"`
	// ProblemTexts are the Problems as translatable messages.
	ProblemTexts []i18n.Text `json:"-"`
}

func (c LogCheck) withProblem(t i18n.Text) LogCheck {
	c.Problems, c.ProblemTexts = append(c.Problems, t.String()), append(c.ProblemTexts, t)
	return c
}

// LogCheckOptions configure how CheckLog reads the log.
type LogCheckOptions struct {
	// Targets limits the check to these targets. Empty means all.
	Targets []string
	// Decrypt also decrypts every entry with the private key.
	Decrypt bool
}

// CheckLog reads the log that follows some backups, up to the next backup or the end. It
// returns nothing for a target that is down, or whose log may have been pruned.
func (v *Vault) CheckLog(ctx context.Context, backups []catalog.Entry, o LogCheckOptions) (results []LogCheck, err error) {
	byTimeline := map[raftlog.Timeline][]catalog.Manifest{}
	for _, e := range backups {
		if t := raftlog.Timeline(e.Manifest.Log.Timeline); t != "" {
			byTimeline[t] = append(byTimeline[t], e.Manifest)
		}
	}
	if len(byTimeline) == 0 {
		return nil, nil
	}
	var keys raftlog.Keys
	if o.Decrypt {
		if keys.Decrypter, err = v.LogDecrypter(); err != nil {
			return nil, err
		}
	}
	all, cat, err := v.Candidates(ctx, catalog.Cluster{}, time.Now())
	if err != nil {
		return nil, err
	}
	for _, timeline := range slices.Sorted(maps.Keys(byTimeline)) {
		chosen := byTimeline[timeline]
		store, err := v.Log(ctx, chosen[0].Cluster.Name)
		if err != nil {
			return nil, err
		}
		bases := Bases(all, timeline)
		c := logChecker{store: store, keys: keys, timeline: timeline, span: spanAfter(chosen, bases), bases: bases, backups: all,
			shouldHaveLog: v.Config.Log.Every > 0 && newestTimeline(all, store.Cluster) == timeline}
		found := wait.Parallel(store.Targets, func(t target.Target) LogCheck {
			down := slices.ContainsFunc(cat.Targets, func(s vault.TargetState) bool { return s.Name == t.Name() && s.Err != nil })
			if wanted := len(o.Targets) == 0 || slices.Contains(o.Targets, t.Name()); wanted && !down {
				return c.check(ctx, t)
			}
			return LogCheck{}
		})
		results = append(results, slices.DeleteFunc(found, func(r LogCheck) bool { return r.Target == "" })...)
	}
	return results, ctx.Err()
}

// newestTimeline returns the timeline of the cluster's newest backup, which may have none.
func newestTimeline(all []Candidate, name string) raftlog.Timeline {
	var newest Candidate
	for _, c := range all {
		if c.Cluster.Name == name && !c.origin.Excluded() && c.Created.After(newest.Created) {
			newest = c
		}
	}
	return newest.Timeline()
}

// spanAfter returns the entries from the oldest chosen backup to the first of bases that
// follows all of them. bases are sorted newest first.
func spanAfter(chosen []catalog.Manifest, bases []Candidate) raftlog.Span {
	span := raftlog.Span{First: math.MaxUint64, Last: math.MaxUint64}
	var newest uint64
	for _, m := range chosen {
		span.First, newest = min(span.First, m.Log.Index), max(newest, m.Log.Index)
	}
	for _, b := range bases {
		if b.Index() > newest {
			span.Last = b.Index()
		}
	}
	return span
}

type logChecker struct {
	store    *raftlog.Store
	keys     raftlog.Keys
	timeline raftlog.Timeline
	span     raftlog.Span
	bases    []Candidate // newest first
	backups  []Candidate // of all timelines
	// shouldHaveLog is true if the log is being shipped, and the newest backup is on this timeline.
	shouldHaveLog bool
}

// check reads the span from one target. It returns the zero value if there is nothing to check.
func (c logChecker) check(ctx context.Context, t target.Target) LogCheck {
	all, err := c.store.List(ctx, t)
	if err != nil {
		return LogCheck{Target: t.Name(), Timeline: c.timeline, First: c.span.First, Last: c.span.First}.withProblem(i18n.ErrorText(err))
	}
	segments, timelines := all.Of(c.timeline), withoutOtherClusters(all, c.backups, "").Timelines()
	current := len(c.bases) > 0 && (len(timelines) == 0 || timelines[0] <= c.timeline) // no later timeline has begun
	if len(segments) == 0 {
		if !current || !c.shouldHaveLog {
			return LogCheck{}
		}
		first := c.bases[0].Index()
		result := LogCheck{Target: t.Name(), Timeline: c.timeline, First: first, Last: first}
		return result.withProblem(i18n.Textf("the target has no shipped log: check that `salvor setup agent` is running"))
	}
	// A recovery needs every entry from the newest backup on. Before that, entries may have
	// been pruned or never shipped.
	firstNeeded := uint64(math.MaxUint64)
	if current && !c.bases[0].origin.Excluded() {
		firstNeeded = c.bases[0].Index()
	}
	span := raftlog.Span{First: max(c.span.First, min(segments[0].First, firstNeeded)), Last: min(c.span.Last, segments.Furthest().Last)}
	if span.First > span.Last {
		return LogCheck{}
	}
	result := LogCheck{Target: t.Name(), Timeline: c.timeline, First: span.First, Last: span.Last}
	for _, f := range c.store.Check(ctx, t, segments, c.timeline, span, c.keys) {
		if f.Kind != raftlog.NotShipped || f.Last >= firstNeeded {
			result = result.withProblem(f.Text())
		}
	}
	result.OK = len(result.Problems) == 0
	return result
}

// LogKeys returns what an agent with this configuration encrypts the log for. It needs no
// private key.
func (v *Vault) LogKeys() (keys raftlog.Keys) {
	if all, err := recipients(v.Config); err == nil {
		keys.Recipients = crypt.Fingerprints(all)
	}
	if v.Config.PassphraseFile != "" || len(v.Config.Recipients) == 0 { // these cases have no fingerprint to compare
		keys.Decrypter, _ = v.LogDecrypter()
	}
	return keys
}

// verify reads the log from the newest backup to its end, and corrects a status that was derived
// from the segment names alone.
func (e logEvaluator) verify(ctx context.Context, t target.Target, s *raftlog.Status) {
	bases := Bases(e.backups, s.Timeline)
	if len(bases) == 0 || s.Last == 0 {
		return
	}
	faults := []raftlog.Fault{{Kind: raftlog.ReadFailed}}
	if all, err := e.store.List(ctx, t); err != nil {
		faults[0].Why = i18n.ErrorText(err)
	} else {
		faults = e.store.Check(ctx, t, all, s.Timeline, raftlog.Span{First: min(bases[0].Index(), s.Last), Last: s.Last}, e.keys)
	}
	for _, f := range faults {
		state := raftlog.Unreadable
		switch {
		case f.Kind == raftlog.Lost || f.Kind == raftlog.NotShipped:
			state = raftlog.Gapped
			if s.Gap == nil || s.Gap.To < f.Last {
				s.Gap = &raftlog.Gap{From: f.First, To: f.Last}
				s.Gap.Why, s.Gap.WhyText = i18n.Record(f.Why)
			}
		case s.Why == "":
			s.SetWhy(f.Text())
		}
		if s.State == raftlog.UpToDate {
			s.State = state
		}
	}
}
