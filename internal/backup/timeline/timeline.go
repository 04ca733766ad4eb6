// Package timeline summarizes the writes in a shipped log: what was deleted, when there were bursts
// of writes, and who wrote most. It does no I/O.
package timeline

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/kube"
)

// Kind is the type of an event.
type Kind string

// The kinds of events.
const (
	NamespaceDeleted Kind = "namespace-deleted" // includes the objects in it
	Deleted          Kind = "deleted"           // objects deleted in quick succession
	RangeDeleted     Kind = "range-deleted"     // many keys at once, bypassing the API server
	Burst            Kind = "burst"             // far more writes than usual
)

// Event is a notable occurrence in the log.
type Event struct {
	Kind Kind `json:"kind"`
	// At and Until are when it began and ended, by the agent's clock.
	At    time.Time `json:"at"`
	Until time.Time `json:"until"`
	// RevisionBefore is a revision shortly before the event, for use with --revision. It is absent if
	// the log has none.
	RevisionBefore int64 `json:"revisionBefore,omitempty"`
	// Subject is the first deleted object, in the form that --before accepts after "delete/". For a
	// range deletion it is the first key, and for a burst the top writer.
	Subject string `json:"subject"`
	// Count is the number of deleted objects, or of writes.
	Count int `json:"count"`

	order int // the position of its first write in the log
}

// Writer counts one client's writes to a resource. etcd does not know Kubernetes users, so the client
// is the field manager with the newest change to the object.
type Writer struct {
	// Manager is empty if the object has no field manager or is encrypted.
	Manager  string `json:"manager"`
	Resource string `json:"resource"`
	Writes   int    `json:"writes"`
}

// String returns the resource, followed by the manager if it is known.
func (w Writer) String() string {
	if w.Manager == "" {
		return w.Resource
	}
	return w.Resource + " (" + w.Manager + ")"
}

// Summary describes the writes in a period.
type Summary struct {
	// Writes counts all writes, including deletions.
	Writes int `json:"writes"`
	// Events are in the order of the log.
	Events []Event `json:"events"`
	// Writers are the ten most active writers.
	Writers []Writer `json:"writers"`
}

// deletionGap is the longest pause between deletions that are grouped into one event.
const deletionGap = 5 * time.Second

// Builder builds a Summary from changes, which must be added in log order.
type Builder struct {
	writes       int
	writers      tally
	slots        []slot
	events       []*Event
	lastDeletion *Event            // the latest Deleted event
	terminating  map[string]*Event // namespaces that are being deleted
}

// New returns an empty Builder.
func New() *Builder { return &Builder{writers: tally{}, terminating: map[string]*Event{}} }

// Add records the next change.
func (b *Builder) Add(c pitr.Change) {
	key := string(c.Key)
	if strings.HasPrefix(key, "/salvor/") {
		return
	}
	b.writes++
	place, isObject := kube.Split(key)
	w := Writer{Resource: path.Dir(key)}
	if isObject {
		o, _ := kube.Decode(key, c.Value) // an undecodable value has no manager
		w = Writer{Manager: o.Manager, Resource: pitr.ResourceName(place.Resource)}
	}
	b.writers[w]++
	b.countInSlot(c, w)
	subject := path.Join(w.Resource, place.Namespace, place.Name)
	switch {
	case len(c.End) > 0:
		b.beginEvent(RangeDeleted, c, key)
	case place.Resource == "namespaces":
		b.trackNamespace(c, place.Name, subject)
	case c.Delete && isObject && !kube.IsRoutine(key):
		b.trackDeletion(c, place.Namespace, subject)
	}
}

func (b *Builder) beginEvent(k Kind, c pitr.Change, subject string) *Event {
	e := &Event{Kind: k, At: c.At, Until: c.At, RevisionBefore: c.RevisionBefore, Subject: subject, order: b.writes}
	b.events = append(b.events, e)
	return e
}

// trackNamespace starts an event when a namespace is marked for deletion, and ends it at its removal.
func (b *Builder) trackNamespace(c pitr.Change, name, subject string) {
	if c.Deletes() && b.terminating[name] == nil {
		b.terminating[name] = b.beginEvent(NamespaceDeleted, c, subject)
	}
	if c.Delete {
		b.terminating[name].Until = c.At
		delete(b.terminating, name)
	}
}

// trackDeletion adds a deleted object to the event of its namespace, or else to the latest run of deletions.
func (b *Builder) trackDeletion(c pitr.Change, namespace, subject string) {
	e := b.terminating[namespace]
	if e == nil {
		// Pods are deleted all the time. Other deletions start a new event, so that they stay visible.
		last := b.lastDeletion
		if last == nil || c.At.Sub(last.Until).Abs() > deletionGap || last.Routine() && !strings.HasPrefix(subject, "pods/") {
			b.lastDeletion = b.beginEvent(Deleted, c, subject)
		}
		e = b.lastDeletion
	}
	e.Until, e.Count = c.At, e.Count+1
}

// Routine reports whether the event is a deletion of pods only, which is normal in every cluster.
func (e Event) Routine() bool { return e.Kind == Deleted && strings.HasPrefix(e.Subject, "pods/") }

// Minor reports whether the event is a deletion of just a few pods.
func (e Event) Minor() bool { return e.Routine() && e.Count < 20 }

// Deletions returns the events so far, except for bursts. More changes can be added afterwards.
func (b *Builder) Deletions() (all []Event) {
	for _, e := range b.events {
		all = append(all, *e)
	}
	return all
}

// Summary returns the summary of the changes added so far.
func (b *Builder) Summary() Summary {
	s := Summary{Writes: b.writes, Events: append(b.bursts(), b.Deletions()...), Writers: b.writers.top(10)}
	slices.SortStableFunc(s.Events, func(x, y Event) int { return cmp.Compare(x.order, y.order) })
	return s
}
