package demo

import "slices"

// history is the sequence of values that the writer has attempted to write to one key. Before the
// first, the key does not exist.
type history struct{ states []state }

// state is one attempted write: the digest of its value, and whether etcd acknowledged it.
type state struct {
	sha   string
	acked bool
}

// try records an attempt to write the value with the given digest.
func (h *history) try(sha string) {
	if n := len(h.states); n > 0 && h.states[n-1].sha == sha {
		return // the same write, sent again
	}
	h.states = append(h.states, state{sha: sha})
}

// ack marks the newest state with the given digest as acknowledged, and reports whether there is one.
func (h *history) ack(sha string) bool {
	i := h.find(sha)
	if i < 0 {
		return false
	}
	h.states[i].acked = true
	return true
}

// find returns the index of the newest state with the given digest, or -1. An absent key, whose digest
// is "", matches no state.
func (h *history) find(sha string) int {
	for i, s := range slices.Backward(h.states) {
		if s.sha == sha {
			return i
		}
	}
	return -1
}

// compare checks a key's current digest ("" if it does not exist) against the history. lost is the
// number of acknowledged writes after that state. foreign is true if the value was never written.
func (h *history) compare(sha string) (lost int, foreign bool) {
	at := h.find(sha)
	return h.ackedAfter(at), sha != "" && at < 0
}

func (h *history) ackedAfter(at int) int {
	n := 0
	for _, s := range h.states[at+1:] {
		if s.acked {
			n++
		}
	}
	return n
}

// fallBack discards the states after the one with the given digest, once they have been counted as
// lost, so that the history continues from there. It does not change whether that state was
// acknowledged.
func (h *history) fallBack(sha string) {
	h.states = h.states[:h.find(sha)+1]
}
