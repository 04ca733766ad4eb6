package demo

// history is the sequence of values that the writer has attempted to write to one key. Before the
// first, the key does not exist.
type history struct{ states []state }

type state struct {
	sha   string
	acked bool
}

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

func (h *history) find(sha string) int {
	for i := len(h.states) - 1; i >= 0; i-- {
		if h.states[i].sha == sha {
			return i
		}
	}
	return -1
}

// compare checks a key's current digest ("" if it does not exist) against the history. lost is the
// number of acknowledged writes after that state. foreign is true if the value was never written.
func (h *history) compare(sha string) (lost int, foreign bool) {
	at := -1
	if sha != "" {
		if at = h.find(sha); at < 0 {
			return h.ackedAfter(-1), true
		}
	}
	return h.ackedAfter(at), false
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
	at := -1
	if sha != "" {
		at = h.find(sha)
	}
	h.states = h.states[:at+1]
}
