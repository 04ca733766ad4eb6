package demo

import (
	"context"
	"encoding/json"
	"os"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
)

const witnessEvery = 50 * time.Millisecond

// keepWitness records the highest acknowledged revision outside etcd. The record is final, because
// the writer is the only client, and outlives every failure.
func (w *Writer) keepWitness(ctx context.Context) error {
	for ctx.Err() == nil {
		if err := w.writeWitness(); err != nil {
			return err
		}
		_ = wait.Sleep(ctx, witnessEvery)
	}
	return nil
}

func (w *Writer) writeWitness() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	b, err := json.Marshal(map[string]any{"revision": w.stats.MaxRevision, "at": w.lastWrite.UTC(), "final": true})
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
