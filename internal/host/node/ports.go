package node

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/endpoint"
)

const dialTimeout = time.Second

// Accepts reports whether one of the member's client ports accepts connections.
func Accepts(ctx context.Context, m cluster.Member) bool {
	return endpoint.Accepting(ctx, m.ClientURLs, dialTimeout) != ""
}
