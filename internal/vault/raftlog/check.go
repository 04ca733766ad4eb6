package raftlog

import (
	"context"
	"errors"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// FaultKind says why entries cannot be replayed.
type FaultKind int

// The kinds of faults.
const (
	// Lost entries were shipped, but their segments are missing or damaged.
	Lost FaultKind = iota
	// NotShipped entries were gone from etcd's WAL before an agent could ship them.
	NotShipped
	// WrongKey entries are encrypted for other keys than the expected ones.
	WrongKey
	// Diverged is an entry from a different history than the entry after it.
	Diverged
	// ReadFailed entries may be intact, but the target returned an error.
	ReadFailed
)

// Fault is a range of entries that cannot be replayed from a target.
type Fault struct {
	Span
	Kind FaultKind
	// Why is the cause.
	Why i18n.Text
}

// Text describes the fault.
func (f Fault) Text() i18n.Text {
	return i18n.Textf("entries %d to %d: %s", f.First, f.Last, f.Why)
}

func (f Fault) String() string { return f.Text().String() }

// Keys are the keys that Check expects to decrypt the log. The zero value checks only signatures,
// digests and the chain.
type Keys struct {
	// Recipients are fingerprints that every encrypted block must list. Blocks that list
	// none pass, because older agents did not record them.
	Recipients []string
	// Decrypter, if set, must decrypt every block.
	Decrypter *crypt.Decrypter
}

// check returns the fault of a block, if it has one.
func (keys Keys) check(blk block) (Fault, bool) {
	f := Fault{Span: Span{blk.First, blk.Last}, Kind: WrongKey}
	isUnlisted := func(recipient string) bool { return !slices.Contains(blk.Recipients, recipient) }
	if len(blk.Recipients) > 0 && slices.ContainsFunc(keys.Recipients, isUnlisted) {
		f.Why = i18n.Textf("they are not encrypted for every recipient in salvor.yaml")
		return f, true
	}
	if keys.Decrypter == nil {
		return f, false
	}
	_, err := blk.open(keys.Decrypter)
	if errors.Is(err, crypt.ErrKey) {
		f.Why = i18n.Textf("they are encrypted for another key")
	} else if err != nil {
		f.Why = i18n.ErrorText(err)
	}
	return f, err != nil
}

// Check reads a span of a timeline from one target, as a replay would, and returns the
// faults in order. listed are the target's segments. A damaged segment is not a fault if
// other segments on the target hold its entries. A ReadFailed fault ends the check.
func (s *Store) Check(ctx context.Context, t target.Target, listed Segments, timeline Timeline, span Span, keys Keys) (faults []Fault) {
	r := s.Reader(listed, timeline)
	r.only = t
	add := func(f Fault) { // clips f to the span, and joins it to an adjacent fault of the same kind
		f.Span = Span{max(f.First, span.First), min(f.Last, span.Last)}
		if n := len(faults) - 1; n >= 0 && faults[n].Kind == f.Kind && faults[n].Last+1 >= f.First {
			faults[n].Last = f.Last
		} else {
			faults = append(faults, f)
		}
	}
	var previous Header
	for next := span.First; next <= span.Last; {
		blocks, failed := r.find(ctx, next)
		if failed != nil {
			f := r.skipUnreadable(failed, span.Last)
			add(f)
			next = f.Last + 1
			continue
		}
		for _, blk := range blocks {
			if blk.First > span.Last {
				break
			}
			n := len(faults) - 1
			followsLost := n >= 0 && faults[n].Kind == Lost && faults[n].Last+1 == blk.First
			if followsLost && blk.Gap != "" { // the block records why those entries were never shipped
				faults[n].Kind = NotShipped
				faults[n].Why = i18n.Verbatim(blk.Gap)
			}
			isChained := blk.First == previous.Last+1 && blk.Prev != "" && previous.Sum != ""
			if isChained && blk.Prev != previous.Sum {
				add(Fault{Span: Span{previous.Last, previous.Last}, Kind: Diverged, Why: i18n.ErrorText(ErrChain)})
			}
			if f, found := keys.check(blk); found {
				add(f)
			}
			previous, next = blk.Header, blk.Last+1
		}
		next = max(next, blocks[0].Last+1)
	}
	return faults
}

// skipUnreadable returns the fault that begins at an unreadable entry, and drops the segments that
// failed. The fault ends before the next segment, or at last.
func (r *Reader) skipUnreadable(e *EntryError, last uint64) Fault {
	f := Fault{Span: Span{e.Index, last}, Kind: Lost, Why: i18n.Textf("their segments are missing")}
	isListed := slices.ContainsFunc(r.Segments, func(one Segment) bool { return one.Has(e.Index) })
	if i := slices.IndexFunc(e.Errs, func(err error) bool { return errors.Is(err, ErrBad) }); i >= 0 {
		f.Why = i18n.ErrorText(e.Errs[i])
	} else if isListed {
		f.Kind = ReadFailed
		f.Why = i18n.ErrorText(e.Errs[0])
		return f
	}
	r.Segments = r.store.Without(r.Segments, e)
	if i := slices.IndexFunc(r.Segments, func(one Segment) bool { return one.First > e.Index }); i >= 0 {
		f.Last = min(last, r.Segments[i].First-1)
	}
	return f
}
