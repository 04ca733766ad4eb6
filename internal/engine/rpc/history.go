package rpc

import (
	"context"
	"io"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/deletions"
)

const (
	methodDeleted = "history.deleted"
	methodAudited = "history.audited"
	writesSource  = "writes"
)

type historyParams struct {
	request
	Member string          `json:"member,omitempty"`
	Since  int64           `json:"since,omitempty"`
	Wanted changes.Request `json:"wanted,omitzero"`
	// From is a time on the host's clock.
	From   time.Time `json:"from,omitzero"`
	Writes bool      `json:"writes,omitempty"`
}

// Deleted returns one page of the objects that were deleted since a revision, according to a member
// on the host. The result may contain secrets.
func (h *Host) Deleted(ctx context.Context, cfg cluster.Config, member string, since int64) (deletions.Page, error) {
	return ask[deletions.Page](ctx, h, methodDeleted, historyParams{request: h.request(cfg), Member: member, Since: since})
}

// Audited returns the deletions in the audit log of the host's API server since the given time, and
// with writes also the creations and edits.
func (h *Host) Audited(ctx context.Context, cfg cluster.Config, from time.Time, writes bool) (deletions.Requests, error) {
	return ask[deletions.Requests](ctx, h, methodAudited, historyParams{request: h.request(cfg), From: from, Writes: writes})
}

func serveDeleted(ctx context.Context, p historyParams, _ func(transport.Progress)) (any, error) {
	return deletions.Read(ctx, p.Config, p.Member, p.Since)
}

func serveAudited(_ context.Context, p historyParams, _ func(transport.Progress)) (any, error) {
	return deletions.Audited("", p.From, p.Writes)
}

// Writes streams a member's writes, as changes.SendWrites does. The stream's result is a changes.Reach.
func (h *Host) Writes(ctx context.Context, cfg cluster.Config, member string, q changes.Request) (Source, error) {
	return h.stream(ctx, writesSource, historyParams{request: h.request(cfg), Member: member, Wanted: q})
}

func serveWrites(ctx context.Context, p historyParams, w io.Writer) (changes.Reach, error) {
	return changes.SendWrites(ctx, p.Config, p.Member, p.Wanted, w)
}
