package heartbeat

import (
	"bytes"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// maxUndeletable is how many undeletable documents a Writer leaves before it stops writing. Those of
// earlier Writers do not count, because they may stay locked long after the cause was fixed.
const maxUndeletable = 2

// maxSlowClock is how far a waiting Writer's clock may be behind. S3 refuses requests beyond that.
const maxSlowClock = 15 * time.Minute

// Writer replaces a cluster's document on one target. Several Writers may do so at once.
type Writer struct {
	target      target.Target
	cluster, id string
}

// NewWriter returns a Writer with a new, random ID.
func NewWriter(t target.Target, cluster string) *Writer {
	return &Writer{t, cluster, rand.Text()[:8]}
}

// OtherIsActive reports whether the newest document is another Writer's, and younger than maxAge.
func (w *Writer) OtherIsActive(ctx context.Context, maxAge time.Duration) (bool, error) {
	all, err := list(ctx, w.target, w.cluster)
	i := slices.IndexFunc(all, func(v version) bool {
		// If the target's clock agrees with a future date, this host's clock is slow. Taking over would
		// replace a good document with one that looks old.
		ownClockIsSlow := v.at.Sub(v.Modified) < MaxSkew && time.Until(v.at) < maxSlowClock
		return !v.Partial && (time.Until(v.at) < MaxSkew || ownClockIsSlow)
	})
	return i >= 0 && all[i].writer != w.id && time.Since(all[i].at) < maxAge, err
}

// current returns the index of the newest complete document that is not dated in the future, or -1.
func current(all []version) int {
	return slices.IndexFunc(all, func(v version) bool { return !v.Partial && time.Until(v.at) < MaxSkew })
}

// Write stores the document that encode returns for the given key and time. It keeps the previous
// one, which a reader may just have listed, and deletes the others.
func (w *Writer) Write(ctx context.Context, encode func(key string, at time.Time) ([]byte, error)) error {
	if err := w.deleteOld(ctx); err != nil {
		return err
	}
	now := time.Now().UTC()
	key := Key(w.cluster, w.id, now)
	content, err := encode(key, now)
	if err != nil {
		return err
	}
	if len(content) > MaxSize {
		return ErrTooLarge
	}
	return w.target.Put(ctx, key, bytes.NewReader(content), target.PutOptions{Temporary: true, Fresh: true})
}

func (w *Writer) deleteOld(ctx context.Context) error {
	all, err := list(ctx, w.target, w.cluster)
	if err != nil {
		return err
	}
	keep, undeletable := current(all), 0
	for i, v := range all {
		if uploading := v.Partial && time.Since(v.at).Abs() < MaxSkew; i == keep || uploading {
			continue
		}
		if err := w.target.Delete(ctx, v.Key); err != nil && v.writer == w.id {
			if undeletable++; undeletable == maxUndeletable {
				return i18n.Errorf("old status objects cannot be deleted; correct this and restart the agent: %w", err)
			}
		}
	}
	return nil
}
