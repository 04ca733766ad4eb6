package walstream

import "slices"

// Guards works out which writes of a log took effect, because a log has requests instead of results. It takes the
// first write to a key to have succeeded. The zero value is ready for use.
type Guards struct {
	// Limit is the number of keys at which all are forgotten, or 0. Conflicting writes are close together.
	Limit int

	keys   map[string]keyState
	ranges []Write
}

// keyState is what the writes so far tell of a key. If neither exists nor isGone is true, both are possible.
type keyState struct {
	// replaced is the highest revision that a write has replaced.
	replaced       int64
	exists, isGone bool
}

// Knows reports whether an earlier write has affected a key.
func (g *Guards) Knows(key string) bool {
	_, known := g.state(key)
	return known
}

func (g *Guards) state(key string) (k keyState, known bool) {
	if k, known = g.keys[key]; !known {
		k.isGone = slices.ContainsFunc(g.ranges, func(r Write) bool { return r.Covers(key) })
	}
	return k, known || k.isGone
}

// Admit takes the log's next write, and reports whether it can have taken effect.
func (g *Guards) Admit(w Write) bool {
	if isFull := g.Limit > 0 && len(g.keys) >= g.Limit; isFull || g.keys == nil {
		g.keys, g.ranges = map[string]keyState{}, nil
	}
	if len(w.End) > 0 {
		g.deleteRange(w)
		return true
	}
	key := string(w.Key)
	last, known := g.state(key)
	if !last.admits(w) {
		return false
	}
	mayBeStale := !known && w.Guard > 0
	g.keys[key] = keyState{replaced: max(last.replaced, w.Guard), exists: !w.Delete, isGone: w.Delete && !mayBeStale}
	return true
}

// admits reports whether a write's condition can have held. A stale one names a revision that was replaced before.
func (k keyState) admits(w Write) bool {
	switch {
	case w.Guard == 0:
		return !k.exists
	case w.Guard > 0:
		return !k.isGone && w.Guard > k.replaced
	}
	return !k.isGone || !w.Delete
}

func (g *Guards) deleteRange(w Write) {
	g.ranges = append(g.ranges, Write{Key: slices.Clone(w.Key), End: slices.Clone(w.End)})
	for key, k := range g.keys {
		if w.Covers(key) {
			g.keys[key] = keyState{replaced: k.replaced, isGone: true}
		}
	}
}
