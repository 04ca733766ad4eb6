package cluster

import "slices"

// TermStart is the first entry of a term in a WAL. For the oldest term in the WAL, it may be a later
// entry of that term.
type TermStart struct {
	Term uint64 `json:"term"`
	From uint64 `json:"from"`
	// Sum is a checksum of the term's first request, once that is committed. Requests have unique IDs,
	// so equal checksums mean the same request.
	Sum uint32 `json:"sum,omitempty"`
}

// RequestSample identifies the committed request at one index of a WAL.
type RequestSample struct {
	// Index is the raft index of the request.
	Index uint64 `json:"index"`
	// Sum is its checksum.
	Sum uint32 `json:"sum"`
}

// TermAt returns the term of the entry at index, or 0 if the WAL does not record it.
func (l Log) TermAt(index uint64) uint64 {
	term := uint64(0)
	for _, t := range l.Terms {
		if t.From <= index && index <= l.LastIndex {
			term = t.Term
		}
	}
	return term
}

// Confirms reports whether l has the last request that earlier identifies by a checksum, and reaches the
// entries that earlier has committed since. Equal terms and indexes show less: a restore uses them again.
func (l Log) Confirms(earlier Log) bool {
	committed := min(earlier.Commit, earlier.LastIndex)
	if own, other := l.TermAt(committed), earlier.TermAt(committed); l.LastIndex < committed || own != other && own > 0 && other > 0 {
		return false
	}
	var last TermStart
	for _, t := range earlier.Terms {
		if t.Sum != 0 {
			last = t
		}
	}
	if n := len(earlier.Samples); n > 0 && earlier.Samples[n-1].Index >= last.From {
		return slices.Contains(l.Samples, earlier.Samples[n-1])
	}
	return last.Sum != 0 && slices.ContainsFunc(l.Terms, func(t TermStart) bool { return t.Term == last.Term && t.Sum == last.Sum })
}
