// Package history lists the changes to a cluster's objects, from the shipped log, a member's WAL and
// history, or a comparison of two sources. It only reads, and needs no API server unless the cluster is managed.
package history

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Query selects changes.
type Query struct {
	// Since is the earliest time. By default that is an hour ago, or an hour before the end of the shipped log.
	Since time.Time
	// Objects selects the objects. If it is nil, all are selected.
	Objects func(worklist.Ref) bool
	// WholeNamespace is true if Objects selects a namespace. The cluster-scoped objects of its Helm releases then count too.
	WholeNamespace bool
	// Scope leaves most other objects unread.
	Scope changes.Scope
	// WithoutFields leaves it to the caller to describe the changes that it shows.
	WithoutFields bool
	// OnlyShown saves memory if the caller neither undoes the changes nor reads their objects.
	OnlyShown bool
	// OnlyMember leaves out the shipped log, which takes longer to read.
	OnlyMember bool
	// Scratch is the directory for a copy of a backup. By default it is a temporary one.
	Scratch string
}

func (q Query) selects(r worklist.Ref) bool { return q.Objects == nil || q.Objects(r) }

func (q Query) describes(r worklist.Ref) bool { return !q.WithoutFields && q.selects(r) }

// List is the result of a Query.
type List struct {
	// Since is the start of the requested period.
	Since time.Time `json:"since,omitzero"`
	// Sources say which parts of it are covered. Nothing is known of the rest.
	Sources []Source `json:"sources"`
	// Changes are the changes to API objects, newest first.
	Changes []changes.Change `json:"objects"`
	// Notes explain what the list may lack.
	Notes []i18n.Text `json:"notes,omitempty"`
}

// SourceKind is where changes were read.
type SourceKind string

// The kinds of sources. Their values are stable.
const (
	ShippedLog  SourceKind = "shipped-log"
	WAL         SourceKind = "wal"
	EtcdHistory SourceKind = "etcd-history"
	Backups     SourceKind = "backups"
	Rewind      SourceKind = "rewind"
)

// Source is a period for which changes were read.
type Source struct {
	Kind SourceKind `json:"kind"`
	// Name is the etcd member, or the data that a rewind replaced.
	Name string `json:"name,omitempty"`
	// From and To are absent if they are unknown.
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to,omitzero"`
}

func formatTime(t time.Time, zone *time.Location) string {
	if t.IsZero() {
		return "?"
	}
	return t.In(zone).Format(time.DateTime + " MST")
}

// TextIn says what was read, with the times in a zone.
func (s Source) TextIn(zone *time.Location) i18n.Text {
	switch from, to := formatTime(s.From, zone), formatTime(s.To, zone); s.Kind {
	case ShippedLog:
		return i18n.Textf("Read the shipped log from %s to %s.", from, to)
	case WAL:
		return i18n.Textf("Read the WAL of %s from %s to %s.", s.Name, from, to)
	case EtcdHistory:
		return i18n.Textf("Read the history of %s from %s to %s.", s.Name, from, to)
	case Backups:
		return i18n.Textf("Compared the backups and the cluster from %s to %s. The edits of an object between two backups count as one.", from, to)
	default:
		return i18n.Textf("Compared the restored data with %s. The edits of an object count as one.", s.Name)
	}
}

// DefaultPeriod is how far back a Query without a time goes.
const DefaultPeriod = time.Hour

// ErrNoSource reports that no record of the changes could be read.
var ErrNoSource = i18n.Errorf("the changes to API objects are unknown")

// Read lists the changes since a time. It fails with ErrNoSource unless one of its sources can be read. What
// the others lack is in the notes.
func Read(ctx context.Context, fleet *rpc.Fleet, q Query) (List, error) {
	var all reading
	if fleet.Config.Managed != nil {
		all = compareBackups(ctx, fleet, &q)
	} else {
		all = readLogs(ctx, fleet, &q)
	}
	l := all.list(q)
	if err := ctx.Err(); err != nil {
		return l, err
	}
	if len(l.Sources) == 0 {
		return l, i18n.Errorf("%w: %s", ErrNoSource, i18n.Join(l.Notes, "; "))
	}
	if len(l.Changes) > 0 && fleet.Config.Managed == nil {
		audit := ReadAuditLogs(ctx, fleet, l.Changes[len(l.Changes)-1].At.Add(-time.Minute), true)
		changes.SetUsers(l.Changes, audit.Requests)
		l.Notes = append(l.Notes, audit.Errors...)
	}
	return l, nil
}

