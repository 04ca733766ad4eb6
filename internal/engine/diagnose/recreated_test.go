package diagnose_test

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// m1 and m2 started empty. m3 is stopped and has another cluster ID.
func TestDataLeftBehindUnderOtherClusterID(t *testing.T) {
	type dir = *cluster.DataDir
	onlyItsLog := func(whole bool) func(dir) {
		return func(d dir) {
			d.DB, d.Log.Value.FromBootstrap, d.Log.Value.RevisionsBeyondDB = cluster.Unknown[cluster.DB]("gone"), whole, 30
		}
	}
	for name, x := range map[string]struct {
		change   func(dir)
		revision string // the revision that is reported, or "" for no finding
	}{
		"written with the others":     {func(dir) {}, "80"},
		"from the first entry on":     {func(d dir) { d.Log.Value.FromBootstrap = true }, "80"},
		"with one other":              {func(d dir) { d.DB.Value.Members = d.DB.Value.Members[1:] }, "80"},
		"alone":                       {func(d dir) { d.DB.Value.Members = d.DB.Value.Members[2:] }, ""},
		"its db lists no members":     {func(d dir) { d.DB.Value.Members = nil }, "80"},
		"never written to":            {func(d dir) { d.DB.Value.Revision = 1 }, ""},
		"restored and not started":    {func(d dir) { d.Log.Value.Restored = d.Log.Value.LastIndex }, ""},
		"a complete WAL without a db": {onlyItsLog(true), "31"},
		"the end of a WAL":            {onlyItsLog(false), ""},
	} {
		w := stories.Serving().Dead("m3")
		w.Member("m1").Disk.Value.Log.Value.FromBootstrap = true
		w.Member("m3").Disk.Value.ClusterID = cluster.Is(cluster.ID(0xbad))
		x.change(&w.Member("m3").Disk.Value)
		all := diagnose.Diagnose(w.Facts).Findings
		i := slices.IndexFunc(all, func(f rules.Finding) bool { return f.Code == rules.DataLeftBehind })
		if (i >= 0) != (x.revision != "") || i >= 0 && !slices.Contains(all[i].Text.Args, x.revision) {
			t.Errorf("%s: want revision %q: %v", name, x.revision, all)
		}
	}
}
