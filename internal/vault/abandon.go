package vault

import (
	"context"
	"errors"
	"time"

	"github.com/salvor-project/salvor/internal/vault/target"
)

// maybeCommittedError wraps an error that leaves it unknown whether the manifest was written.
type maybeCommittedError struct{ error }

func (u maybeCommittedError) Unwrap() error { return u.error }

const abandonTimeout = 10 * time.Second

// Abandon removes the objects of a backup that will not be committed, even if ctx is done,
// because the next backup may need the space. It skips targets where an upload is still running
// or the manifest may exist. Errors are ignored: Collect and Complete deal with whatever remains.
func (b *Backup) Abandon(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abandonTimeout)
	defer cancel()
	v, id := b.vault, b.manifest.ID
	canClean := map[string]bool{}
	for _, t := range v.cfg.Targets {
		_, maybeCommitted := errors.AsType[maybeCommittedError](b.failed[t.Name()])
		canClean[t.Name()] = !maybeCommitted
	}
	for _, d := range b.uploads {
		d.stop(errNotResponding)
		select {
		case <-d.done:
		case <-ctx.Done():
			canClean[d.target.Name()] = false
		}
	}
	v.eachTargetWithin(ctx, abandonTimeout, func(ctx context.Context, t target.Target) error {
		if !canClean[t.Name()] {
			return nil
		}
		return discardUncommitted(ctx, t, id)
	})
}

// discardUncommitted deletes a backup's objects from a target, unless it has the manifest.
func discardUncommitted(ctx context.Context, t target.Target, id string) error {
	if _, err := t.Stat(ctx, key(id, manifestName)); !errors.Is(err, target.ErrNotFound) {
		return err
	}
	names, err := listBackupObjects(ctx, t, id)
	if err == nil {
		_, err = deleteObjects(ctx, t, id, append(partObjects(), names...))
	}
	return err
}

// discardIfFull deletes an upload that has failed for lack of space. If it were kept to be resumed, it
// would leave none for the log.
func discardIfFull(ctx context.Context, t target.Target, id string, failure error) error {
	if !errors.Is(failure, target.ErrFull) {
		return nil
	}
	return discardUncommitted(ctx, t, id)
}

// partObjects returns every object name that a backup's parts can have, encrypted or not.
func partObjects() (names []string) {
	for _, part := range []string{SnapshotPart, ObjectsPart, BundlePart} {
		names = append(names, part+".zst.age", part+".zst")
	}
	return names
}

// findPartialUploads adds unfinished uploads to the listing of a locked, uncommitted backup.
// It asks for each part by name, because MinIO lists an unfinished upload only under its exact key.
func findPartialUploads(ctx context.Context, t target.Target, id string, l *listing) error {
	locked := false
	for name := range l.objects {
		_, isLock := lockExpiry(name)
		locked = locked || isLock
	}
	if _, committed := l.objects[manifestName]; committed || !locked {
		return nil
	}
	for _, name := range partObjects() {
		if _, whole := l.objects[name]; whole || l.partial[name].Partial {
			continue
		}
		found, err := t.List(ctx, key(id, name))
		if err != nil {
			return err
		}
		for _, o := range found {
			if o.Partial && o.Key == key(id, name) {
				l.partial[name] = o
			}
		}
	}
	return nil
}
