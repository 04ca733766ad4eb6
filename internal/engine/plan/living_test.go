package plan_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// deleted lets members live on files that are gone: their next restart ends them.
func deleted(w *stories.World, ns ...string) *stories.World {
	for _, n := range ns {
		w.M(n).Disk = cluster.Is(cluster.DataDir{Path: "/d/" + n, State: cluster.DirAbsent})
	}
	return w
}

// listing gives every member a list with more in it.
func listing(w *stories.World, more ...cluster.MemberEntry) *stories.World {
	for _, n := range []string{"m1", "m2", "m3"} {
		if l := &w.M(n).Live; l.OK {
			l.Value.Members.Value = append(slices.Clone(l.Value.Members.Value), more...)
		}
	}
	return w
}

// since has a member that runs and says nothing run for a time.
func since(w *stories.World, n string, d time.Duration) *stories.World {
	silent(w, cluster.ReasonSilent, n)
	w.M(n).Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 5, Since: w.Facts.At.Add(-d)})
	return w
}

// busy has everything on a member's machine wait for a CPU.
func busy(w *stories.World, n string) *stories.World {
	w.Node(n).Pressure.Value.CPU.Value.Some = 95
	return w
}

// TestTheLivingAreLeftAlone: what would take the last quorum, or a member that may be
// well, is refused; the same with one vote more is done.
func TestTheLivingAreLeftAlone(t *testing.T) {
	elsewhere := cluster.MemberEntry{ID: 8, Name: "m8", PeerURLs: []string{"https://m8:2380"}, Learner: true}
	strangers := []cluster.MemberEntry{{ID: 7, Name: "m7", PeerURLs: []string{"https://m7:2380"}}, {ID: 8, Name: "m8", PeerURLs: []string{"https://m8:2380"}}}
	own := cluster.MemberEntry{ID: 8, PeerURLs: []string{"https://m3:2380"}, Learner: true}
	for name, x := range map[string]struct {
		world *stories.World
		want  error
		says  string
	}{
		"one of two that answer lives on deleted files": {deleted(stories.Serving().Unreached("m1"), "m3"), plan.ErrRefused, "which is no quorum"},
		"another machine's vote, which may be off":      {listing(deleted(stories.Serving(), "m3"), strangers[0]), plan.ErrRefused, "2 of 4 voters"},
		"one of three does":                             {deleted(stories.Serving(), "m3"), nil, ""},
		"somebody else's learner waits":                 {listing(stories.Serving().Gone("m3"), elsewhere), plan.ErrRefused, "one at a time"},
		"its own learner waits":                         {listing(stories.Serving().Gone("m3"), own), nil, ""},
		"started a moment ago":                          {since(stories.Serving(), "m3", 3*time.Minute-time.Second), plan.ErrUnseen, "reading its files"},
		"one waits for two stopped members":             {since(stories.Serving().Dead("m1", "m2"), "m3", time.Second), nil, ""},
		"all were started a moment ago":                 {since(since(since(stories.Serving(), "m1", 0), "m2", 0), "m3", 0), plan.ErrUnseen, "reading its files"},
		"a learner never started":                       {listing(stories.Serving().Gone("m3"), cluster.MemberEntry{ID: 8, Learner: true}), nil, ""},
		"started long ago":                              {since(stories.Serving(), "m3", 3*time.Minute), nil, ""},
		"its machine has no time for it":                {busy(since(stories.Control(), "m3", time.Hour), "m3"), plan.ErrUnseen, "had no time to answer"},
		"a quorum serves that Salvor cannot ask":        {since(since(stories.Serving(), "m2", time.Hour), "m3", time.Hour), plan.ErrUnseen, "only 1 of its 3 voters"},
		"so does one of five":                           {since(listing(stories.Serving(), strangers...), "m3", time.Hour), plan.ErrUnseen, "only 2 of its 5 voters"},
	} {
		d := diagnose.Diagnose(x.world.Facts)
		p, err := plan.Build(x.world.Facts, d, choices())
		if !errors.Is(err, x.want) || err != nil && !strings.Contains(err.Error(), x.says) {
			t.Errorf("%s: %s: %v, %d steps", name, d.Scenario, err, len(p.Steps))
		}
	}
}

// TestOrderOfTheLiving pins what is done to clusters that serve, and in which order.
func TestOrderOfTheLiving(t *testing.T) {
	learner := stories.Serving()
	learner.M("m3").Live.Value.Learner = true
	const prove = " await-quorum@m1 canary@m1"
	replace := func(n string) string {
		return strings.ReplaceAll(" stop-member@N remove-member@N set-aside@N add-learner@N start-member@N promote-learner@N", "N", n)
	}
	for name, x := range map[string]struct {
		world *stories.World
		want  string
	}{
		// A vote more before the one that still serves is stopped.
		"one is lost, one lives on deleted files": {deleted(stories.Serving().Gone("m3"), "m2"), "save-snapshot@m1" + replace("m3") + replace("m2") + prove},
		// With the vote that nobody casts, three of four would be needed.
		"a vote is promised to nobody": {deleted(stories.Serving().Promised(), "m3"), "save-snapshot@m1 remove-member@9" + replace("m3") + prove},
		"a learner has no vote yet":    {learner, "promote-learner@m3" + prove},
		"one hangs, two are stopped":   {since(stories.Serving().Dead("m1", "m2"), "m3", time.Hour), "start-member@m1 start-member@m2 stop-member@m3 start-member@m3" + prove},
		"one hangs":                    {since(stories.Serving(), "m3", time.Hour), "stop-member@m3 start-member@m3" + prove},
		// Nobody is left who could say that its content differs.
		"all stand, one had called itself corrupt": {stories.Control().Dead("m1", "m2", "m3").Said("m1", "etcd", cluster.SaidCorrupt, 3), "start-member@m1 start-member@m2 start-member@m3" + prove},
	} {
		d := diagnose.Diagnose(x.world.Facts)
		p, err := plan.Build(x.world.Facts, d, choices())
		var got []string
		for i, s := range p.Steps {
			if got = append(got, string(s.ID)); i > 0 && strings.HasPrefix(string(s.ID), "start-member@") && !slices.Contains(got, string(s.Needs[len(s.Needs)-1])) {
				t.Errorf("%s: %s waits for nothing before it", name, s.ID)
			}
		}
		if want := strings.Fields(x.want); err != nil || !slices.Equal(slices.DeleteFunc(got, func(s string) bool { return !slices.Contains(want, s) }), want) {
			t.Errorf("%s: %s: %v\ngot  %v\nwant %v", name, d.Scenario, err, got, want)
		}
	}
}
