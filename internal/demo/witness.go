package demo

import (
	"encoding/json"
	"os"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// writeWitness records the highest acknowledged revision outside etcd. The writer is the only client, and
// records each write before it counts it, so the record is final. w.mu must be held.
func (w *Writer) writeWitness() error {
	b, err := json.Marshal(map[string]any{"revision": w.stats.MaxRevision, "at": time.Now().UTC(), "final": true})
	if err != nil {
		return i18n.Errorf("write witness: %w", err)
	}
	next := w.witnessPath + ".next"
	if err := os.WriteFile(next, append(b, '\n'), 0o600); err != nil {
		return i18n.Errorf("write witness: %w", err)
	}
	if err := os.Rename(next, w.witnessPath); err != nil {
		return i18n.Errorf("write witness: %w", err)
	}
	return nil
}
