// Package retention decides which backups to keep, which cluster each belongs to, and whether they
// meet the backup objectives. It does no I/O: the same entries and time produce the same result.
package retention

import (
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// Tier keeps one backup per period, up to a maximum age.
type Tier struct {
	Name  string        `json:"name"`
	For   time.Duration `json:"for"`   // the maximum age of a backup in this tier
	Every time.Duration `json:"every"` // the length of a period, aligned to UTC; zero keeps every backup
}

// Policy is a retention policy.
type Policy struct {
	Tiers      []Tier `json:"tiers"`
	ProofLevel int    `json:"proof_level"` // the lowest verification level that counts as a proof
}

const day = 24 * time.Hour

// Default returns the default policy: hot for 7 days, cold for 30 days and archive for 5 years.
func Default() Policy {
	return Policy{ProofLevel: 4, Tiers: []Tier{
		{Name: "hot", For: 7 * day}, {Name: "cold", For: 30 * day, Every: day},
		{Name: "archive", For: 5 * 365 * day, Every: 30 * day},
	}}
}

// Code identifies why a backup is kept or dropped, or which objective is not met.
type Code string

// The reasons to keep or drop a backup.
const (
	KeepHeld       Code = "held"
	KeepLocked     Code = "locked"
	KeepLastProven Code = "last-proven"
	KeepLastWith   Code = "last-with-resource"
	KeepLeftBehind Code = "left-behind"
	KeepRecord     Code = "records-left-behind"
	KeepUnproven   Code = "newer-than-last-proven"
	KeepNoProven   Code = "none-is-proven"
	KeepFuture     Code = "made-in-the-future" // a clock was wrong
	KeepTier       Code = "tier"

	DropOld     Code = "older-than-every-tier"
	DropThinned Code = "another-of-its-period-is-kept"
)

// Verdict lists the reasons to keep or drop one backup. Code is that of the first reason.
type Verdict struct {
	Backup  string         `json:"backup"`
	Code    Code           `json:"code"`
	Reasons []catalog.Note `json:"reasons"`
}

// Decision lists every backup exactly once, in either Keep or Drop.
type Decision struct {
	Keep []Verdict `json:"keep"`
	Drop []Verdict `json:"drop"`
}

// Keep applies the policy to a vault's backups, separately for each of its Groups. Regardless of
// the policy, it keeps held and locked backups, the last proven backup that is recoverable, and
// every backup newer than that one by time or revision. If none is proven, it keeps all. If the last
// proven backup lacks a resource, it also keeps the last ones that have it. It also keeps what LeftBehind returns.
func Keep(all []catalog.Entry, p Policy, now time.Time) Decision {
	sorted := newestFirst(all)
	reasons := map[string][]catalog.Note{}
	for _, entries := range Groups(sorted, now) {
		addSafetyReasons(entries, p, now, reasons)
		addTierReasons(entries, p, now, reasons)
	}
	addLeftBehindReasons(sorted, now, reasons)
	d := Decision{Keep: []Verdict{}, Drop: []Verdict{}}
	for _, e := range sorted {
		v := Verdict{Backup: e.Manifest.ID, Reasons: reasons[e.Manifest.ID]}
		if len(v.Reasons) > 0 {
			v.Code = Code(v.Reasons[0].Code)
			d.Keep = append(d.Keep, v)
			continue
		}
		v.Reasons = []catalog.Note{dropReason(e, p, now)}
		v.Code = Code(v.Reasons[0].Code)
		d.Drop = append(d.Drop, v)
	}
	return d
}

func newestFirst(all []catalog.Entry) []catalog.Entry {
	sorted := slices.Clone(all)
	sort.SliceStable(sorted, func(i, j int) bool { return catalog.Newer(sorted[i].Manifest, sorted[j].Manifest) })
	return sorted
}

// note returns a Note. args alternate between names and values.
func note(code Code, args ...string) catalog.Note {
	n := catalog.Note{Code: string(code)}
	for i := 0; i+1 < len(args); i += 2 {
		if n.Args == nil {
			n.Args = map[string]string{}
		}
		n.Args[args[i]] = args[i+1]
	}
	return n
}

// lastProven returns the newest backup that is proven and has a complete copy.
func lastProven(entries []catalog.Entry, level int) (catalog.Entry, catalog.Proof, bool) {
	for _, e := range entries { // newest first
		if p, ok := e.Proven(level); ok && e.Recoverable() {
			return e, p, true
		}
	}
	return catalog.Entry{}, catalog.Proof{}, false
}

// addSafetyReasons adds the reasons to keep a backup that no policy can override.
func addSafetyReasons(entries []catalog.Entry, p Policy, now time.Time, reasons map[string][]catalog.Note) {
	proven, proof, hasProven := lastProven(entries, p.ProofLevel)
	for _, resource := range proven.Manifest.Unread() {
		for _, id := range lastWith(resource, entries, p) {
			reasons[id] = append(reasons[id], note(KeepLastWith, "resource", resource))
		}
	}
	for _, e := range entries {
		m := e.Manifest
		add := func(n catalog.Note) { reasons[m.ID] = append(reasons[m.ID], n) }
		if holds := e.HoldsAt(now); len(holds) > 0 {
			add(note(KeepHeld, "who", holds[0].Who, "why", holds[0].Why))
		}
		if until := e.LockedUntil(); until.After(now) {
			add(note(KeepLocked, "until", until.UTC().Format(time.RFC3339)))
		}
		switch {
		case !hasProven:
			add(note(KeepNoProven))
		case m.ID == proven.Manifest.ID:
			add(note(KeepLastProven, "when", proof.When.UTC().Format(time.RFC3339), "level", strconv.Itoa(proof.Level)))
		case !m.Created.Before(proven.Manifest.Created), m.Revision > proven.Manifest.Revision && sameHistory(m, proven.Manifest):
			add(note(KeepUnproven, "proven", proven.Manifest.ID))
		}
		if m.Created.After(now) {
			add(note(KeepFuture))
		}
	}
}

// lastWith returns the newest backup that has a resource and, if that is unproven, the newest proven one.
// Without them, a lost permission would in time delete the last copy of the objects that it covered.
func lastWith(resource string, entries []catalog.Entry, p Policy) (ids []string) {
	for _, e := range entries { // newest first
		if e.Manifest.Lacks(resource) || !e.Recoverable() {
			continue
		}
		if _, proven := e.Proven(p.ProofLevel); proven {
			return append(ids, e.Manifest.ID)
		}
		if len(ids) == 0 {
			ids = append(ids, e.Manifest.ID)
		}
	}
	return ids
}

// sameHistory reports whether two backups are from the same etcd cluster, so that their revisions
// are comparable.
func sameHistory(a, b catalog.Manifest) bool { return a.Cluster.ID == b.Cluster.ID }

// addTierReasons adds the reasons that come from the policy's tiers. The backup chosen for a period
// does not depend on the current time: it is the newest of those with the highest rank.
func addTierReasons(entries []catalog.Entry, p Policy, now time.Time, reasons map[string][]catalog.Note) {
	for _, tier := range p.Tiers {
		best := map[int64]catalog.Entry{}
		for _, e := range entries {
			if tier.Every == 0 {
				if isWithinTier(e, tier, now) {
					reasons[e.Manifest.ID] = append(reasons[e.Manifest.ID], note(KeepTier, "tier", tier.Name))
				}
				continue
			}
			period := e.Manifest.Created.UnixNano() / int64(tier.Every)
			if old, ok := best[period]; !ok || rank(e, p) > rank(old, p) {
				best[period] = e // entries come newest first
			}
		}
		for _, e := range best {
			if isWithinTier(e, tier, now) {
				reasons[e.Manifest.ID] = append(reasons[e.Manifest.ID], note(KeepTier, "tier", tier.Name))
			}
		}
	}
}

func isWithinTier(e catalog.Entry, t Tier, now time.Time) bool {
	return now.Sub(e.Manifest.Created) <= t.For
}

// rank scores a backup as its period's representative. Being recoverable outweighs being proven,
// which outweighs being complete.
func rank(e catalog.Entry, p Policy) int {
	_, proven := e.Proven(p.ProofLevel)
	return 4*oneIf(e.Recoverable()) + 2*oneIf(proven) + oneIf(len(e.Manifest.Unread()) == 0)
}

// dropReason explains why no tier keeps a backup: another one represents its period, or it is too old.
func dropReason(e catalog.Entry, p Policy, now time.Time) catalog.Note {
	for _, t := range p.Tiers {
		if isWithinTier(e, t, now) {
			return note(DropThinned, "tier", t.Name, "every", t.Every.String())
		}
	}
	return note(DropOld, "age", now.Sub(e.Manifest.Created).Round(time.Second).String())
}
