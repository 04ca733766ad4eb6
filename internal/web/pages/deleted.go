package pages

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/undelete"
)

type deletedSection struct {
	backups *page.Cache[[]backup.Candidate]
	// contents has all objects of a backup, and missing those that the cluster lacks.
	history, contents, missing *page.Cache[undelete.Listing]
	excerpts                   *page.Cache[undelete.Excerpt]
	// A namespace is inspected less often, because its dry run has a request for each object in it.
	objects, namespaces *page.Cache[undelete.Inspection]
}

// Deleted returns the list of the deleted objects in etcd's history or in a backup, with a comparison and a dry
// run for each.
func Deleted(loader *page.Loader) page.Section {
	s := deletedSection{
		backups:    page.NewCache[[]backup.Candidate](loader, page.CacheLimits{Interval: time.Minute, Entries: 16, Loads: 4}),
		history:    page.NewCache[undelete.Listing](loader, page.CacheLimits{Interval: 30 * time.Second, Entries: 8, Loads: 4}),
		contents:   page.NewCache[undelete.Listing](loader, page.CacheLimits{Interval: time.Hour, Entries: 4, Loads: 1, Backoff: true}),
		missing:    page.NewCache[undelete.Listing](loader, page.CacheLimits{Interval: 5 * time.Minute, Entries: 4, Loads: 1}),
		excerpts:   page.NewCache[undelete.Excerpt](loader, page.CacheLimits{Interval: time.Hour, Entries: 8, Loads: 1, Backoff: true}),
		objects:    page.NewCache[undelete.Inspection](loader, page.CacheLimits{Interval: 15 * time.Second, Entries: 32, Loads: 4}),
		namespaces: page.NewCache[undelete.Inspection](loader, page.CacheLimits{Interval: time.Minute, Entries: 8, Loads: 2}),
	}
	return page.Section{Name: "deleted", Title: i18n.Textf("Deleted objects"), Files: filesOf("deleted"), Routes: map[string]page.Handler{
		"GET /deleted":        s.list,
		"GET /deleted/object": s.object,
	}}
}

// readDeleted returns a value from a cache, and reads it again after a case.
func readDeleted[T any](cache *page.Cache[T], c page.Cluster, load func(context.Context, *workflow.Workflow) (T, error), key ...any) page.Reading[T] {
	return cache.Get(c.Key(key...), func(ctx context.Context) (T, error) { return load(ctx, c.Workflow()) })
}

// readBackup is like read for the contents of a backup, which no case changes.
func readBackup[T any](cache *page.Cache[T], c page.Cluster, load func(context.Context, *workflow.Workflow) (T, error), key ...any) page.Reading[T] {
	return cache.Get(fmt.Sprintf("%q %q", c.ID, key), func(ctx context.Context) (T, error) { return load(ctx, c.Workflow()) })
}

// waitingFor returns the reading of a value that depends on one that is not ready.
func waitingFor[T, U any](r page.Reading[U]) page.Reading[T] {
	return page.Reading[T]{Err: r.Err, At: r.At, Loading: r.Loading}
}

// source lists the backup with an ID, or etcd's history if id is empty. ID@REVISION selects a recovery
// point in the shipped log after that backup.
func (s deletedSection) source(c page.Cluster, id string) (l page.Reading[undelete.Listing], _ error) {
	if id == "" {
		return readDeleted(s.history, c, undelete.ListHistory), nil
	}
	backups := readDeleted(s.backups, c, undelete.Backups)
	if !backups.Ready() {
		return waitingFor[undelete.Listing](backups), nil
	}
	base, point, _ := strings.Cut(id, "@")
	canMove := strings.Trim(point, "0123456789") != "" // only a revision stays the same while it is cached
	if canMove || !slices.ContainsFunc(backups.Value, func(b backup.Candidate) bool { return b.ID == base }) {
		return l, i18n.WithHint(i18n.Errorf("open backup %q: %w", id, fs.ErrNotExist), "`salvor vault ls` lists the backups")
	}
	return readBackup(s.contents, c, func(ctx context.Context, w *workflow.Workflow) (undelete.Listing, error) {
		return undelete.ListBackup(ctx, w, id)
	}, id), nil
}

// maxObjectsShown is the length of the longest list on a page, until the reader asks for more, up to maxExpanded.
const maxObjectsShown, maxExpanded = 100, 6400

// limited holds the start of a list, and counts the rest.
type limited[T any] struct {
	Shown []T
	More  int
	// limit is the length of Shown, if that is above maxShown.
	limit int
}

func (l *limited[T]) add(item T) {
	if len(l.Shown) < max(l.limit, maxObjectsShown) {
		l.Shown = append(l.Shown, item)
	} else {
		l.More++
	}
}

// Len returns the length of the whole list.
func (l limited[T]) Len() int { return len(l.Shown) + l.More }

// NextLimit returns the limit that shows more of the list, or "" if there is no higher one.
func (l limited[T]) NextLimit() string {
	if len(l.Shown) >= maxExpanded {
		return ""
	}
	return strconv.Itoa(4 * len(l.Shown))
}
