package undelete

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/deletions"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Deleted is an object that was deleted lately.
type Deleted struct {
	Object
	// Revision is that of the deletion, When the times between which it was.
	Revision int64
	When     deletions.Span
	// By is who asked for it; nil where no audit log says that.
	By *deletions.Request
}

// Recent is what etcd's own history still knows.
type Recent struct {
	// From is the first revision of the history, Since about when that was.
	From  int64
	Since time.Time
	// Deleted are the deletions, the newest first.
	Deleted []Deleted
	// Audited tells that an audit log was read.
	Audited bool
	// Unasked says why a machine's audit log could not be read.
	Unasked []string

	clock deletions.Clock
}

// ReadRecent asks the living etcd what was deleted since its last compaction: some minutes
// with an API server, which compacts every five.
func ReadRecent(ctx context.Context, fleet *rpc.Fleet) (Recent, error) {
	host, member, _, err := backup.Living(ctx, fleet)
	if err != nil {
		return Recent{}, err
	}
	var r Recent
	var pages []deletions.Page
	keys := sync.OnceValue(func() kube.Encryption { return machineKeys(ctx, fleet) })
	for next := int64(1); next > 0; {
		p, err := host.Deleted(ctx, fleet.Config, member, next)
		if err != nil {
			return r, i18n.Errorf("read the history of member %s: %w", member, err)
		}
		if r.From == 0 {
			r.From = p.Compacted
		}
		for _, d := range p.Deleted {
			if o, is := read(d, keys); is {
				r.Deleted = append(r.Deleted, Deleted{Object: o, Revision: d.Revision})
			}
		}
		next, p.Deleted = p.Next, nil
		pages = append(pages, p)
	}
	r.clock = deletions.NewClock(pages)
	if len(r.clock.Marks) > 0 {
		r.Since = r.clock.Marks[0].At
	}
	slices.Reverse(r.Deleted)
	for i := range r.Deleted {
		r.Deleted[i].When = r.clock.When(r.Deleted[i].Revision)
	}
	r.ask(ctx, fleet)
	return r, nil
}

// machineKeys are the keys with which the API servers encrypt what they store. Without
// them an encrypted object has a name and nothing else.
func machineKeys(ctx context.Context, fleet *rpc.Fleet) kube.Encryption {
	var b bundle.Bundle
	for _, n := range fleet.Config.APIServers() {
		h, err := fleet.Host(n.Host)
		if err != nil {
			continue
		}
		if files, err := h.Bundle(ctx, fleet.Config); err == nil {
			b.Hosts = append(b.Hosts, files)
		}
	}
	return b.Encryption()
}

// read opens what was deleted. The machines are asked for their keys only where one is
// needed.
func read(d deletions.Deleted, keys func() kube.Encryption) (Object, bool) {
	var own kube.Encryption
	if kube.IsEncrypted(d.Value) {
		own = keys()
	}
	o, is := objects.Read(d.Key, d.Value, d.Created, d.Modified, own)
	return open(o), is
}

// ask has the API servers' machines look into their audit logs.
func (r *Recent) ask(ctx context.Context, fleet *rpc.Fleet) {
	from := r.Since.Add(-time.Minute)
	var mu sync.Mutex
	var wg sync.WaitGroup
	var all []deletions.Request
	for _, n := range fleet.Config.APIServers() {
		wg.Go(func() {
			h, err := fleet.Host(n.Host)
			if err != nil {
				return
			}
			one, err := h.Audited(ctx, fleet.Config, from)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				r.Unasked = append(r.Unasked, n.Host+": "+err.Error())
			}
			r.Audited = r.Audited || one.Log != "" && err == nil
			all = append(all, one.List...)
		})
	}
	wg.Wait()
	slices.Sort(r.Unasked)
	slices.SortFunc(all, func(a, b deletions.Request) int { return a.At.Compare(b.At) })
	for i := range r.Deleted {
		r.Deleted[i].By = asked(all, r.Deleted[i])
	}
}

// asked finds the request that has deleted an object: the last one for its name, or for
// its whole collection, before it was gone.
func asked(all []deletions.Request, d Deleted) *deletions.Request {
	for i := range slices.Backward(all) {
		q := all[i]
		late := !d.When.Before.IsZero() && q.At.After(d.When.Before.Add(time.Second))
		if !late && q.Group == d.Group && q.Resource == d.Resource && q.Namespace == d.Namespace && (q.Name == d.Name || q.Name == "") {
			return &q
		}
	}
	return nil
}

// Child reports whether undelete leaves the object alone by default, mostly because a
// controller recreates it.
func (d Deleted) Child() bool {
	return d.Unreadable == "" && recreate.Left(d.object(), false) != ""
}
