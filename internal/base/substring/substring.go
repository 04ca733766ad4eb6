// Package substring searches a long text for many strings, most of which it does not contain.
package substring

import "strings"

const (
	gramLength = 4
	hashBits   = 17
	// minIndexed is the length below which searching a text is cheaper than indexing it.
	minIndexed = 2 << 10
)

// Index records which sequences of four bytes occur in a text.
type Index struct {
	text string
	seen *[1 << hashBits]bool // by hash; nil for a short text
}

// NewIndex indexes a text in one pass.
func NewIndex(text string) Index {
	if len(text) < minIndexed {
		return Index{text: text}
	}
	seen := new([1 << hashBits]bool)
	var gram uint32
	for i := range len(text) {
		gram = gram<<8 | uint32(text[i])
		seen[hash(gram)] = true
	}
	return Index{text, seen}
}

// Contains is strings.Contains, but it rules out most absent strings without reading the text.
func (x Index) Contains(s string) bool {
	if x.seen != nil {
		var gram uint32
		for i := range len(s) {
			gram = gram<<8 | uint32(s[i])
			if i >= gramLength-1 && !x.seen[hash(gram)] {
				return false
			}
		}
	}
	return strings.Contains(x.text, s)
}

// hash is Knuth's multiplicative hash.
func hash(gram uint32) uint32 { return gram * 2654435761 >> (32 - hashBits) }
