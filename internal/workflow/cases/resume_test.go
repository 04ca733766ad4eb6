package cases

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/casefile"
)

func TestSyncJournal(t *testing.T) {
	// Each entry names the copy of the journal that it was written to.
	entries := func(n int, by string) []casefile.Entry {
		return slices.Repeat([]casefile.Entry{{Event: casefile.EventBegan, By: by}}, n)
	}
	for name, c := range map[string]struct {
		local   int
		mirrors map[string]int
		change  func(*fixture)
		want    string
		length  int
	}{
		"no mirrors":          {local: 1, want: "local", length: 1},
		"no local journal":    {mirrors: map[string]int{"hm2": 1}, want: "hm2", length: 1},
		"longest mirror wins": {local: 1, mirrors: map[string]int{"hm1": 2, "hm2": 3, "hm3": 2}, want: "hm2", length: 3},
		"no longer mirror":    {local: 2, mirrors: map[string]int{"hm1": 1, "hm2": 2}, want: "local", length: 2},
		"mirror of another plan": {local: 1, want: "local", length: 1, change: func(f *fixture) {
			f.mirror("hm1", caseName, slices.Repeat([]casefile.Entry{{Event: casefile.EventBegan, Plan: "other"}}, 2)...)
		}},
		"damaged mirror and unreachable host": {local: 1, mirrors: map[string]int{"hm2": 3, "hm3": 2}, want: "hm3", length: 2, change: func(f *fixture) {
			f.damage(f.mirror("hm1", caseName), casefile.JournalFile)
			f.disconnect("hm2")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			f.journal(f.dir, entries(c.local, "local")...)
			for host, n := range c.mirrors {
				f.mirror(host, caseName, entries(n, host)...)
			}
			if c.change != nil {
				c.change(f)
			}
			f.must(SyncJournal(t.Context(), f.fleet(), f.dir, f.plan))
			got, err := casefile.ReadJournal(f.dir.Path(casefile.JournalFile))
			if err != nil || len(got) != c.length || got[0].By != c.want {
				t.Errorf("got %+v, %v; want %d entries from %s", got, err, c.length, c.want)
			}
		})
	}
}

func TestSyncJournalReportsDamagedLocalJournal(t *testing.T) {
	f := newFixture(t)
	f.damage(f.dir, casefile.JournalFile)
	f.mirror("hm1", caseName, began())
	checkRefused(t, SyncJournal(t.Context(), f.fleet(), f.dir, f.plan), nil, "read journal")
}
