package backups

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/backup/timeline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/workflow"
)

// maxFollow is how long a search follows the log before it starts over, which bounds its memory.
const maxFollow = 7 * 24 * time.Hour

// Deletions is the result of a DeletionSearch.
type Deletions struct {
	// Since is the time from which the log was read.
	Since time.Time
	// Events are sorted newest first. They exclude deletions of just a few pods.
	Events []timeline.Event
	// Warning describes the last damage that the search had to skip, if any.
	Warning i18n.Text
}

// DeletionSearch follows the deletions in one cluster's shipped log. The zero value is ready to use.
type DeletionSearch struct {
	mu       sync.Mutex
	found    Deletions
	builder  *timeline.Builder
	cursor   pitr.Cursor
	listedAt time.Time
}

// Update reads the part of a period that earlier calls have not read. A zero From selects the last hour
// of the log, and a zero To its end. Between calls, From may only advance and To must not change.
func (s *DeletionSearch) Update(ctx context.Context, w *workflow.Workflow, p Points, in Period) (Deletions, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	cfg, err := w.Config()
	if err != nil {
		return Deletions{}, err
	}
	v, err := backup.OpenVault(cfg, backup.Options{ListWithin: w.ObserveTimeout()})
	if err != nil {
		return Deletions{}, err
	}
	defer v.Close()
	listing, err := v.ListLog(ctx, p.catalogue, cfg.Cluster)
	if err != nil {
		return Deletions{}, err
	}
	log := pitr.Of(v, listing)
	log.Remark = func(format string, args ...any) { s.found.Warning = i18n.Textf(format, args...) }
	if in.From.IsZero() {
		in.From = log.LastHour(in.To)
	}
	paused := in.From.After(s.listedAt) // catching up would download log outside the requested range
	if s.builder == nil || paused || in.From.Sub(s.found.Since) > maxFollow {
		s.builder, s.cursor, s.found = timeline.New(), pitr.Cursor{}, Deletions{Since: in.From}
	}
	s.listedAt = p.ListedAt
	err = log.NewChanges(ctx, s.cursor, s.found.Since, in.To, s.builder.Add)
	s.found.Events = slices.DeleteFunc(s.builder.Deletions(), timeline.Event.Minor)
	slices.Reverse(s.found.Events)
	return s.found, err
}

// Before returns the recovery point just before a deletion.
func Before(e timeline.Event) Point {
	if _, err := pitr.ParseDeletion("delete/" + e.Subject); err != nil || e.Kind == timeline.RangeDeleted {
		return Point{At: e.At.Add(-time.Millisecond)} // the resolution of the log's times
	}
	return Point{At: e.At, Deleted: e.Subject}
}
