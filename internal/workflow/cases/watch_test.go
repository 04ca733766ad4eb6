package cases

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// statusAt returns a case whose entries were all journaled in the given second.
func statusAt(name string, second int64, entries ...casefile.Entry) Status {
	for i := range entries {
		entries[i].Seq, entries[i].At = int64(i+1), time.Unix(second, 0)
	}
	return Status{Case: casefile.Case{Name: name, Journal: entries}}
}

func TestMergeKeepsLongestJournal(t *testing.T) {
	short, long := statusAt("a", 1, began()), statusAt("a", 1, began(), ended())
	for name, c := range map[string]struct {
		local, mirrored Status
		wantMirror      string
	}{
		"mirror is longer": {short, long, "hm1"},
		"local is longer":  {long, short, ""},
		"same length":      {long, long, ""},
	} {
		c.mirrored.Mirror = "hm1"
		if got := Merge([]Status{c.local}, []Status{c.mirrored}); len(got) != 1 || got[0].Mirror != c.wantMirror {
			t.Errorf("%s: got %+v, want one case with Mirror %q", name, got, c.wantMirror)
		}
	}
}

// The running case is the oldest, and does not count towards the limit.
func TestMergeListsRunningCasesAndThenTheNewest(t *testing.T) {
	running := statusAt("000", 1)
	running.Running = true
	local, mirrored, want := []Status{running}, []Status(nil), []string{"000"}
	for i := 1; i <= MaxWatched+2; i += 2 {
		local = append(local, statusAt(fmt.Sprintf("%03d", i), 1))
		mirrored = append(mirrored, statusAt(fmt.Sprintf("%03d", i+1), 1))
	}
	for i := range MaxWatched {
		want = append(want, fmt.Sprintf("%03d", 2*len(mirrored)-i))
	}
	var got []string
	for _, s := range Merge(local, mirrored) {
		got = append(got, s.Name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMergeMarksRollbacks(t *testing.T) {
	const first, second = "a-rollback-1", "a-rollback-2"
	original := statusAt("a", 5, began())
	for name, c := range map[string]struct {
		others     []Status
		rollback   string
		rolledBack bool
	}{
		"finished":                  {[]Status{statusAt(first, 6, began(), ended())}, first, true},
		"finished by a slow clock":  {[]Status{statusAt(first, 4, began(), ended())}, first, true},
		"interrupted":               {[]Status{statusAt(first, 6, began())}, first, false},
		"failed":                    {[]Status{statusAt(first, 6, began(), failed())}, first, false},
		"finished, then another":    {[]Status{statusAt(first, 6, began(), ended()), statusAt(second, 7, began())}, first, true},
		"interrupted, then another": {[]Status{statusAt(first, 6, began()), statusAt(second, 7, began(), ended())}, second, true},
		"not started":               {others: []Status{statusAt(first, 6)}},
		"original resumed since":    {others: []Status{statusAt(first, 4, began())}},
		"of another case":           {others: []Status{statusAt("ab-rollback-1", 6, began(), ended())}},
		"a cleanup":                 {others: []Status{statusAt("a-cleanup-1", 6, began(), ended())}},
	} {
		all := Merge([]Status{original}, c.others)
		if got := all[len(all)-1]; got.Name != "a" || got.Rollback != c.rollback || got.RolledBack != c.rolledBack {
			t.Errorf("%s: got case %s with %q, %v; want case a with %q, %v", name, got.Name, got.Rollback, got.RolledBack, c.rollback, c.rolledBack)
		}
	}
}
