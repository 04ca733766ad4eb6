package cluster

// TermStart is the first entry of a term in a log. Of the oldest term that a log tells
// it may be a later one.
type TermStart struct {
	Term uint64 `json:"term"`
	From uint64 `json:"from"`
	// Sum is a checksum of the term's first request, once that was committed. Requests
	// carry numbers of their own: two with one sum are one.
	Sum uint32 `json:"sum,omitempty"`
}

// TermAt gives the term of an entry; 0 when the log does not tell.
func (l Log) TermAt(index uint64) uint64 {
	term := uint64(0)
	for _, t := range l.Terms {
		if t.From <= index && index <= l.LastIndex {
			term = t.Term
		}
	}
	return term
}
