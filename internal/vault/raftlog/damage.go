package raftlog

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// headerPrefix is how catalog.Sign begins every signed header.
const headerPrefix = "{\n  \"kind\": "

// verify returns the intact blocks of a segment, without those that repeat earlier entries,
// and the first problem that it finds. Blocks are signed one by one, so damage to one does
// not affect the others.
func (s *Store) verify(segment Segment, b []byte) (blocks []block, problem error) {
	var last uint64
	for len(b) > 0 {
		blk, rest, err := decode(b, s.Trusted)
		if err == nil && (blk.Cluster != s.Cluster || blk.Timeline != segment.Timeline) {
			err = i18n.Errorf("block belongs to cluster %s, timeline %s", blk.Cluster, blk.Timeline)
		}
		if err != nil {
			rest = nextBlock(b)
		} else if blk.Last > last {
			blocks, last = append(blocks, blk), blk.Last
		}
		problem, b = cmp.Or(problem, err), rest
	}
	run := runFrom(blocks, segment.First)
	switch {
	case segment.Damaged && len(run) > 0 && run[len(run)-1].Last == segment.Last:
		return run, nil // the damage is in another part of the object
	case problem != nil:
		return blocks, problem
	case len(run) == 0:
		return blocks, i18n.Errorf("entry %d is missing", segment.First)
	case run[len(run)-1].Last != segment.Last:
		return blocks, i18n.Errorf("segment unexpectedly ends at entry %d", run[len(run)-1].Last)
	}
	return run, nil
}

// nextBlock skips the damaged block at the start of b, whose length cannot be trusted.
func nextBlock(b []byte) []byte {
	const skip = 5 // the length field and the first byte of the header
	i := bytes.Index(b[min(skip, len(b)):], []byte(headerPrefix))
	if i < 0 {
		return nil
	}
	return b[i+1:] // b[skip+i:] is the header, and its length field is the four bytes before it
}

// runFrom returns the block that holds an entry, and those that follow it without a gap.
func runFrom(blocks []block, index uint64) []block {
	for len(blocks) > 0 && blocks[0].Last < index {
		blocks = blocks[1:]
	}
	for i, k := range blocks {
		if k.First > index {
			return blocks[:i]
		}
		index = k.Last + 1
	}
	return blocks
}

// intactParts describes each run of blocks in a damaged object as a segment.
func intactParts(one Segment, blocks []block) (parts Segments) {
	for len(blocks) > 0 {
		run := runFrom(blocks, blocks[0].First)
		part := Segment{Target: one.Target, Key: one.Key, Size: one.Size, Timeline: one.Timeline, Level: one.Level,
			Span: Span{run[0].First, run[len(run)-1].Last}, Damaged: true}
		for _, k := range run {
			for _, m := range k.Marks {
				part.widen(m.At)
			}
		}
		parts, blocks = append(parts, part), blocks[len(run):]
	}
	return parts
}

// Readable replaces the segments that this Store found damaged with their intact parts.
func (s *Store) Readable(all Segments) (readable Segments) {
	replaced := map[location]bool{}
	for _, one := range all {
		parts, damaged := s.replacements.Load(one.location())
		switch {
		case !damaged:
			readable = append(readable, one)
		case !replaced[one.location()]:
			readable = append(readable, parts.(Segments)...)
			replaced[one.location()] = true
		}
	}
	readable.sort()
	return readable
}

// EntryError reports an entry that no segment could supply.
type EntryError struct {
	Timeline Timeline
	Index    uint64
	// Errs has the error of each segment that was tried.
	Errs []error
}

// Text returns the message, followed by the error of each segment.
func (e *EntryError) Text() i18n.Text {
	return i18n.ErrorText(errors.Join(append([]error{i18n.Errorf("cannot read entry %d of the shipped log from any target", e.Index)}, e.Errs...)...))
}

func (e *EntryError) Error() string   { return e.Text().String() }
func (e *EntryError) Unwrap() []error { return e.Errs }

// Without is like Readable, but also drops the segments that contain e's entry, even if they
// failed for a reason other than damage.
func (s *Store) Without(all Segments, e *EntryError) Segments {
	return s.Readable(all).Where(func(one Segment) bool { return one.Timeline != e.Timeline || !one.Has(e.Index) })
}
