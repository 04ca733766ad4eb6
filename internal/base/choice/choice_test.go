package choice

import (
	"reflect"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// table is evidence that is given pair by pair. Other relations are unknown.
type table struct {
	relations map[[2]int]Relation
	// changes has each copy's changes by users, if the copies were compared.
	changes []int64
}

func (e table) Relate(inner, outer int) Relation {
	if r, found := e.relations[[2]int{inner, outer}]; found {
		return r
	}
	return Unknown
}

func (e table) Lead(a, b int) (int64, bool) {
	if e.changes == nil {
		return 0, false
	}
	return e.changes[a] - e.changes[b], true
}

func TestChoose(t *testing.T) {
	type pairs = map[[2]int]Relation
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	members := []Copy{{Revision: 10}, {Revision: 20}, {Revision: 30}}
	abandoned, current := Copy{Revision: 90, Written: noon, Backup: true}, Copy{Revision: 50, Written: noon.Add(time.Hour), Backup: true}
	asMember := func(c Copy) Copy { c.Backup = false; return c }
	ofCluster := func(c Copy, uid string) Copy { c.Cluster = uid; return c }
	first, second := Result{Best: 0, Rivals: []int{1}, NeedsName: true}, Result{Best: 1, Rivals: []int{0}, NeedsName: true}
	for name, c := range map[string]struct {
		copies   []Copy
		evidence table
		want     Result
	}{
		"containment beats revisions":     {members[:2], table{relations: pairs{{1, 0}: Contained}}, Result{Best: 0}},
		"the first of equals":             {members[:2], table{relations: pairs{{1, 0}: Contained, {0, 1}: Contained}}, Result{Best: 0}},
		"no evidence":                     {members[:2], table{}, second},
		"more changes by users":           {members[:2], table{changes: []int64{2, 1}}, first},
		"unverified":                      {[]Copy{{Unverified: true}}, table{}, Result{NeedsName: true}},
		"by way of a third":               {members, table{relations: pairs{{0, 1}: ByPosition, {1, 2}: Presumed}}, Result{Best: 2}},
		"not by two presumptions":         {members, table{relations: pairs{{0, 1}: Presumed, {1, 2}: Presumed}}, Result{Best: 2, Rivals: []int{0}, NeedsName: true}},
		"unless they are backups":         {[]Copy{abandoned, current, {}}, table{relations: pairs{{0, 1}: Presumed, {1, 2}: Presumed}}, Result{Best: 2}},
		"a fork outweighs a detour":       {members, table{relations: pairs{{0, 1}: Contained, {1, 2}: Contained, {0, 2}: Forked}}, Result{Best: 2, Rivals: []int{0}, NeedsName: true}},
		"a circle":                        {members, table{relations: pairs{{0, 1}: Contained, {1, 2}: Contained, {2, 0}: Contained}}, Result{Best: 2, Rivals: []int{0, 1}, NeedsName: true}},
		"the more recent backup":          {[]Copy{abandoned, current}, table{changes: []int64{9, 1}}, second},
		"not if it is another cluster's":  {[]Copy{ofCluster(abandoned, "a"), ofCluster(current, "b")}, table{changes: []int64{9, 1}}, first},
		"a member that was left out":      {[]Copy{asMember(abandoned), current}, table{changes: []int64{9, 1}}, first},
		"the more recent, if uncompared":  {[]Copy{asMember(abandoned), current}, table{}, second},
		"the data that most copies share": {make([]Copy, 3), table{relations: pairs{{1, 2}: Contained, {2, 1}: Contained}}, second},
	} {
		got := Choose(c.copies, c.evidence)
		if len(got.Rivals) == 0 {
			got.Rivals = nil
		}
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestRelateObjects(t *testing.T) {
	// contents takes the revisions at which the objects a, b, c and d were created. 0 leaves one out.
	contents := func(revision int64, created ...int64) cluster.Known[cluster.Contents] {
		objects := cluster.ObjectDigests{}
		for i, r := range created {
			if key := string(rune('a' + i)); r > 0 {
				objects[key] = cluster.ObjectDigest{Key: key, UID: key, Created: r, Modified: r}
			}
		}
		return cluster.Is(cluster.Contents{Revision: revision, Objects: objects})
	}
	inner := contents(3, 2, 3)
	for name, c := range map[string]struct {
		outer     cluster.Known[cluster.Contents]
		mayFollow bool
		want      Relation
	}{
		"the same":                       {inner, false, Contained},
		"one more":                       {contents(4, 2, 3, 4), false, Contained},
		"one less":                       {contents(2, 2), true, Lacking},
		"another write at that revision": {contents(3, 2, 0, 3), true, Forked},
		"one replaced later":             {contents(5, 2, 0, 5), true, Presumed},
		"the same, at another position":  {contents(5, 2, 0, 5), false, Lacking},
		"only deleted later":             {contents(5, 2), true, Lacking},
		"nothing in common":              {contents(9, 0, 0, 8, 9), true, Lacking},
		"unread":                         {cluster.Unknown[cluster.Contents]("timed out"), true, Unknown},
	} {
		compared := Compare([]string{"inner", "outer"}, []cluster.Known[cluster.Contents]{inner, c.outer}, func(string, string) bool { return false })
		if got := RelateObjects(compared, "inner", "outer", c.mayFollow); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestMayFollow(t *testing.T) {
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	earlier := Copy{Cluster: "a", Revision: 50, Exact: true, Term: 3, Index: 100, Written: noon}
	for name, c := range map[string]struct {
		change func(*Copy)
		want   bool
	}{
		"the same":                     {func(*Copy) {}, true},
		"a revision for each entry":    {func(c *Copy) { c.Revision, c.Index = 60, 110 }, true},
		"more revisions than entries":  {func(c *Copy) { c.Revision, c.Index = 61, 110 }, false},
		"unless its revision is vague": {func(c *Copy) { c.Revision, c.Index, c.Exact = 61, 110, false }, true},
		"no position":                  {func(c *Copy) { c.Revision, c.Term, c.Index = 900, 0, 0 }, true},
		"no term":                      {func(c *Copy) { c.Term = 0 }, true},
		"a lower revision":             {func(c *Copy) { c.Revision, c.Index = 49, 0 }, false},
		"a lower term":                 {func(c *Copy) { c.Term = 2 }, false},
		"a lower index":                {func(c *Copy) { c.Index = 99 }, false},
		"a slow clock":                 {func(c *Copy) { c.Written = noon.Add(-ClockLeeway) }, true},
		"written before":               {func(c *Copy) { c.Written = noon.Add(-ClockLeeway - 1) }, false},
		"an unknown cluster":           {func(c *Copy) { c.Cluster = "" }, true},
		"no cluster":                   {func(c *Copy) { c.Cluster = ClusterOf("", 2) }, false},
	} {
		later := earlier
		if c.change(&later); later.MayFollow(earlier) != c.want {
			t.Errorf("%s: want %t", name, c.want)
		}
	}
}

func TestClusterOf(t *testing.T) {
	if unwritten, empty, named := ClusterOf("", 1), ClusterOf("", 2), ClusterOf("uid", 2); unwritten != "" || empty != NoNamespace || named != "uid" {
		t.Errorf("got %q, %q and %q; want none, NoNamespace and the UID", unwritten, empty, named)
	}
}

func TestSupersedes(t *testing.T) {
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	earlier, bumped := Copy{Cluster: "a", Revision: 50, Written: noon}, int64(1_000_000_040)
	for c, want := range map[Copy]bool{
		{Cluster: "a", Revision: bumped, Written: noon}:                 true,
		{Cluster: "a", Revision: 90, Written: noon}:                     false,
		{Cluster: "b", Revision: bumped, Written: noon}:                 false,
		{Cluster: "a", Revision: bumped, Written: noon.Add(-time.Hour)}: false,
	} {
		if c.Supersedes(earlier) != want {
			t.Errorf("%+v: want %t", c, want)
		}
	}
}
