package history

import (
	"runtime"
	"slices"

	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/repair/changes"
)

// batch turns writes into changes. Decoding them takes most of a list's time, so it uses all CPUs.
type batch struct {
	query   Query
	decrypt changes.Decrypt
	into    *reading
	writes  []changes.Write
	bytes   int
}

// batchBytes is the size of the values at which a batch is full.
const batchBytes = 4 << 20

// add takes the next write, and reports whether the batch is full.
func (b *batch) add(w changes.Write) bool {
	b.writes, b.bytes = append(b.writes, w), b.bytes+len(w.Key)+len(w.Before)+len(w.After)
	return b.bytes >= batchBytes
}

// flush adds the changes that the writes made to the reading.
func (b *batch) flush() {
	size := len(b.writes)/runtime.GOMAXPROCS(0) + 1
	for _, part := range wait.Parallel(slices.Collect(slices.Chunk(b.writes, size)), b.interpret) {
		b.into.changes, b.into.unshipped = append(b.into.changes, part.changes...), append(b.into.unshipped, part.unshipped...)
	}
	b.writes, b.bytes = nil, 0
}

func (b *batch) interpret(some []changes.Write) (part reading) {
	for i, w := range some {
		describes, isEarly := b.query.describes, w.At.Before(b.query.Since)
		if isEarly {
			describes = nil
		}
		c, isChange := changes.Interpret(w, b.decrypt, describes)
		some[i] = changes.Write{}
		mayJoinGroup := !b.query.selects(c.Object) && c.Object.Home() == ""
		if mayBeDescribedLater := isEarly || mayJoinGroup; b.query.OnlyShown && !mayBeDescribedLater {
			c.DropValues()
		}
		switch {
		case !isChange:
		case w.Unshipped:
			part.unshipped = append(part.unshipped, c)
		default:
			part.changes = append(part.changes, c)
		}
	}
	return part
}
