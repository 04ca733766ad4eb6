package deletions

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/kube"
)

// Deleted is an object that was deleted, as it was stored.
type Deleted struct {
	Key string `json:"key"`
	// Revision is the revision of the deletion.
	Revision int64 `json:"revision"`
	// Value is the object before its deletion began, possibly encrypted. It is empty if that
	// revision has been compacted.
	Value []byte `json:"value,omitempty"`
	// Created and Modified are the value's create revision and mod revision.
	Created  int64 `json:"created,omitempty"`
	Modified int64 `json:"modified,omitempty"`
}

// Page is one page of etcd's history.
type Page struct {
	// Compacted is the oldest revision that is still available, and Revision is the newest.
	Compacted int64 `json:"compacted"`
	Revision  int64 `json:"revision"`
	// Deleted are the deletions, oldest first.
	Deleted []Deleted `json:"deleted,omitempty"`
	// Leases and Events are the revisions that renewed a lease in kube-system or created an
	// event. At is the host's time at Revision. NewClock combines them.
	Leases []Mark    `json:"leases,omitempty"`
	Events []Mark    `json:"events,omitempty"`
	At     time.Time `json:"at"`
	// Next is the first revision of the next page, or 0 on the last page.
	Next int64 `json:"next,omitempty"`
}

// pageBytes limits the size of a page, which is sent as a single RPC message.
const pageBytes = 4 << 20

// markBytes is about the size of a Mark in JSON.
const markBytes = 64

var errFull = i18n.Errorf("the page is full")

// Read returns one page of the deletions since a revision that are still in a member's history. It
// omits what is not worth restoring: events, leases and the API servers' internal records.
func Read(ctx context.Context, cfg cluster.Config, member string, since int64) (Page, error) {
	c, err := dial(ctx, cfg, member)
	if err != nil {
		return Page{}, err
	}
	defer c.Close()
	var p Page
	var lastRevision int64
	size := 0
	reach, err := c.History(ctx, since, func(change etcd.Change) error {
		// A page ends between revisions, because the next one starts at a revision.
		if change.Revision != lastRevision && size+markBytes*(len(p.Leases)+len(p.Events)) > pageBytes {
			p.Next = change.Revision
			return errFull
		}
		lastRevision = change.Revision
		if !change.Deleted {
			p.recordWriteTime(change)
			return nil
		}
		if !strings.HasPrefix(change.Key, kube.Root) || kube.IsRoutine(change.Key) {
			return nil
		}
		d, err := lastState(ctx, c, change)
		size += len(d.Key) + len(d.Value)
		p.Deleted = append(p.Deleted, d)
		return err
	})
	if err != nil && !errors.Is(err, errFull) {
		return Page{}, err
	}
	p.Compacted, p.Revision, p.At = reach.From, reach.To, time.Now().UTC()
	return p, nil
}

func dial(ctx context.Context, cfg cluster.Config, member string) (*etcd.Client, error) {
	m, ok := cfg.Member(member)
	if !ok || len(m.ClientURLs) == 0 {
		return nil, i18n.Errorf("member %q has no client URL in the configuration", member)
	}
	return etcd.DialMember(ctx, m, cfg.ForHost(m.Host).Client)
}

// Previous returns the version of a key that a revision replaced. It returns false if there was none, or if that
// has been compacted.
func Previous(ctx context.Context, c *etcd.Client, key string, revision int64) (etcd.Change, bool, error) {
	x, found, err := c.At(ctx, key, revision-1)
	if errors.Is(err, etcd.ErrCompacted) {
		err = nil
	}
	return x, found, err
}

// lastState returns a deleted object as it was before its deletion began. From then on its
// finalizers are removed one by one, and a namespace's phase changes.
func lastState(ctx context.Context, c *etcd.Client, deletion etcd.Change) (Deleted, error) {
	d := Deleted{Key: deletion.Key, Revision: deletion.Revision}
	for revision := d.Revision; ; revision = d.Modified {
		x, found, err := Previous(ctx, c, d.Key, revision)
		if !found {
			return d, err
		}
		d.Value, d.Created, d.Modified = x.Value, x.Created, x.Modified
		if d.Modified == d.Created || !isTerminating(d) {
			return d, nil
		}
	}
}

// isTerminating reports whether the object has a deletionTimestamp. It is false for a value
// that cannot be decoded.
func isTerminating(d Deleted) bool {
	o, err := kube.Decode(d.Key, d.Value)
	return err == nil && o.Deleting
}
