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

// withDeletedFiles makes members run on deleted files, so that they cannot restart.
func withDeletedFiles(w *stories.World, ns ...string) *stories.World {
	for _, n := range ns {
		w.Member(n).Disk = cluster.Is(cluster.DataDir{Path: "/d/" + n, State: cluster.DirAbsent})
	}
	return w
}

// withExtraEntries adds entries to the member list of every running member.
func withExtraEntries(w *stories.World, more ...cluster.MemberEntry) *stories.World {
	for _, n := range []string{"m1", "m2", "m3"} {
		if l := &w.Member(n).Live; l.OK {
			l.Value.Members.Value = append(slices.Clone(l.Value.Members.Value), more...)
		}
	}
	return w
}

// silentFor makes a member unresponsive, with a process that was started d ago.
func silentFor(w *stories.World, n string, d time.Duration) *stories.World {
	silent(w, cluster.ReasonSilent, n)
	w.Member(n).Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 5, Since: w.Facts.At.Add(-d)})
	return w
}

// withCPUPressure puts a member's host under heavy CPU pressure.
func withCPUPressure(w *stories.World, n string) *stories.World {
	w.Node(n).Pressure.Value.CPU.Value.Some = 95
	return w
}

// A plan that would break the quorum, or stop a member that may be healthy, is refused. With one more
// voter, the same plan is allowed.
func TestLiveRepairProtectsQuorum(t *testing.T) {
	elsewhere := cluster.MemberEntry{ID: 8, Name: "m8", PeerURLs: []string{"https://m8:2380"}, Learner: true}
	strangers := []cluster.MemberEntry{{ID: 7, Name: "m7", PeerURLs: []string{"https://m7:2380"}}, {ID: 8, Name: "m8", PeerURLs: []string{"https://m8:2380"}}}
	own := cluster.MemberEntry{ID: 8, PeerURLs: []string{"https://m3:2380"}, Learner: true}
	for name, x := range map[string]struct {
		world *stories.World
		want  error
		says  string
	}{
		"one of two responding runs on deleted files": {withDeletedFiles(stories.Serving().Unreached("m1"), "m3"), plan.ErrRefused, "fewer than a quorum"},
		"an extra voter that may be down":             {withExtraEntries(withDeletedFiles(stories.Serving(), "m3"), strangers[0]), plan.ErrRefused, "2 of 4 voters"},
		"one of three runs on deleted files":          {withDeletedFiles(stories.Serving(), "m3"), nil, ""},
		"another learner exists":                      {withExtraEntries(stories.Serving().Gone("m3"), elsewhere), plan.ErrRefused, "etcd allows only one"},
		"its own learner exists":                      {withExtraEntries(stories.Serving().Gone("m3"), own), nil, ""},
		"started a moment ago":                        {silentFor(stories.Serving(), "m3", 3*time.Minute-time.Second), plan.ErrInsufficientFacts, "loading its data"},
		"one waits for two stopped members":           {silentFor(stories.Serving().Dead("m1", "m2"), "m3", time.Second), nil, ""},
		"all were started a moment ago":               {silentFor(silentFor(silentFor(stories.Serving(), "m1", 0), "m2", 0), "m3", 0), plan.ErrInsufficientFacts, "loading its data"},
		"a learner never started":                     {withExtraEntries(stories.Serving().Gone("m3"), cluster.MemberEntry{ID: 8, Learner: true}), nil, ""},
		"started long ago":                            {silentFor(stories.Serving(), "m3", 3*time.Minute), nil, ""},
		"its host is overloaded":                      {withCPUPressure(silentFor(stories.HealthyControlPlane(), "m3", time.Hour), "m3"), plan.ErrInsufficientFacts, "may only be slow"},
		"a quorum serves that Salvor cannot query":    {silentFor(silentFor(stories.Serving(), "m2", time.Hour), "m3", time.Hour), plan.ErrInsufficientFacts, "only 1 of its 3 voters"},
		"the same with five voters":                   {silentFor(withExtraEntries(stories.Serving(), strangers...), "m3", time.Hour), plan.ErrInsufficientFacts, "only 2 of its 5 voters"},
	} {
		d := diagnose.Diagnose(x.world.Facts)
		p, err := plan.Build(x.world.Facts, d, choices())
		if !errors.Is(err, x.want) || err != nil && !strings.Contains(err.Error(), x.says) {
			t.Errorf("%s: got %s, error %v, %d steps; want %v with %q", name, d.Scenario, err, len(p.Steps), x.want, x.says)
		}
	}
}

// The test pins the steps, and their order, for clusters that keep their identity.
func TestLiveRepairOrder(t *testing.T) {
	learner := stories.Serving()
	learner.Member("m3").Live.Value.Learner = true
	const prove = " await-quorum@m1 canary@m1"
	replace := func(n string) string {
		return strings.ReplaceAll(" stop-member@N remove-member@N set-aside@N add-learner@N start-member@N promote-learner@N", "N", n)
	}
	for name, x := range map[string]struct {
		world *stories.World
		want  string
	}{
		// A voter is added before the member that is still serving is stopped.
		"one is lost, one runs on deleted files": {withDeletedFiles(stories.Serving().Gone("m3"), "m2"), "save-snapshot@m1" + replace("m3") + replace("m2") + prove},
		// With the voter that never started, the quorum would be three of four.
		"a voter never started":      {withDeletedFiles(stories.Serving().AddUnstartedVoter(), "m3"), "save-snapshot@m1 remove-member@9" + replace("m3") + prove},
		"a learner needs promotion":  {learner, "promote-learner@m3" + prove},
		"one hangs, two are stopped": {silentFor(stories.Serving().Dead("m1", "m2"), "m3", time.Hour), "start-member@m1 start-member@m2 stop-member@m3 start-member@m3" + prove},
		"one hangs":                  {silentFor(stories.Serving(), "m3", time.Hour), "stop-member@m3 start-member@m3" + prove},
		// No running member is left that its data could differ from.
		"all stopped, one failed the corruption check": {stories.HealthyControlPlane().Dead("m1", "m2", "m3").Logged("m1", "etcd", cluster.CauseCorrupt, 3), "start-member@m1 start-member@m2 start-member@m3" + prove},
	} {
		d := diagnose.Diagnose(x.world.Facts)
		p, err := plan.Build(x.world.Facts, d, choices())
		var got []string
		for i, s := range p.Steps {
			if got = append(got, string(s.ID)); i > 0 && strings.HasPrefix(string(s.ID), "start-member@") && !slices.Contains(got, string(s.Needs[len(s.Needs)-1])) {
				t.Errorf("%s: %s does not depend on an earlier step", name, s.ID)
			}
		}
		if want := strings.Fields(x.want); err != nil || !slices.Equal(slices.DeleteFunc(got, func(s string) bool { return !slices.Contains(want, s) }), want) {
			t.Errorf("%s: %s: %v\ngot  %v\nwant %v", name, d.Scenario, err, got, want)
		}
	}
}
