package datadir

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAGapNamesTheEntriesThatAreMissing(t *testing.T) {
	l := &walLog{runs: []run{{base: 10}}}
	if err := gap(l, 7); err == nil || !strings.Contains(err.Error(), "entries 8 to 10 ") {
		t.Errorf("behind entry 7: %v", err)
	}
	if err := gap(l, 10); err != nil {
		t.Errorf("behind entry 10: %v", err)
	}
}

func TestAppliedEntriesAreCountedByKind(t *testing.T) {
	r := Report{Commit: 2}
	for i, k := range []kind{kindMembership, kindV2, kindV2} {
		r.count(k, entryRef{index: uint64(i + 1)})
	}
	if got := fmt.Sprint(r.Applied, r.AboveCommit, r.Membership, r.V2); got != "3 1 1 2" {
		t.Errorf("applied, above the commit, of members, of v2: %s", got)
	}
}

func TestAPathThatIsNotThereYetHasTheDeviceAboveIt(t *testing.T) {
	dir := t.TempDir()
	if got, want := deviceOf(filepath.Join(dir, "a", "b")), deviceOf(dir); got != want || want == 0 || want == deviceOf(os.DevNull) {
		t.Errorf("device %d, that of its folder is %d", got, want)
	}
}

// TestASalvageKnowsWhatLiesAhead: the entries behind the db, and the bytes to read and write.
func TestASalvageKnowsWhatLiesAhead(t *testing.T) {
	s := layOut(t, seeds(t, ".db")[1], seeds(t, ".wal")[1])
	p, err := openPages(s.DB)
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	rest, err := tailOf(t.Context(), s, p)
	if err != nil {
		t.Fatal(err)
	}
	var announced int64
	r, err := Salvage(t.Context(), s, filepath.Join(t.TempDir(), "image"), func(_, total int64) {
		if announced == 0 {
			announced = total
		}
	})
	if err != nil || r.Applied == 0 || rest.left() != r.Applied {
		t.Fatalf("%d entries were left and %d applied, %v", rest.left(), r.Applied, err)
	}
	if read, written := p.size+rest.bytes, int64(p.meta.end)*int64(p.meta.pageSize)+rest.bytes; announced != read+written {
		t.Errorf("%d bytes were announced, %d are read and %d written", announced, read, written)
	}
	for next, want := range map[uint64]int{0: 0, r.LastIndex: 1, r.LastIndex + 5: 0} {
		if rest.next = next; rest.left() != want {
			t.Errorf("from entry %d of %d on, %d are left", next, r.LastIndex, rest.left())
		}
	}
}
