package choice

import (
	"fmt"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestCompare(t *testing.T) {
	type object = cluster.ObjectDigest
	// Both copies have the object "base", whose last write at revision 10 is their split.
	base := object{Key: "base", UID: "base", Created: 2, Modified: 10}
	x := func(uid string, created, modified int64, change ...func(*object)) []object {
		o := object{Key: "x", UID: uid, Created: created, Modified: modified}
		for _, f := range change {
			f(&o)
		}
		return []object{o}
	}
	edited, automatic, respecified := func(o *object) { o.Sum++ }, func(o *object) { o.Automatic = true }, func(o *object) { o.Generation++ }
	for name, c := range map[string]struct {
		own, other []object
		// The own copy ends at revision 20, and the other at otherRevision.
		otherRevision int64
		oneLog        bool
		want          string
	}{
		"the same":                      {x("u", 5, 5), x("u", 5, 5), 20, false, "split 10, +0 ~0 -0"},
		"a later shared write":          {x("u", 5, 12), x("u", 5, 12), 20, false, "split 12, +0 ~0 -0"},
		"created since":                 {x("u", 11, 11), nil, 10, false, "split 10, +1 ~0 -0"},
		"created by a controller":       {x("u", 11, 11, automatic), nil, 10, false, "split 10, +0 ~0 -0"},
		"edited since":                  {x("u", 5, 11, edited), x("u", 5, 5), 10, false, "split 10, +0 ~1 -0"},
		"written again unchanged":       {x("u", 5, 11), x("u", 5, 5), 10, false, "split 10, +0 ~0 -0"},
		"edited only in the other":      {x("u", 5, 10), x("u", 5, 21, edited), 21, false, "split 10, +0 ~0 -0"},
		"a status behind a newer spec":  {x("u", 5, 11, edited), x("u", 5, 21, respecified), 21, false, "split 10, +0 ~0 -0"},
		"recreated, with an older spec": {x("v", 11, 11, edited), x("u", 5, 5, respecified), 10, false, "split 10, +0 ~1 -0"},
		"a shared creation":             {x("u", 11, 15, edited), x("u", 11, 11), 11, false, "split 11, +0 ~1 -0"},
		"one revision, no UID":          {x("", 11, 15, edited), x("", 11, 11), 11, false, "split 10, +0 ~1 -0"},
		"deleted since":                 {nil, x("u", 10, 10), 10, false, "split 10, +0 ~0 -1"},
		"deleted by a controller":       {nil, x("u", 5, 5, automatic), 10, false, "split 10, +0 ~0 -0"},
		"created only in the other":     {nil, x("u", 21, 21), 21, false, "split 10, +0 ~0 -0"},
		"edited, and deleted elsewhere": {x("u", 10, 15), nil, 21, false, "split 10, +0 ~0 -0"},
		"another write at a revision":   {x("u", 5, 20, edited), x("u", 5, 20), 20, false, "split 10, +0 ~1 -0 forked"},
		"a creation that it must have":  {nil, x("u", 20, 25), 30, false, "split 10, +0 ~0 -0 forked"},
		"a creation that the other has": {x("u", 15, 18), nil, 15, false, "split 10, +1 ~0 -0 forked"},
		"one log on different data":     {x("u", 5, 5), nil, 15, true, "split 0, +1 ~0 -0 forked"},
		"one log on the same data":      {x("u", 11, 11), nil, 10, true, "split 10, +1 ~0 -0"},
	} {
		contents := func(revision int64, objects []object) cluster.Known[cluster.Contents] {
			all := cluster.ObjectDigests{base.Key: base}
			for _, o := range objects {
				all[o.Key] = o
			}
			return cluster.Is(cluster.Contents{Revision: revision, Objects: all})
		}
		unread := cluster.Unknown[cluster.Contents]("timed out")
		compared := Compare([]string{"own", "other", "unread"}, []cluster.Known[cluster.Contents]{contents(20, c.own), contents(c.otherRevision, c.other), unread},
			func(string, string) bool { return c.oneLog })
		own, _ := compared.Between("own", "other")
		got := fmt.Sprintf("split %d, +%d ~%d -%d", own.SharedRevision, own.Created.Count, own.Changed, own.Deleted)
		if own.Forked {
			got += " forked"
		}
		if got != c.want || len(compared.Pairs) != 2 || len(compared.Failed) != 1 {
			t.Errorf("%s: got %q, %d pairs and the failures %v; want %q, two pairs and one failure", name, got, len(compared.Pairs), compared.Failed, c.want)
		}
	}
}
