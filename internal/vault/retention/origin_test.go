package retention_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// taken returns a proven backup of an etcd cluster at a site, taken some hours after the first.
// Its ID is the cluster's followed by the hours, and its timeline is named as the cluster.
func taken(cluster, site string, hours int, changes ...func(*catalog.Manifest)) catalog.Entry {
	e := proven(entry(fmt.Sprint(cluster, hours), hoursIn(hours), int64(hours)), 4)
	e.Manifest.Cluster.ID, e.Manifest.Log.Timeline = cluster, cluster
	if site != "" {
		e.Manifest.Members = []catalog.Member{{PeerURLs: []string{site}}}
	}
	for _, change := range changes {
		change(&e.Manifest)
	}
	return e
}

func hoursIn(n int) time.Time { return night.Add(time.Duration(n-1000) * hour) }

func TestOrigins(t *testing.T) {
	type backups = []catalog.Entry
	type origins = []retention.Origin
	const own, moved, contested, foreign = retention.Own, retention.Moved, retention.Contested, retention.Foreign
	accepted := func(m *catalog.Manifest) { m.History.Accepted = m.Created }
	otherUID := func(m *catalog.Manifest) { m.Cluster.KubeSystemUID = "v" }
	marked := func(m *catalog.Manifest) { m.Missing = []catalog.Note{{Code: catalog.OtherCluster}} }
	salvaged := func(m *catalog.Manifest) { m.Salvaged = true }
	began := func(hours int) func(*catalog.Manifest) {
		return func(m *catalog.Manifest) { m.History.Began = hoursIn(hours) }
	}
	for name, c := range map[string]struct {
		backups     backups
		logEnd      int // of cluster p, in hours
		site, holds string
		want        origins
	}{
		"restored in place":                 {backups{taken("p", "a", 0), taken("q", "a", 2)}, 1, "a", "", origins{own, own}},
		"salvaged after a restore":          {backups{taken("p", "a", 0), taken("q", "a", 2), taken("p", "a", 3, salvaged)}, 0, "a", "", origins{own, own, own}},
		"restored with the clock set back":  {backups{taken("p", "a", 5), taken("q", "a", 2, began(7))}, 6, "a", "", origins{own, own}},
		"rolled back":                       {backups{taken("p", "a", 0), taken("q", "a", 2)}, 3, "a", "", origins{own, retention.Abandoned}},
		"readdressed":                       {backups{taken("p", "a", 0), taken("p", "b", 2)}, 0, "b", "", origins{own, own}},
		"restoring onto new hosts":          {backups{taken("p", "a", 0)}, 0, "b", "", origins{own}},
		"moved":                             {backups{taken("p", "a", 0), taken("q", "b", 2)}, 0, "b", "", origins{moved, own}},
		"moved, after the log ended":        {backups{taken("p", "a", 0), taken("q", "b", 2)}, 1, "c", "", origins{moved, own}},
		"moved and accepted":                {backups{taken("p", "a", 0), taken("q", "b", 2, accepted)}, 0, "c", "", origins{moved, own}},
		"moved long ago":                    {backups{taken("p", "a", 0), taken("q", "b", 2), taken("q", "b", 500)}, 0, "", "", origins{moved, own, own}},
		"moved or rehearsed":                {backups{taken("p", "a", 0), taken("q", "b", 2)}, 0, "c", "", origins{contested, contested}},
		"moved a week ago":                  {backups{taken("p", "a", 0), taken("q", "b", 2), taken("q", "b", 170)}, 0, "", "", origins{moved, own, own}},
		"restored, seen from new hosts":     {backups{taken("p", "a", 0), taken("q", "a", 2)}, 0, "b", "", origins{own, own}},
		"no peer URLs before a restore":     {backups{taken("p", "", 0), taken("q", "a", 2)}, 0, "", "", origins{own, own}},
		"no peer URLs after a restore":      {backups{taken("p", "a", 0), taken("q", "", 2)}, 0, "a", "", origins{own, own}},
		"no peer URLs at all":               {backups{taken("p", "", 0), taken("q", "", 2)}, 0, "a", "", origins{own, own}},
		"rehearsal, with production's data": {backups{taken("p", "a", 0), taken("r", "b", 2)}, 3, "b", "p", origins{own, foreign}},
		"rehearsal":                         {backups{taken("p", "a", 0), taken("r", "b", 2)}, 0, "a", "", origins{own, foreign}},
		"rehearsal that was accepted":       {backups{taken("p", "a", 0), taken("r", "b", 2, accepted)}, 0, "a", "", origins{own, foreign}},
		"rehearsal, seen from new hosts":    {backups{taken("p", "a", 0), taken("r", "b", 2), taken("r", "b", 9)}, 3, "c", "", origins{own, foreign, foreign}},
		"rehearsal, seen from its hosts":    {backups{taken("p", "a", 0), taken("r", "b", 2)}, 3, "b", "", origins{contested, contested}},
		"rehearsal, seen from its data":     {backups{taken("p", "a", 0), taken("r", "b", 2)}, 3, "b", "r", origins{foreign, own}},
		"rehearsal, then production's move": {backups{taken("p", "a", 0), taken("r", "b", 2), taken("q", "b", 4)}, 3, "b", "", origins{moved, foreign, own}},
		"rehearsal outlives a restore":      {backups{taken("p", "a", 0), taken("r", "b", 2), taken("q", "a", 4), taken("r", "b", 5)}, 0, "a", "", origins{own, foreign, own, foreign}},
		"rehearsal at the same addresses":   {backups{taken("p", "a", 0), taken("r", "a", 2), taken("r", "a", 9)}, 3, "a", "", origins{contested, contested, contested}},
		"rehearsal in an old vault":         {backups{taken("p", "", 0), taken("r", "", 2)}, 3, "a", "", origins{own, retention.Abandoned}},
		"rehearsal of an old backup":        {backups{taken("p", "", 0), taken("r", "b", 2)}, 0, "a", "", origins{contested, contested}},
		"production accepted":               {backups{taken("p", "a", 0), taken("r", "b", 2), taken("p", "a", 3, accepted)}, 0, "a", "", origins{own, foreign, own}},
		"accepted, the rehearsal goes on":   {backups{taken("p", "a", 0), taken("r", "b", 2), taken("p", "a", 3, accepted), taken("r", "b", 4)}, 0, "c", "", origins{own, foreign, own, foreign}},
		"accepted at the same addresses":    {backups{taken("p", "a", 0), taken("r", "a", 2), taken("p", "a", 3, accepted), taken("r", "a", 4)}, 0, "a", "", origins{own, retention.Abandoned, own, retention.Abandoned}},
		"the fork accepted":                 {backups{taken("p", "a", 0), taken("r", "a", 2), taken("r", "a", 4, accepted)}, 3, "a", "", origins{own, own, own}},
		"first backups pruned":              {backups{taken("r", "b", 2), taken("r", "b", 9), taken("p", "a", 8, began(0))}, 0, "a", "", origins{foreign, foreign, own}},
		"second cluster":                    {backups{taken("p", "a", 0), taken("s", "b", 2, otherUID, accepted)}, 3, "a", "", origins{own, foreign}},
		"second cluster, from its hosts":    {backups{taken("p", "a", 0), taken("s", "b", 2, otherUID, accepted)}, 3, "b", "", origins{foreign, own}},
		"empty cluster on the new hosts":    {backups{taken("p", "a", 0), taken("e", "b", 2, otherUID, marked)}, 0, "b", "", origins{own, own}},
	} {
		ends, home := map[string]time.Time{}, retention.Home{ClusterID: c.holds}
		if c.logEnd > 0 {
			ends["p"] = hoursIn(c.logEnd)
		}
		if c.site != "" {
			home.PeerURLs = []string{c.site}
		}
		byID := retention.Origins(c.backups, ends, home, night)
		var got origins
		for _, e := range c.backups {
			got = append(got, byID[e.Manifest.ID])
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestARehearsalDisplacesNoBackup(t *testing.T) {
	all := []catalog.Entry{taken("old", "a", 0), taken("p", "a", 1), taken("p", "a", 3),
		taken("beside", "a", 2), taken("beside", "a", 4), taken("elsewhere", "b", 5), taken("elsewhere", "b", 6)}
	var got []string
	for _, v := range retention.Keep(all, retention.Policy{ProofLevel: 4}, night).Keep {
		got = append(got, v.Backup)
	}
	if diff := cmp.Diff([]string{"elsewhere6", "beside4", "p3"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestExcludedOrigins(t *testing.T) {
	for origin, want := range map[retention.Origin]bool{retention.Own: false, retention.Moved: false, retention.Contested: false, retention.Foreign: true, retention.Abandoned: true} {
		if got := origin.Excluded(); got != want {
			t.Errorf("origin %d: excluded is %t, want %t", origin, got, want)
		}
	}
}

func TestGroups(t *testing.T) {
	renamed := func(m *catalog.Manifest) { m.Cluster.Name = "new" }
	for name, c := range map[string]struct {
		second catalog.Entry
		want   int
	}{
		"restored in place":       {taken("q", "a", 2), 1},
		"restored elsewhere":      {taken("q", "b", 2), 2},
		"no peer URLs":            {taken("q", "", 2), 1},
		"renamed and readdressed": {taken("p", "b", 2, renamed), 1},
	} {
		if got := len(retention.Groups([]catalog.Entry{taken("p", "a", 0), c.second}, night)); got != c.want {
			t.Errorf("%s: got %d groups, want %d", name, got, c.want)
		}
	}
}
