package fleet

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/internal/workflow/status"
)

// DefaultTimeout is how long a target may take to respond.
const DefaultTimeout = 10 * time.Second

// Reader reads the status of the clusters in a directory. It remembers the newest status on each
// target, and reports an older one as replayed.
type Reader struct {
	dir     string
	timeout time.Duration
	stuck   sync.Map // see fetcher

	mu      sync.Mutex
	entries []Entry
	rows    map[Entry]Row
	seen    map[string]time.Time // by source.identify
}

// NewReader returns a Reader that has read nothing yet.
func NewReader(dir string, timeout time.Duration) *Reader {
	return &Reader{dir: dir, timeout: timeout, rows: map[Entry]Row{}, seen: map[string]time.Time{}}
}

// Read reads all clusters. A problem with one of them is a finding in its row, not an error. Calls
// must not overlap.
func (r *Reader) Read(ctx context.Context) (Overview, error) {
	begin := time.Now()
	entries, err := List(r.dir)
	r.mu.Lock()
	r.entries = entries
	r.mu.Unlock()
	if err != nil {
		return Overview{}, err
	}
	f := newFetcher(r.timeout, &r.stuck)
	defer f.pool.Close()
	var reads sync.WaitGroup
	firstFile, sources := map[string]string{}, loadAhead(ctx, entries)
	for i, e := range entries {
		if ctx.Err() != nil {
			break
		}
		s, err := sources[i]()
		if err != nil {
			r.set(newRow(e, s, rejected(InvalidConfig, status.Unknown, errorText(err))))
		} else if id := s.identify(s.targets[0]); firstFile[id] != "" {
			r.set(newRow(e, s, rejected(Duplicate, status.Unknown, i18n.Textf("%s describes the same cluster: remove or correct one of the files", firstFile[id]))))
		} else {
			firstFile[id] = e.Path
			reads.Go(func() { r.set(newRow(e, s, r.readTargets(ctx, f, s)...)) })
		}
	}
	reads.Wait()
	return r.Overview(begin), ctx.Err()
}

func (r *Reader) readTargets(ctx context.Context, f *fetcher, s source) []reading {
	var all, elsewhere []reading
	for i, o := range wait.Parallel(s.targets, func(t cluster.VaultTarget) stored { return f.fetch(ctx, t, s.cluster) }) {
		t := s.targets[i]
		one := r.judge(s, t, o)
		// A directory that is missing or empty here usually belongs to the agents' hosts.
		if t.Dir != "" && (errors.Is(o.err, target.ErrAbsent) || one.Code == NeverPublished) {
			elsewhere = append(elsewhere, one)
		} else {
			all = append(all, one)
		}
	}
	if len(all) == 0 {
		return elsewhere
	}
	return all
}

func (r *Reader) judge(s source, t cluster.VaultTarget, o stored) reading {
	id := s.identify(t)
	r.mu.Lock()
	seen := r.seen[id]
	r.mu.Unlock()
	one := s.judge(o, seen, time.Now())
	one.Target = t.Name
	if d := one.document; d != nil && d.Published.After(seen) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.seen[id] = d.Published
	}
	return one
}

func (r *Reader) set(row Row) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rows[row.Entry] = row
}

// Overview returns the rows as far as they are known, also during a Read. A row is pending if it has
// not been read, or if its status has expired since.
func (r *Reader) Overview(now time.Time) Overview {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := Overview{At: now.UTC(), Safe: len(r.entries) > 0, Clusters: make([]Row, 0, len(r.entries))}
	for _, e := range r.entries {
		row := r.rows[e]
		if expired := row.Status != nil && now.After(row.expires); expired || row.Pending() {
			row = Row{Entry: e, Cluster: row.Cluster, State: status.Unknown, onlyVault: row.onlyVault}
		}
		o.Clusters, o.Safe = append(o.Clusters, row), o.Safe && status.IsSafe(row.State)
	}
	slices.SortFunc(o.Clusters, func(a, b Row) int { return cmp.Or(b.urgency()-a.urgency(), cmp.Compare(a.ID, b.ID)) })
	return o
}