// reading is what was read from some sources. Its changes are oldest first.
type reading struct {
	sources []Source
	changes []changes.Change
	notes   []i18n.Text
	// shipped are the entries of the shipped log that a member can add nothing to, and beforeShipped counts the
	// changes that precede them. unshipped are a member's changes after them.
	shipped       changes.Shipped
	beforeShipped int
	unshipped     []changes.Change
}

func (r *reading) note(format string, args ...any) {
	r.notes = append(r.notes, i18n.Textf(format, args...))
}

func (r reading) list(q Query) List {
	l := List{Since: q.Since.Truncate(time.Second).UTC(), Sources: append([]Source{}, r.sources...), Changes: []changes.Change{}}
	for _, note := range r.notes {
		if !slices.ContainsFunc(l.Notes, func(other i18n.Text) bool { return other.String() == note.String() }) {
			l.Notes = append(l.Notes, note)
		}
	}
	all := changes.Arrange(r.changes)
	all = changes.Keep(all, func(c changes.Change) bool { return !c.At.Before(l.Since) }, false)
	if len(q.Scope.Names) > 0 { // the other members were not read
		for i := range all {
			all[i].Group, all[i].GroupName = "", ""
		}
	}
	if all = changes.Keep(all, func(c changes.Change) bool { return q.selects(c.Object) }, q.WholeNamespace); len(all) > 0 {
		l.Changes = all
	}
	slices.Reverse(all)
	for i := range all {
		if !q.WithoutFields {
			all[i].Describe()
		}
	}
	return l
}

// readLogs reads the shipped log and a member. The member has the last seconds, which are not shipped yet.
func readLogs(ctx context.Context, fleet *rpc.Fleet, q *Query) reading {
	keys := sync.OnceValue(func() kube.Encryption { return HostKeys(ctx, fleet) })
	var shipped reading
	cfg := fleet.Config
	if q.OnlyMember {
		cfg.Vault = nil
	}
	log, closeVault := shipped.openLog(ctx, cfg)
	defer closeVault()
	if q.Since.IsZero() {
		q.Since = time.Now().Add(-DefaultPeriod)
		if log != nil && len(log.Reaches()) > 0 {
			q.Since = log.LastHour(time.Now())
		}
	}
	if log != nil {
		shipped.readLog(ctx, log, *q, keys)
	}
	member := readMember(ctx, fleet, *q, shipped.shipped, keys)
	overlap := shipped.changes
	if member.shipped.First > 0 {
		overlap = overlap[:shipped.beforeShipped]
	}
	all := concat(changes.Merge(overlap, member.changes), shipped.changes[len(overlap):], member.unshipped)
	changes.Distinguish(all)
	return reading{sources: slices.Concat(shipped.sources, member.sources), changes: all, notes: slices.Concat(shipped.notes, member.notes)}
}

func (r *reading) noteRanges() {
	r.note("a range of keys was deleted directly in etcd, and those objects are not listed: see `salvor backup timeline`")
}

// Warnings returns the gaps and the notes.
func (l List) Warnings(now time.Time) []i18n.Text { return append(l.Gaps(now), l.Notes...) }

// Gaps describes the parts of the requested period that no source covers, with the times in the zone of now.
func (l List) Gaps(now time.Time) (gaps []i18n.Text) {
	const tolerance = 30 * time.Second
	sources := slices.DeleteFunc(slices.Clone(l.Sources), func(s Source) bool { return s.From.IsZero() })
	slices.SortFunc(sources, func(a, b Source) int { return a.From.Compare(b.From) })
	if l.Since.IsZero() || len(sources) > 0 && sources[0].Kind == Rewind {
		return nil
	}
	covered := l.Since
	for _, s := range append(sources, Source{From: now}) {
		if s.From.Sub(covered) > tolerance {
			gaps = append(gaps, i18n.Textf("the changes to objects from %s to %s are unknown", formatTime(covered, now.Location()), formatTime(s.From, now.Location())))
		}
		if s.To.After(covered) {
			covered = s.To
		}
	}
	return gaps
}
