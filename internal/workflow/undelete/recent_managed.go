package undelete

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/dump"
	"github.com/salvor-project/salvor/internal/repair/deletions"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// readRecentThroughAPI is ReadRecent for a managed cluster, whose audit log the provider keeps.
func readRecentThroughAPI(ctx context.Context, m cluster.Managed) (Recent, error) {
	c, err := client.ForNode(m.Node())
	if err != nil {
		return Recent{}, err
	}
	defer c.Close()
	page := deletions.Page{At: time.Now().UTC()}
	h, err := dump.ReadHistory(ctx, c, m.Exclude)
	if err != nil {
		return Recent{}, err
	}
	page.Revision = h.Newest
	for revision, at := range h.Times {
		page.Leases = append(page.Leases, deletions.Mark{Revision: revision, At: at})
	}
	r := Recent{From: h.Oldest, Managed: true, clock: deletions.NewClock([]deletions.Page{page})}
	if len(h.Times) > 0 {
		r.Since = r.clock.Marks[0].At
	} else { // the leases are in another etcd, so nothing dates a revision
		r.clock = deletions.Clock{}
	}
	for _, d := range slices.Backward(h.Deleted) {
		if o, is := objects.Read(d.Key, d.Object, 0, d.Revision, kube.Encryption{}); is {
			r.Deleted = append(r.Deleted, Deleted{Decoded: decode(o), Revision: d.Revision, When: r.clock.When(d.Revision)})
		}
	}
	for _, g := range h.Gaps {
		r.Unread = append(r.Unread, i18n.Textf("The history of %s is incomplete: %s", g.Resource, g.Err))
		r.gaps = append(r.gaps, g.Resource)
	}
	return r, nil
}
