package backup

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/collect"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

func TestEvidenceOfGoingBack(t *testing.T) {
	const same, other, bump = cluster.ID(0xa), cluster.ID(0xb), cluster.RevisionBump
	end := historyEnd{LeftHistory: cluster.LeftHistory{Revision: 80}, clusterID: same.String(), entry: catalog.RaftEntry{Index: 100, Sum: "ours"}}
	at := func(id cluster.ID, index uint64, revision int64) cluster.LiveMember {
		return cluster.LiveMember{ClusterID: id, Index: index, Revision: revision}
	}
	for name, c := range map[string]struct {
		trace collect.Trace
		want  bool
	}{
		"idle":                               {collect.Trace{Live: at(same, 100, 80), Sum: "ours"}, false},
		"the entry was purged":               {collect.Trace{Live: at(same, 900, 500)}, false},
		"the backup records no digest":       {collect.Trace{Live: at(same, 900, 500), Start: 1}, false},
		"reverted":                           {collect.Trace{Live: at(same, 99, 80)}, true},
		"reverted, by the revision alone":    {collect.Trace{Live: at(same, 100, 79)}, true},
		"reverted and written to":            {collect.Trace{Live: at(same, 900, 500), Sum: "other", Start: 1}, true},
		"restored from the end":              {collect.Trace{Live: at(same, 5, 80), Start: 80}, false},
		"restored from the end, with a bump": {collect.Trace{Live: at(other, 5, bump+80), Start: bump + 80}, false},
		"restored from older data":           {collect.Trace{Live: at(other, 500, 500), Start: 79}, true},
		"restored with a bump, and purged":   {collect.Trace{Live: at(other, 5, bump+79)}, true},
		"restored with a bump, same ID":      {collect.Trace{Live: at(same, 500, bump+500), Start: bump + 79}, true},
		"restored with another bump":         {collect.Trace{Live: at(other, 5, 7e6), Start: 7e6, Bumped: true}, true},
		"restored long ago":                  {collect.Trace{Live: at(other, 900, 500)}, false},
		"reverted to before a restore":       {collect.Trace{Live: at(other, 50, 30), Start: 1}, true},
	} {
		if got := end.isLackedBy(c.trace); got != c.want {
			t.Errorf("%s: lacks writes: %t, want %t", name, got, c.want)
		}
	}
	if end.unidentified = true; end.isLackedBy(collect.Trace{Live: at(other, 50, 30), Start: 1}) {
		t.Error("an unrelated etcd that has started empty is said to have gone back")
	}
}

func TestLineageInheritsTheRecord(t *testing.T) {
	const old, rebuilt = cluster.ID(0xa), cluster.ID(0xb)
	now := time.Now()
	taken := func(id cluster.ID, hoursAgo time.Duration, h catalog.History) catalog.Entry {
		return catalog.Entry{Trust: catalog.TrustConfigured,
			Manifest: catalog.Manifest{ID: hoursAgo.String(), Created: now.Add(-hoursAgo * time.Hour), Cluster: catalog.Cluster{ID: id.String()}, History: h}}
	}
	record := taken(old, 5, catalog.History{LeftBehind: []cluster.LeftHistory{{Backup: "lost"}}})
	forged, salvaged := taken(old, 1, catalog.History{}), taken(old, 1, catalog.History{})
	forged.Trust, salvaged.Manifest.Salvaged = catalog.TrustVault, true
	built := []cluster.ID{rebuilt}
	for name, c := range map[string]struct {
		later  catalog.Entry
		runs   cluster.ID
		builds cluster.Builds
		stands bool
	}{
		"accepted":                        {taken(old, 1, catalog.History{Accepted: now}), old, cluster.Builds{}, false},
		"a backup that missed the record": {taken(old, 1, catalog.History{}), old, cluster.Builds{}, true},
		"accepted during another backup":  {taken(old, 6, catalog.History{Accepted: now.Add(-6 * time.Hour)}), old, cluster.Builds{}, false},
		"accepted with a slow clock":      {taken(old, 9, catalog.History{After: now, Accepted: now}), old, cluster.Builds{}, false},
		"an uncompared backup":            {taken(old, 1, catalog.History{Uncompared: true}), old, cluster.Builds{}, true},
		"a salvaged backup":               {salvaged, old, cluster.Builds{}, true},
		"an untrusted backup":             {forged, old, cluster.Builds{}, true},
		"restored by hand":                {salvaged, rebuilt, cluster.Builds{}, true},
		"restored by Salvor":              {salvaged, rebuilt, cluster.Builds{Built: built, Shown: record.Manifest.History.LeftBehind}, false},
		"rebuilt without the vault":       {salvaged, rebuilt, cluster.Builds{Built: built}, true},
		"that restore was rolled back":    {taken(rebuilt, 1, catalog.History{}), old, cluster.Builds{Built: built, RolledBack: built}, true},
		"it was built before the event":   {salvaged, old, cluster.Builds{Built: []cluster.ID{old}}, true},
	} {
		l := Listing{entries: []catalog.Entry{c.later, record}, listedAt: now}
		if got := len(l.Lineage(retention.Home{ClusterID: c.runs.String()}, c.builds).Recorded()) > 0; got != c.stands {
			t.Errorf("%s: the record stands: %t, want %t", name, got, c.stands)
		}
	}
}
