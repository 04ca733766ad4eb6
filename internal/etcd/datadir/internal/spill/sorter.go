package spill

import (
	"bufio"
	"bytes"
	"container/heap"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"os"
	"slices"
	"sort"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// Sorter sorts record locations by key, using an external merge sort if necessary.
type Sorter struct {
	arena     []byte
	locations []keyLocation
	limit     int
	dir       string
	spill     *os.File
	runEnds   []int64 // end offset of each sorted run in the spill file
}

// keyLocation locates a live record: the offset and length of its key in the arena, its leaf page,
// and its index in that page.
type keyLocation struct {
	offset, size, page uint32
	index              uint16
}

const keyLocationSize = 16

// NewSorter returns a sorter that spills to dir once it holds limit bytes. An empty dir means the
// system's temporary directory.
func NewSorter(dir string, limit int) *Sorter { return &Sorter{limit: limit, dir: dir} }

func (s *Sorter) keyAt(p keyLocation) []byte { return s.arena[p.offset : p.offset+p.size] }

// Add copies a key and remembers its location.
func (s *Sorter) Add(key []byte, at bolt.Location) error {
	if s.arena == nil {
		s.arena = make([]byte, 0, min(s.limit, 1<<20))
	}
	if len(s.arena)+keyLocationSize*len(s.locations)+len(key) > s.limit && len(s.locations) > 0 {
		if err := s.flush(); err != nil {
			return err
		}
	}
	if len(s.arena)+len(key) > math.MaxUint32 {
		return i18n.Errorf("too many keys to index in memory")
	}
	s.locations = append(s.locations, keyLocation{uint32(len(s.arena)), uint32(len(key)), uint32(at.Page), uint16(at.Index)})
	s.arena = append(s.arena, key...)
	return nil
}

// Sort sorts the keys in memory.
func (s *Sorter) Sort() {
	slices.SortFunc(s.locations, func(a, b keyLocation) int { return bytes.Compare(s.keyAt(a), s.keyAt(b)) })
}

// flush spills the keys in memory to the file as one sorted run.
func (s *Sorter) flush() (err error) {
	if s.spill == nil {
		if s.spill, err = unlinkedTempFile(s.dir); err != nil {
			return i18n.Errorf("sort keys: %w", err)
		}
	}
	s.Sort()
	w := bufio.NewWriterSize(s.spill, 1<<20)
	var head [runHeaderSize]byte
	end := int64(0)
	if n := len(s.runEnds); n > 0 {
		end = s.runEnds[n-1]
	}
	for _, p := range s.locations {
		binary.NativeEndian.PutUint32(head[:], p.size)
		binary.NativeEndian.PutUint32(head[4:], p.page)
		binary.NativeEndian.PutUint16(head[8:], p.index)
		_, _ = w.Write(head[:])
		_, _ = w.Write(s.keyAt(p))
		end += runHeaderSize + int64(p.size)
	}
	if err := w.Flush(); err != nil {
		return i18n.Errorf("sort keys: %w", err)
	}
	s.runEnds = append(s.runEnds, end)
	s.arena, s.locations = s.arena[:0], s.locations[:0]
	return nil
}

// EachWithPrefix calls visit, in order, for the keys in memory that start with prefix and are not less
// than from. They must have been sorted. It is safe for concurrent use.
func (s *Sorter) EachWithPrefix(prefix, from string, visit func(key []byte, at bolt.Location) error) error {
	start := []byte(max(prefix, from))
	first := sort.Search(len(s.locations), func(i int) bool { return bytes.Compare(s.keyAt(s.locations[i]), start) >= 0 })
	for _, p := range s.locations[first:] {
		if !bytes.HasPrefix(s.keyAt(p), []byte(prefix)) {
			return nil
		}
		if err := visit(s.keyAt(p), bolt.Location{Page: uint64(p.page), Index: int(p.index)}); err != nil {
			return err
		}
	}
	return nil
}

// runHeaderSize is the size of the header before each key in a run: key length, page and index.
const runHeaderSize = 10

// Close releases the sorter's temporary file.
func (s *Sorter) Close() {
	if s.spill != nil {
		_ = s.spill.Close()
	}
}

// Each calls visit for each location in key order.
func (s *Sorter) Each(visit func(at bolt.Location) error) error {
	if s.spill == nil {
		s.Sort()
		return s.EachWithPrefix("", "", func(_ []byte, at bolt.Location) error { return visit(at) })
	}
	if err := s.flush(); err != nil {
		return err
	}
	s.arena, s.locations = nil, nil
	return s.merge(visit)
}

// sortedRun reads one run from the spill file, and holds its current key.
type sortedRun struct {
	r   *bufio.Reader
	key []byte
	at  bolt.Location
}

// next reads the next key. It returns io.EOF at the end of the run.
func (r *sortedRun) next() error {
	var head [runHeaderSize]byte
	if _, err := io.ReadFull(r.r, head[:]); err != nil {
		return err
	}
	size := int(binary.NativeEndian.Uint32(head[:]))
	r.key = slices.Grow(r.key[:0], size)[:size]
	r.at = bolt.Location{Page: uint64(binary.NativeEndian.Uint32(head[4:])), Index: int(binary.NativeEndian.Uint16(head[8:]))}
	_, err := io.ReadFull(r.r, r.key)
	return err
}

// runHeap is a min-heap of runs, ordered by their current keys.
type runHeap []*sortedRun

func (h runHeap) Len() int           { return len(h) }
func (h runHeap) Less(i, j int) bool { return bytes.Compare(h[i].key, h[j].key) < 0 }
func (h runHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *runHeap) Push(x any)        { *h = append(*h, x.(*sortedRun)) }
func (h *runHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// merge calls visit for the locations of all spilled runs, in key order.
func (s *Sorter) merge(visit func(at bolt.Location) error) error {
	var runs runHeap
	from := int64(0)
	for _, end := range s.runEnds {
		r := &sortedRun{r: bufio.NewReaderSize(io.NewSectionReader(s.spill, from, end-from), 64<<10)}
		from = end
		if err := r.next(); err != nil {
			return i18n.Errorf("sort keys: %w", err)
		}
		runs = append(runs, r)
	}
	heap.Init(&runs)
	for len(runs) > 0 {
		if err := visit(runs[0].at); err != nil {
			return err
		}
		switch err := runs[0].next(); {
		case err == nil:
			heap.Fix(&runs, 0)
		case errors.Is(err, io.EOF):
			heap.Pop(&runs)
		default:
			return i18n.Errorf("sort keys: %w", err)
		}
	}
	return nil
}
