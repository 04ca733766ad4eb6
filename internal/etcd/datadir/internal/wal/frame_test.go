package wal

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// TestFlippedRecords flips every bit of every record's type, which the checksum does not cover, and
// the first bits of its checksum. No entry may change, and none may vanish unless damage is
// reported.
func TestFlippedRecords(t *testing.T) {
	for i, b := range seeds(t) {
		dir := t.TempDir()
		log, truth := entriesOf(t, dir, b)
		if len(truth) < 10 || len(log.Damage) > 0 {
			t.Fatalf("%d entries, damage %v", len(truth), log.Damage)
		}
		for off := int64(0); ; {
			f, err := ParseFrame(b, off)
			if err != nil {
				break
			}
			for bit := int64(8 * 8); bit < 14*8; bit++ { // after the length
				b[off+bit/8] ^= 1 << (bit % 8)
				log, got := entriesOf(t, dir, b)
				for index, e := range got {
					if truth[index] != e {
						t.Errorf("seed %d, record at %d, bit %d: entry %d changed; damage %v", i, off, bit, index, log.Damage)
					}
				}
				if len(log.Damage) == 0 && len(got) != len(truth) {
					t.Errorf("seed %d, record at %d, bit %d: %d entries of %d, and no damage", i, off, bit, len(got), len(truth))
				}
				b[off+bit/8] ^= 1 << (bit % 8)
			}
			off = f.End
		}
	}
}

// entriesOf reads b as a single-segment WAL.
func entriesOf(t *testing.T, dir string, b []byte) (*Log, map[uint64]string) {
	t.Helper()
	path := filepath.Join(dir, "0000000000000000-0000000000000000.wal")
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	l, err := Read(t.Context(), dir, false)
	if err != nil {
		t.Fatal(err)
	}
	entries := map[uint64]string{}
	for _, r := range l.runs {
		for i := r.base + 1; i <= r.last(); i++ {
			ref := r.at(i)
			e, err := l.parseEntryAt(b, ref)
			if err != nil {
				t.Fatal(err)
			}
			entries[ref.Index] = fmt.Sprint(ref.Term, e.Type, e.Data)
		}
	}
	return l, entries
}
