package walship

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/test/ports"
)

// overdue is a context whose deadline has passed, but whose timer has not fired yet.
type overdue struct{ context.Context }

func (overdue) Deadline() (time.Time, bool) { return time.Unix(1, 0), true }

// Closing the connection also releases the agent's lease, which a slow response must not do.
func TestTimeoutKeepsConnection(t *testing.T) {
	member := cluster.Member{ClientURLs: []string{fmt.Sprintf("http://127.0.0.1:%d", ports.Free(t))}}
	w := watcher{Shipper: &Shipper{Config: Config{Member: member}}}
	defer w.disconnect(t.Context())
	if err := w.pollMember(overdue{t.Context()}); err == nil || w.client == nil {
		t.Errorf("status returned %v and kept the connection: %t; want an error and true", err, w.client != nil)
	}
}
