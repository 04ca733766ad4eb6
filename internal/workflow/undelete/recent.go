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
	"github.com/salvor-project/salvor/internal/workflow/history"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Deleted is a recently deleted object.
type Deleted struct {
	Decoded
	// Revision is the revision of the deletion. When is the period in which it happened.
	Revision int64
	When     deletions.Span
	// By is the request that deleted it, or nil if no audit log has it.
	By *deletions.Request
}

// Recent holds the deletions that are still in etcd's history.
type Recent struct {
	// From is the first revision of the history, and Since its approximate time.
	From  int64
	Since time.Time
	// Deleted are the deletions, the newest first.
	Deleted []Deleted
	// Audited is true if an audit log was read.
	Audited bool
	// AuditErrors has an error for each host whose audit log could not be read.
	AuditErrors []i18n.Text
	// Managed is true if the history was read through the API. Unread then explains what it does not cover.
	Managed bool
	Unread  []i18n.Text

	clock deletions.Clock
	// system is the UID of kube-system, if it was read.
	system string
	// gaps are the resources that Unread is about.
	gaps []string
}

// ReadRecent asks the live etcd what was deleted since its last compaction. That covers only a few
// minutes, because the API server compacts every five.
func ReadRecent(ctx context.Context, fleet *rpc.Fleet) (Recent, error) {
	r, err := readHistory(ctx, fleet)
	if err == nil && !r.Managed {
		audit := history.ReadAuditLogs(ctx, fleet, r.Since.Add(-time.Minute), false)
		r.Audited, r.AuditErrors = audit.Read, audit.Errors
		r.attribute(audit.Requests)
	}
	return r, err
}

// readHistory is ReadRecent without the audit logs, which can be large.
func readHistory(ctx context.Context, fleet *rpc.Fleet) (Recent, error) {
	if m := fleet.Config.Managed; m != nil {
		return readRecentThroughAPI(ctx, *m)
	}
	host, member, _, err := backup.BestLiveMember(ctx, fleet)
	if err != nil {
		return Recent{}, err
	}
	var r Recent
	var pages []deletions.Page
	keys := sync.OnceValue(func() kube.Encryption { return history.HostKeys(ctx, fleet) })
	for next := int64(1); next > 0; {
		p, err := host.Deleted(ctx, fleet.Config, member, next)
		if err != nil {
			return r, i18n.Errorf("read the history of member %s: %w", member, err)
		}
		if r.From == 0 {
			r.From = p.Compacted
		}
		for _, d := range p.Deleted {
			if o, is := decodeDeleted(d, keys); is {
				r.Deleted = append(r.Deleted, Deleted{Decoded: o, Revision: d.Revision})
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
	return r, nil
}

// decodeDeleted decodes a deleted object. It calls keys only if the value is encrypted.
func decodeDeleted(d deletions.Deleted, keys func() kube.Encryption) (Decoded, bool) {
	var encryption kube.Encryption
	if kube.IsEncrypted(d.Value) {
		encryption = keys()
	}
	o, is := objects.Read(d.Key, d.Value, d.Created, d.Modified, encryption)
	return decode(o), is
}

// attribute finds the request that deleted each object: the last one for its name or its whole
// collection before it disappeared.
func (r *Recent) attribute(requests []deletions.Request) {
	requestsFor := deletions.ByTarget(requests)
	for i := range r.Deleted {
		d := &r.Deleted[i]
		for _, q := range requestsFor(deletions.Target{Group: d.Group, Resource: d.Resource, Namespace: d.Namespace, Name: d.Name}) {
			late := !d.When.Before.IsZero() && q.At.After(d.When.Before.Add(time.Second))
			if !late && (d.By == nil || q.At.After(d.By.At)) {
				d.By = q
			}
		}
	}
}

// SkippedByDefault reports whether undelete leaves the object alone by default, mostly because a
// controller recreates it.
func (d Deleted) SkippedByDefault() bool {
	return d.Unreadable.IsZero() && recreate.SkipReason(d.Object, false) != ""
}
