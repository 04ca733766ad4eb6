package vault

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault/target"
)

// TestLeftovers covers every rule by which Collect deletes. A name that ends in ~ is a partial
// upload. "lock" has expired and "LOCK" has not.
func TestLeftovers(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	v := &Vault{cfg: Config{Now: func() time.Time { return now }}}
	long := strings.NewReplacer("lock", lockName(now.Add(-time.Second), "a"), "LOCK", lockName(now, "b"), "manifest", manifestName, "drop", dropName)
	for name, x := range map[string]struct {
		has, goes               string
		recent, alive, deserted bool
	}{
		"complete backup":                    {has: "part manifest"},
		"committed, lock expired":            {has: "part manifest lock", goes: "lock"},
		"committed, lock active":             {has: "part manifest LOCK"},
		"one of two locks active":            {has: "part manifest lock LOCK"},
		"marked for deletion, left to Prune": {has: "part manifest drop lock"},
		"partial deletion marker":            {has: "part manifest drop~ lock"},
		"committed, with a partial upload":   {has: "part part2~ manifest lock", goes: "lock"},
		"an orphan":                          {has: "part", deserted: true},
		"an orphan with a partial marker":    {has: "part drop~"},
		"interrupted prune":                  {has: "part drop", goes: "part drop", recent: true, alive: true},
		"stale upload":                       {has: "part~ lock", goes: "part lock"},
		"recently written upload":            {has: "part~ lock", recent: true},
		"upload with an active lock":         {has: "part~ LOCK"},
		"upload whose process is gone":       {has: "part~ LOCK", goes: "part LOCK", recent: true, deserted: true},
		"upload that Complete can finish":    {has: "part~ lock", alive: true, deserted: true},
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
			t.Errorf("%s: with %q, got deletions %q, want %q", name, x.has, got, x.goes)
		}
	}
}

func TestLockExpiry(t *testing.T) {
	for name, want := range map[string]bool{"lock.17.a.json": true, "lock.17": false, "lock.soon.a.json": false, "17.a.json": false} {
		if ends, is := lockExpiry(name); is != want || is && ends.Unix() != 17 {
			t.Errorf("%s: got %d, %v; want ok=%v", name, ends.Unix(), is, want)
		}
	}
}
