// Package timeline tells what happened when, from the writes in a shipped log: what was
// deleted, when much was written, and by whom. It does no input or output.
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

// Kind is what an event is.
type Kind string

// The kinds.
const (
	NamespaceDeleted Kind = "namespace-deleted" // with what went with it
	Deleted          Kind = "deleted"           // objects, one shortly after the other
	RangeDeleted     Kind = "range-deleted"     // many keys at once, past the API server
	Burst            Kind = "burst"             // far more writes than usual
)

// Event is something that stands out.
type Event struct {
	Kind Kind `json:"kind"`
	// At and Until are when it began and ended, by the agent's clock.
	At    time.Time `json:"at"`
	Until time.Time `json:"until"`
	// RevisionBefore is a revision shortly before it, for --revision; absent where the
	// log has none.
	RevisionBefore int64 `json:"revisionBefore,omitempty"`
	// Subject is the first object that went, as --before takes it behind "delete/"; of a
	// range its first key; of a burst who wrote most.
	Subject string `json:"subject"`
	// Count is the number of deleted objects, or of writes.
	Count int `json:"count"`

	order int
}

// Writer is who wrote a resource. etcd knows no users: this is the field manager whose
// change of the object is the newest.
type Writer struct {
	// Manager is empty where the object names none, or is encrypted.
	Manager  string `json:"manager"`
	Resource string `json:"resource"`
	Writes   int    `json:"writes"`
}

// String names a writer.
func (w Writer) String() string {
	if w.Manager == "" {
		return w.Resource
	}
	return w.Resource + " (" + w.Manager + ")"
}

// Summary is what happened in a time.
type Summary struct {
	// Writes counts all, deletions too.
	Writes int `json:"writes"`
	// Events are in the order of the log.
	Events []Event `json:"events"`
	// Writers are the ten that wrote most.
	Writers []Writer `json:"writers"`
}

// together is how closely deletions follow each other that make one event.
const together = 5 * time.Second

// Builder makes a Summary of changes, which it is given in their order.
type Builder struct {
	writes    int
	writers   tally
	slots     []slot
	events    []*Event
	deletions *Event            // the last one
	emptied   map[string]*Event // namespaces that are being deleted
}

// New makes a Builder.
func New() *Builder { return &Builder{writers: tally{}, emptied: map[string]*Event{}} }

// Add takes the next change.
func (b *Builder) Add(c pitr.Change) {
	key := string(c.Key)
	if strings.HasPrefix(key, "/salvor/") {
		return
	}
	b.writes++
	place, isObject := kube.Split(key)
	w := Writer{Resource: path.Dir(key)}
	if isObject {
		o, _ := kube.Decode(key, c.Value) // what cannot be read names nobody
		w = Writer{Manager: o.Manager, Resource: pitr.ResourceName(place.Resource)}
	}
	b.writers[w]++
	b.count(c, w)
	subject := path.Join(w.Resource, place.Namespace, place.Name)
	switch {
	case len(c.End) > 0:
		b.begin(RangeDeleted, c, key)
	case place.Resource == "namespaces":
		b.namespace(c, place.Name, subject)
	case c.Delete && isObject && !kube.Routine(key):
		b.deleted(c, place.Namespace, subject)
	}
}

func (b *Builder) begin(k Kind, c pitr.Change, subject string) *Event {
	e := &Event{Kind: k, At: c.At, Until: c.At, RevisionBefore: c.Before, Subject: subject, order: b.writes}
	b.events = append(b.events, e)
	return e
}

func (b *Builder) namespace(c pitr.Change, name, subject string) {
	if c.Deletes() && b.emptied[name] == nil {
		b.emptied[name] = b.begin(NamespaceDeleted, c, subject)
	}
	if c.Delete {
		b.emptied[name].Until = c.At
		delete(b.emptied, name)
	}
}

func (b *Builder) deleted(c pitr.Change, namespace, subject string) {
	e := b.emptied[namespace]
	if e == nil {
		// Pods come and go all the time: what else is deleted must not drown among them.
		last := b.deletions
		if last == nil || c.At.Sub(last.Until).Abs() > together || last.Routine() && !strings.HasPrefix(subject, "pods/") {
			b.deletions = b.begin(Deleted, c, subject)
		}
		e = b.deletions
	}
	e.Until, e.Count = c.At, e.Count+1
}

// Routine tells an event of which every cluster has many: pods went, and nothing else.
func (e Event) Routine() bool { return e.Kind == Deleted && strings.HasPrefix(e.Subject, "pods/") }

// Summary gives what was found.
func (b *Builder) Summary() Summary {
	s := Summary{Writes: b.writes, Events: b.bursts(), Writers: b.writers.most(10)}
	for _, e := range b.events {
		s.Events = append(s.Events, *e)
	}
	slices.SortStableFunc(s.Events, func(x, y Event) int { return cmp.Compare(x.order, y.order) })
	return s
}
