package walship

import (
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// maxMarks bounds the memory while a target is away: past it, every other mark goes.
const maxMarks = 20_000

// marks remembers when entries were committed, until all targets have them.
type marks struct {
	mu  sync.Mutex
	all []mark // by index
}

type mark struct {
	raftlog.Mark
	noted time.Time // by the clock that nobody can set
}

func (m *marks) add(next raftlog.Mark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.all = m.all[:m.behind(next.Index)]; len(m.all) > 0 && m.all[len(m.all)-1].Index == next.Index {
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

// behind is the place of the first mark behind an index.
func (m *marks) behind(index uint64) int {
	return sort.Search(len(m.all), func(i int) bool { return m.all[i].Index > index })
}

func (m *marks) forget() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = nil
}

// release drops the marks up to an index, but for the last of them.
func (m *marks) release(index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.all = slices.Delete(m.all, 0, max(0, m.behind(index)-1))
}

// within gives the marks of a span, and always one for its end. Where none was taken
// there, it has the next later time and the next earlier revision, at least known.
func (m *marks) within(s raftlog.Span, known int64, now time.Time) (out []raftlog.Mark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	to := m.behind(s.Last)
	for _, one := range m.all[m.behind(s.First-1):to] {
		out = append(out, one.Mark)
	}
	if len(out) > 0 && out[len(out)-1].Index == s.Last {
		return out
	}
	end := raftlog.Mark{Index: s.Last, Revision: known, At: now.UTC().Truncate(time.Millisecond)}
	if to > 0 {
		end.Revision = max(known, m.all[to-1].Revision)
	}
	if to < len(m.all) {
		end.At = m.all[to].At
	}
	return append(out, end)
}

// waiting is how long the oldest entry behind an index had been committed at a time.
func (m *marks) waiting(index uint64, at time.Time) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if i := m.behind(index); i < len(m.all) {
		return max(0, at.Sub(m.all[i].noted))
	}
	return 0
}
