package history

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/kube"
)

// Deleted is an object that was deleted, as it was stored.
type Deleted struct {
	Key string `json:"key"`
	// Revision is that of the deletion.
	Revision int64 `json:"revision"`
	// Value is what the object was before its deletion began, perhaps encrypted; empty
	// where the history does not reach back to that.
	Value []byte `json:"value,omitempty"`
	// Created and Modified are the revisions that wrote the value first and last.
	Created  int64 `json:"created,omitempty"`
	Modified int64 `json:"modified,omitempty"`
}

// Page is a part of the history.
type Page struct {
	// Compacted is the revision from which on there is a history, Revision the newest.
	Compacted int64 `json:"compacted"`
	Revision  int64 `json:"revision"`
	// Deleted are the deletions, oldest first.
	Deleted []Deleted `json:"deleted,omitempty"`
	// Next is the revision from which the next part begins; 0 after the last one.
	Next int64 `json:"next,omitempty"`
}

// pageBytes is how much one answer may hold: it travels as a single message.
const pageBytes = 4 << 20

var errFull = errors.New("the page is full")

// Read gives what was deleted since a revision, as far as a member's history still has
// it, a page at a time. What nobody would want back is left out: events, leases, and
// what API servers keep for themselves.
func Read(ctx context.Context, cfg cluster.Config, member string, since int64) (Page, error) {
	c, err := dial(ctx, cfg, member)
	if err != nil {
		return Page{}, err
	}
	defer c.Close()
	var p Page
	bytes := 0
	reach, err := c.History(ctx, kube.Root, since, true, func(x etcd.Change) error {
		if passing(x.Key) {
			return nil
		}
		if bytes > pageBytes {
			p.Next = x.Revision
			return errFull
		}
		bytes += len(x.Value) + len(x.Key)
		p.Deleted = append(p.Deleted, Deleted{Key: x.Key, Revision: x.Revision, Value: x.Value, Created: x.Created, Modified: x.Modified})
		return nil
	})
	if err != nil && !errors.Is(err, errFull) {
		return Page{}, err
	}
	p.Compacted, p.Revision = reach.From, reach.To
	for i := range p.Deleted {
		if err := before(ctx, c, &p.Deleted[i]); err != nil {
			return Page{}, err
		}
	}
	return p, nil
}

func dial(ctx context.Context, cfg cluster.Config, member string) (*etcd.Client, error) {
	m, ok := cfg.Member(member)
	if !ok || len(m.ClientURLs) == 0 {
		return nil, fmt.Errorf("member %q has no client URL in the configuration", member)
	}
	return etcd.Dial(ctx, m.ClientURLs, cfg.On(m.Host).Client)
}

// passing tells the keys of what comes and goes by itself.
func passing(key string) bool {
	rest := strings.TrimPrefix(key, kube.Root)
	for _, p := range []string{"events/", "leases/", "masterleases/", "peerserverleases/", "ranges/"} {
		if strings.HasPrefix(rest, p) {
			return true
		}
	}
	return false
}

// before goes back to what an object was before its deletion began: from then on its
// finalizers are taken away one by one, and a namespace's phase changes.
func before(ctx context.Context, c *etcd.Client, d *Deleted) error {
	for len(d.Value) > 0 && d.Modified > d.Created {
		o, err := kube.Decode(d.Key, d.Value)
		if err != nil || !o.Deleting {
			return nil //nolint:nilerr // who reads the value says what is wrong with it
		}
		x, there, err := c.At(ctx, d.Key, d.Modified-1)
		if errors.Is(err, etcd.ErrCompacted) || err == nil && !there {
			return nil
		}
		if err != nil {
			return err
		}
		d.Value, d.Modified = x.Value, x.Modified
	}
	return nil
}
