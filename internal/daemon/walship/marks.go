package walship

import (
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// maxMarks limits memory use while a target is down. At the limit, every second mark is dropped.
const maxMarks = 20_000

// marks remembers when entries were committed, until all targets have them.
type marks struct {
	mu  sync.Mutex
	all []mark // by index
}

type mark struct {
	raftlog.Mark
	notedAt time.Time // on the monotonic clock
}

// add appends a mark, unless its index already has one. Marks with higher indexes are dropped.
func (m *marks) add(next raftlog.Mark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = m.all[:m.firstAfter(next.Index)]
	if len(m.all) > 0 && m.all[len(m.all)-1].Index == next.Index {
		return
	}
	if len(m.all) == maxMarks {
		for i := range maxMarks / 2 {
			m.all[i] = m.all[2*i]
		}
		m.all = m.all[:maxMarks/2]
	}
	m.all = append(m.all, mark{next, time.Now()})
}

// firstAfter returns the position of the first mark after an index.
func (m *marks) firstAfter(index uint64) int {
	return sort.Search(len(m.all), func(i int) bool { return m.all[i].Index > index })
}

func (m *marks) forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = nil
}

// release drops the marks up to an index, except for the last of them.
func (m *marks) release(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = slices.Delete(m.all, 0, max(0, m.firstAfter(index)-1))
}

// within returns the marks in a span, always including one for its last entry. If none was recorded
// there, it gets the time of the next mark, and the revision of the previous one or minRevision,
// whichever is higher.
func (m *marks) within(s raftlog.Span, minRevision int64, now time.Time) (out []raftlog.Mark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	to := m.firstAfter(s.Last)
	for _, one := range m.all[m.firstAfter(s.First-1):to] {
		out = append(out, one.Mark)
	}
	if len(out) > 0 && out[len(out)-1].Index == s.Last {
		return out
	}
	end := raftlog.Mark{Index: s.Last, Revision: minRevision, At: now.UTC().Truncate(time.Millisecond)}
	if to > 0 {
		end.Revision = max(minRevision, m.all[to-1].Revision)
	}
	if to < len(m.all) {
		end.At = m.all[to].At
	}
	return append(out, end)
}

// waitingTime returns how long the first entry after index had been committed at the given time.
func (m *marks) waitingTime(index uint64, at time.Time) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if i := m.firstAfter(index); i < len(m.all) {
		return max(0, at.Sub(m.all[i].notedAt))
	}
	return 0
}
