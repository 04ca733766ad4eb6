package rpc

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/deletions"
)

const (
	methodDeleted = "history.deleted"
	methodAudited = "history.audited"
)

type historyParams struct {
	request
	Member string `json:"member,omitempty"`
	Since  int64  `json:"since,omitempty"`
	// From is a time on the host's clock.
	From time.Time `json:"from,omitzero"`
}

// Deleted returns one page of the objects that were deleted since a revision, according to a member
// on the host. The result may contain secrets.
func (h *Host) Deleted(ctx context.Context, cfg cluster.Config, member string, since int64) (deletions.Page, error) {
	return ask[deletions.Page](ctx, h, methodDeleted, historyParams{request: h.request(cfg), Member: member, Since: since})
}

// Audited returns the deletions in the audit log of the host's API server since the given time.
func (h *Host) Audited(ctx context.Context, cfg cluster.Config, from time.Time) (deletions.Requests, error) {
	return ask[deletions.Requests](ctx, h, methodAudited, historyParams{request: h.request(cfg), From: from})
}

func serveDeleted(ctx context.Context, p historyParams, _ func(transport.Progress)) (any, error) {
	return deletions.Read(ctx, p.Config, p.Member, p.Since)
}

func serveAudited(_ context.Context, p historyParams, _ func(transport.Progress)) (any, error) {
	return deletions.Audited("", p.From)
}
