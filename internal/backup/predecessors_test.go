package backup

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

func TestContinues(t *testing.T) {
	current := raftlog.Current{Timeline: "000001-a-x", Start: 10}
	p := predecessors{Listing: Listing{
		entries:  []catalog.Entry{{Manifest: catalog.Manifest{Revision: 80, Log: catalog.LogPosition{Timeline: string(current.Timeline), Index: 100}}}},
		Segments: raftlog.Segments{{Timeline: current.Timeline, Span: raftlog.Span{First: 10, Last: 150}}},
	}}
	for name, c := range map[string]struct {
		at           raftPosition
		quorum, want bool
	}{
		"idle":                          {raftPosition{150, 80}, true, true},
		"advanced":                      {raftPosition{200, 180}, true, true},
		"lagging member":                {raftPosition{90, 70}, false, true},
		"restored, without a quorum":    {raftPosition{5, 80}, false, false},
		"restored":                      {raftPosition{20, 85}, true, false},
		"reverted behind the log":       {raftPosition{120, 90}, true, false},
		"restored, and then written to": {raftPosition{200, 275}, true, false},
		"restored with a revision bump": {raftPosition{200, 1e9}, true, false},
		"restored from an older backup": {raftPosition{200, 60}, true, false},
	} {
		if got := p.continuesTimeline(current, c.at, c.quorum); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestHistoryBeginsAfterItsPredecessors(t *testing.T) {
	now, old, restored := time.Now(), catalog.Cluster{ID: "a"}, catalog.Cluster{ID: "b"}
	ahead := now.Add(time.Hour) // the clock was set back since
	p := predecessors{Listing: Listing{entries: []catalog.Entry{{Manifest: catalog.Manifest{Cluster: old, Created: ahead}}}}}
	first := p.history(restored, now, true)
	if !first.Began.After(ahead) || !first.Accepted.After(ahead) {
		t.Errorf("%+v is not after %s", first, ahead)
	}
	if !first.After.After(ahead) {
		t.Errorf("the backup is ordered at %s, before its predecessor of %s", first.After, ahead)
	}
	p.entries = []catalog.Entry{{Manifest: catalog.Manifest{Cluster: restored, Created: now, History: first}}}
	if next := p.history(restored, now, false); !next.Began.Equal(first.Began) || !next.Accepted.Equal(first.Accepted) {
		t.Errorf("the next backup has %+v, want %+v", next, first)
	}
}
