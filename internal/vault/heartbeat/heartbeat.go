// Package heartbeat keeps one small, frequently replaced document for each cluster on a target. It
// does not interpret the document.
//
// Targets never overwrite an object, so each version is a new temporary object, and older ones are
// deleted. They are stored as status/CLUSTER-HASH/TIME-WRITER.json, where nothing else in a vault looks.
package heartbeat

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/target"
)

const (
	// MaxSize is the size limit of a document, in bytes.
	MaxSize = 64 << 10
	// MaxSkew is how far a writer's clock may be ahead.
	MaxSkew    = time.Minute
	timeLayout = "20060102T150405.000Z"
)

// ErrTooLarge means that a document exceeds MaxSize.
var ErrTooLarge = i18n.Errorf("the status is larger than %s", i18n.Size(MaxSize))

func prefix(cluster string) string {
	return fmt.Sprintf("status/%.8x/", sha256.Sum256([]byte(cluster)))
}

// Key returns the key of the document that a writer stores at a given time.
func Key(cluster, writer string, at time.Time) string {
	return prefix(cluster) + at.UTC().Format(timeLayout) + "-" + writer + ".json"
}

// version is a stored document, with the unverified parts of its key.
type version struct {
	target.Object
	at     time.Time
	writer string
}

// list returns a cluster's documents, newest first.
func list(ctx context.Context, t target.Target, cluster string) (all []version, err error) {
	objects, err := t.List(ctx, prefix(cluster))
	for _, o := range objects {
		stamp, writer, _ := strings.Cut(strings.TrimPrefix(o.Key, prefix(cluster)), "-")
		if at, err := time.Parse(timeLayout, stamp); err == nil {
			all = append(all, version{o, at, strings.TrimSuffix(writer, ".json")})
		}
	}
	slices.SortFunc(all, func(a, b version) int { return cmp.Compare(b.Key, a.Key) })
	return all, cmp.Or(context.Cause(ctx), err) // a canceled S3 listing can end without an error
}

// Read returns a cluster's newest document, or target.ErrNotFound.
func Read(ctx context.Context, t target.Target, cluster string) (o target.Object, content []byte, err error) {
	for range 3 { // it may be replaced between the two requests
		all, err := list(ctx, t, cluster)
		i := slices.IndexFunc(all, func(v version) bool { return !v.Partial })
		if err != nil || i < 0 {
			return o, nil, cmp.Or(err, target.ErrNotFound)
		}
		if o = all[i].Object; o.Size > MaxSize {
			return o, nil, ErrTooLarge
		}
		if content, err = target.ReadAll(ctx, t, o.Key, MaxSize); !errors.Is(err, target.ErrNotFound) {
			return o, content, err
		}
	}
	return o, nil, target.ErrNotFound
}
