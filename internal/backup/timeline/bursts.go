package timeline

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup/pitr"
)

// A burst is a run of slots that each have at least burstWrites writes, and at least burstFactor
// times the median.
const (
	slotLength  = 5 * time.Second
	burstWrites = 100
	burstFactor = 5
)

// slot counts the writes of a few seconds.
type slot struct {
	Event
	writers tally
}

type tally map[Writer]int // the number of writes

func (t tally) top(n int) []Writer {
	all := []Writer{}
	for w, writes := range t {
		w.Writes = writes
		all = append(all, w)
	}
	slices.SortFunc(all, func(a, b Writer) int { return cmp.Or(b.Writes-a.Writes, cmp.Compare(a.String(), b.String())) })
	return all[:min(n, len(all))]
}

func (b *Builder) countInSlot(c pitr.Change, w Writer) {
	if n := len(b.slots); n == 0 || c.At.Sub(b.slots[n-1].At).Abs() >= slotLength {
		b.closeSlot()
		b.slots = append(b.slots, slot{Event{Kind: Burst, At: c.At, RevisionBefore: c.RevisionBefore, order: b.writes}, tally{}})
	}
	s := &b.slots[len(b.slots)-1]
	s.Until, s.Count = c.At, s.Count+1
	s.writers[w]++
}

// closeSlot replaces the last slot's tally by the name of its top writer, to save memory.
func (b *Builder) closeSlot() {
	if n := len(b.slots) - 1; n >= 0 && b.slots[n].writers != nil {
		b.slots[n].Subject, b.slots[n].writers = b.slots[n].writers.top(1)[0].String(), nil
	}
}

// bursts returns the busy slots as events, and merges those that are adjacent.
func (b *Builder) bursts() []Event {
	b.closeSlot()
	all, counts := []Event{}, []int{}
	for _, s := range b.slots {
		counts = append(counts, s.Count)
	}
	slices.Sort(counts)
	for _, s := range b.slots {
		if s.Count < max(burstWrites, burstFactor*counts[(len(counts)-1)/2]) { // the median
			continue
		}
		if n := len(all) - 1; n >= 0 && s.At.Sub(all[n].Until).Abs() <= slotLength {
			all[n].Until, all[n].Count = s.Until, all[n].Count+s.Count
		} else {
			all = append(all, s.Event)
		}
	}
	return all
}
