package s3

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// briefLock is the retention period of a temporary object in a bucket with default retention. It
// must still be in the future when the server checks it, and the server's clock is only known to
// within a second.
const briefLock = 4 * time.Second

// hasDefaultRetention reports whether the bucket locks objects that are written without a retention
// period. The result is cached. If the access key may not read that setting, it returns false, and
// temporary objects then stay until the bucket's retention expires.
func (t *Target) hasDefaultRetention(ctx context.Context) bool {
	t.mu.Lock()
	known := t.defaultRetention
	t.mu.Unlock()
	if known != nil {
		return *known
	}
	_, mode, _, _, err := t.core.GetObjectLockConfig(ctx, t.bucket)
	code := minio.ToErrorResponse(err).StatusCode
	serverFailed := code >= http.StatusInternalServerError && code != http.StatusNotImplemented
	if ctx.Err() != nil || serverFailed || errors.As(err, new(*url.Error)) { // ask again next time
		return false
	}
	locks := err == nil && mode != nil && mode.IsValid()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.defaultRetention, t.retentionDenied = &locks, minio.ToErrorResponse(err).Code == minio.AccessDenied
	return locks
}

// withLockPermissionHint extends a hint if the access key was not allowed to read the bucket's
// default retention.
func (t *Target) withLockPermissionHint(hint i18n.Text) i18n.Text {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.retentionDenied {
		return i18n.Textf("%s; the access key needs GetBucketObjectLockConfiguration, or the vault's temporary objects are locked too", hint)
	}
	return hint
}

// lockBriefly sets a short retention period on an object, which overrides the bucket's default.
func (t *Target) lockBriefly(o *minio.PutObjectOptions) {
	o.Mode, o.RetainUntilDate = minio.Governance, t.server.now().Add(briefLock).UTC().Truncate(time.Second)
}
