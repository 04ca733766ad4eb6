package fetch

import (
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/backup"
)

// Transfer tracks the progress of a snapshot download.
type Transfer struct {
	// Show receives the progress. It may be nil.
	Show func(done, total int64)

	mu    sync.Mutex
	total int64
	done  int64
}

// Expect sets the total size. Nothing is shown until it is called.
func (t *Transfer) Expect(c backup.Candidate) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.total = c.Fetch
}

// Moved counts transferred bytes. It is meant for backup.Options.Progress.
func (t *Transfer) Moved(_, object string, n int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.Show == nil || t.total == 0 || !strings.Contains(object, "/"+backup.SnapshotPart) {
		return
	}
	t.done = min(t.done+n, t.total)
	t.Show(t.done, t.total)
}
