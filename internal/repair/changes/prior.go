package changes

import (
	"context"
	"errors"
	"slices"

	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
)

// prior asks etcd about a key only if its write is requested, because that takes a round trip.
func (r *memberReader) prior(ctx context.Context, w walstream.Write) (Prior, error) {
	if r.isRequested() {
		if r.client != nil && !slices.Contains(r.asked, r.oldestVersion(w)) {
			r.readAhead(ctx)
		}
		return r.lookUp(ctx, w, r.revision)
	}
	if w.Guard == 0 {
		r.unchecked[string(w.Key)] = r.revision
	}
	return Prior{}, nil
}

// maxReadAhead is the number of keys that are requested at once.
const maxReadAhead = 50

// readAhead asks etcd at once about the keys that the next entries are the first to write.
func (r *memberReader) readAhead(ctx context.Context) {
	r.asked = nil
	for _, e := range r.entries {
		if len(r.asked) == maxReadAhead || r.shipped.has(e.Index) {
			break
		}
		for _, w := range e.Writes() {
			isAsked := func(v etcd.KeyAt) bool { return v.Key == string(w.Key) }
			if len(r.asked) < maxReadAhead && r.tracker.needsPrior(w) && !slices.ContainsFunc(r.asked, isAsked) {
				r.asked = append(r.asked, r.oldestVersion(w))
			}
		}
	}
	r.answers, _ = r.client.AtEach(ctx, r.asked) // lookUp then asks for each key, and gets its own error
}

// oldestVersion is the version of a key that a write has replaced, or else the oldest one that etcd has.
func (r *memberReader) oldestVersion(w walstream.Write) etcd.KeyAt {
	return etcd.KeyAt{Key: string(w.Key), Revision: max(r.compacted, w.Guard)}
}

// checkCreation corrects the value that a write replaced, if it is from an earlier creation that had failed.
func (r *memberReader) checkCreation(ctx context.Context, request walstream.Write, w *Write) error {
	revision, isUnchecked := r.unchecked[w.Key]
	if delete(r.unchecked, w.Key); !isUnchecked || !r.isRequested() {
		return nil
	}
	p, err := r.lookUp(ctx, walstream.Write{Key: request.Key}, revision)
	if p.Rejects {
		p, err = r.lookUp(ctx, request, r.revision)
		w.Before = p.Value
	}
	return err
}

// lookUp asks etcd for the oldest version of a key, which is of use if the write is the first one after it. The
// write was made after a revision.
func (r *memberReader) lookUp(ctx context.Context, w walstream.Write, revision int64) (Prior, error) {
	if r.client == nil {
		return Prior{}, nil
	}
	oldest, found, err := r.read(ctx, r.oldestVersion(w))
	switch {
	case errors.Is(err, etcd.ErrCompacted):
		return Prior{}, nil
	case err != nil || !found:
		return Prior{}, err
	case w.Guard == 0:
		return Prior{Rejects: oldest.Created <= revision}, nil
	case w.Guard == oldest.Modified:
		return Prior{Value: oldest.Value}, nil
	}
	return Prior{}, nil
}

func (r *memberReader) read(ctx context.Context, v etcd.KeyAt) (_ etcd.Change, found bool, _ error) {
	if c, isRead := r.answers[v]; isRead {
		return c, c.Modified > 0, nil
	}
	return r.client.At(ctx, v.Key, v.Revision)
}
