package history

import (
	"runtime"
	"runtime/debug"
	"slices"

	"github.com/salvor-project/salvor/internal/repair/changes"
)

// batch turns writes into changes. Decoding them takes most of a list's time, so it uses all CPUs, while the caller
// reads the next ones.
type batch struct {
	query Query
	// decrypt is called concurrently.
	decrypt changes.Decrypt
	into    *reading
	// writes are waiting, and bytes is their size.
	writes []changes.Write
	bytes  int
	// running has the results of the parts that were started, oldest first.
	running []chan reading
	// done are the changes of the parts before those. One growing slice would be copied again and again.
	done [][]changes.Change
}

// A part is what one goroutine interprets. It has at most partWrites writes, and is started early at partBytes.
const partWrites, partBytes = 256, 1 << 20

// add takes the next write, and reports whether there are enough to start.
func (b *batch) add(w changes.Write) bool {
	b.writes, b.bytes = append(b.writes, w), b.bytes+len(w.Key)+len(w.Before)+len(w.After)
	return len(b.writes) >= partWrites || b.bytes >= partBytes
}

// start begins to interpret the waiting writes. It blocks only while all CPUs have work.
func (b *batch) start() {
	for some := range slices.Chunk(b.writes, partWrites) {
		b.collect(2 * runtime.GOMAXPROCS(0))
		result := make(chan reading, 1)
		b.running = append(b.running, result)
		go func() { result <- b.interpret(some) }()
	}
	b.writes, b.bytes = nil, 0
}

// flush adds the changes of all writes so far to the reading.
func (b *batch) flush() {
	b.start()
	b.collect(0)
	b.into.changes, b.done = concat(append([][]changes.Change{b.into.changes}, b.done...)...), nil
}

// collect waits for the oldest parts, until only some are left running.
func (b *batch) collect(left int) {
	for ; len(b.running) > left; b.running = b.running[1:] {
		part := <-b.running[0]
		b.done, b.into.unshipped = append(b.done, part.changes), append(b.into.unshipped, part.unshipped...)
	}
}

func (b *batch) interpret(some []changes.Write) (part reading) {
	part.changes = make([]changes.Change, 0, len(some))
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
	if len(part.changes) < len(some) { // most writes of a real cluster are no change
		part.changes = append([]changes.Change(nil), part.changes...)
	}
	return part
}

// concat is slices.Concat. A long list does not fit into the gaps that garbage has left, so that memory is given back first.
func concat(parts ...[]changes.Change) []changes.Change {
	const long = 20_000
	n := 0
	for _, p := range parts {
		n += len(p)
	}
	if n > long {
		debug.FreeOSMemory()
	}
	return slices.Concat(parts...)
}
