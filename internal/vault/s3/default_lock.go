package s3

import (
	"context"
	"time"

	"github.com/minio/minio-go/v7"
)

// brief is how long a passing object is locked in a bucket that locks by itself. It
// has to end in the future when the server reads it, whose clock is known to a
// second.
const brief = 4 * time.Second

// locksByItself tells whether the bucket puts every object under retention that
// names none. It is asked once; a key that may not ask leaves it open, and then what
// the vault removes again stays until the bucket lets it go.
func (t *Target) locksByItself(ctx context.Context) bool {
	t.mu.Lock()
	known := t.locks
	t.mu.Unlock()
	if known != nil {
		return *known
	}
	_, mode, _, _, err := t.core.GetObjectLockConfig(ctx, t.bucket)
	if ctx.Err() != nil {
		return false
	}
	locks := err == nil && mode != nil && mode.IsValid()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.locks, t.locksDenied = &locks, minio.ToErrorResponse(err).Code == minio.AccessDenied
	return locks
}

// unaskedLock adds to a refusal what the key lacks, if it was not told the bucket's rule.
func (t *Target) unaskedLock() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.locksDenied {
		return "; the key needs GetBucketObjectLockConfiguration, or the vault's small helper objects are locked too"
	}
	return ""
}

// lockBriefly names a time of an object's own, which counts instead of the
// bucket's.
func (t *Target) lockBriefly(o *minio.PutObjectOptions) {
	o.Mode, o.RetainUntilDate = minio.Governance, t.server.now().Add(brief).UTC().Truncate(time.Second)
}
