package substring

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestContainsAgreesWithStrings(t *testing.T) {
	for _, size := range []int{0, 3, minIndexed - 1, minIndexed} {
		b := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(b) // never fails
		text := string(b)
		index := NewIndex(text)
		for from := range size + 1 {
			for to := from; to <= min(from+8, size); to++ {
				for _, s := range []string{text[from:to], text[from:to] + "x"} {
					if got, want := index.Contains(s), strings.Contains(text, s); got != want {
						t.Fatalf("%q in %d bytes: got %v, want %v", s, size, got, want)
					}
				}
			}
		}
	}
}
