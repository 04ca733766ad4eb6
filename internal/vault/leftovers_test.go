package vault

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault/target"
)

// TestWhatMayGoOfAFolder is the whole rule by which Collect deletes. A name that ends in ~ is
// an unfinished upload; "lock" has ended and "LOCK" has not.
func TestWhatMayGoOfAFolder(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	v := &Vault{cfg: Config{Now: func() time.Time { return now }}}
	long := strings.NewReplacer("lock", lockName(now.Add(-time.Second), "a"), "LOCK", lockName(now, "b"), "manifest", manifestName, "drop", dropName)
	for name, x := range map[string]struct {
		has, goes               string
		recent, alive, deserted bool
	}{
		"a whole backup":                       {has: "part manifest"},
		"its lock that has ended":              {has: "part manifest lock", goes: "lock"},
		"its lock that has not":                {has: "part manifest LOCK"},
		"one of two locks has not":             {has: "part manifest lock LOCK"},
		"marked, and prune's to decide":        {has: "part manifest drop lock"},
		"half marked":                          {has: "part manifest drop~ lock"},
		"another upload beside it":             {has: "part part2~ manifest lock", goes: "lock"},
		"an orphan":                            {has: "part", deserted: true},
		"an orphan with half a mark":           {has: "part drop~"},
		"the rest of a prune":                  {has: "part drop", goes: "part drop", recent: true, alive: true},
		"an upload of long ago":                {has: "part~ lock", goes: "part lock"},
		"one that was written to lately":       {has: "part~ lock", recent: true},
		"one whose lock lasts":                 {has: "part~ LOCK"},
		"one whose process is gone":            {has: "part~ LOCK", goes: "part LOCK", recent: true, deserted: true},
		"one that can be finished from a copy": {has: "part~ lock", alive: true, deserted: true},
	} {
		l := &listing{objects: map[string]target.Object{}, partial: map[string]target.Object{}}
		o := target.Object{Modified: now.Add(-gracePeriod)}
		if x.recent {
			o.Modified = o.Modified.Add(time.Second)
		}
		for object := range strings.FieldsSeq(long.Replace(x.has)) {
			if begun, is := strings.CutSuffix(object, "~"); is {
				l.partial[begun] = o
			} else {
				l.objects[object] = o
			}
		}
		if got := v.leftovers(l, x.alive, func() bool { return x.deserted }); !slices.Equal(got, strings.Fields(long.Replace(x.goes))) {
			t.Errorf("%s: of %q go %q, want %q", name, x.has, got, x.goes)
		}
	}
}

func TestOnlyALocksNameTellsWhenItEnds(t *testing.T) {
	for name, want := range map[string]bool{"lock.17.a.json": true, "lock.17": false, "lock.soon.a.json": false, "17.a.json": false} {
		if ends, is := lockExpiry(name); is != want || is && ends.Unix() != 17 {
			t.Errorf("%s ends at %d: %v", name, ends.Unix(), is)
		}
	}
}
