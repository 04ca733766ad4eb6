package gather

import (
	"errors"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/workflow"
)

func observationOf(w *stories.World) workflow.Observation {
	return workflow.Observation{Facts: w.Facts, Diagnosis: diagnose.Diagnose(w.Facts)}
}

// staleMessage returns the error and the hint for a stale plan.
func staleMessage(t *testing.T, was, is *stories.World, l i18n.Language) string {
	t.Helper()
	err := staleError(observationOf(was), observationOf(is), "salvor recover")
	var advice interface{ Hint() i18n.Text }
	if !errors.Is(err, workflow.ErrStale) || !errors.As(err, &advice) {
		t.Fatalf("got %v, want ErrStale with a hint", err)
	}
	return i18n.ErrorText(err).In(l) + "\n" + advice.Hint().In(l)
}

// The error for a stale plan lists each change once.
func TestStaleErrorListsChanges(t *testing.T) {
	all := stories.All()
	for _, c := range []struct{ was, is, want, not string }{
		{"member-lost", "majority-lost", "\n- m1: etcd is now running without quorum\n- the data would now come from survivor:m1\n", "m2: etcd"},
		{"member-lost", "stopped", "- new: m1 is not running; its files in /d/m1 are intact. (also: m2, m3)\n", "m2 is not running"},
		{"majority-lost", "healthy", "\n- m1, m2, m3: etcd is now serving\n", "no longer found"},
		{"majority-lost", "two-unreached", "- m2, m3: the state of etcd is now unknown", "no longer found"},
		{"no-space", "healthy", "- no longer found: ", "- now: "},
	} {
		if got := staleMessage(t, all[c.was].World, all[c.is].World, i18n.English); !strings.Contains(got, c.want) || strings.Contains(got, c.not) {
			t.Errorf("from %s to %s: want %q and no %q in\n%s", c.was, c.is, c.want, c.not, got)
		}
	}
}

// Between any two scenarios, the error lists specific changes instead of falling back on the summary.
func TestStaleErrorDescribesEveryChange(t *testing.T) {
	seen := map[string]workflow.Observation{}
	for name, s := range stories.All() {
		seen[name] = observationOf(s.World)
	}
	for _, from := range []string{"member-lost", "majority-lost", "all-lost", "stopped", "no-space"} {
		for to, is := range seen {
			if seen[from].Diagnosis.Fingerprint() == is.Diagnosis.Fingerprint() {
				continue
			}
			if got := staleError(seen[from], is, "salvor recover").Error(); strings.Contains(got, "- now: ") || strings.Count(got, "\n") > maxChanges+1 {
				t.Errorf("from %s to %s: %s", from, to, got)
			}
		}
	}
}

func TestStaleErrorDetectsCrashLoop(t *testing.T) {
	run := func(state string, restarts, exit int, seconds float64) cluster.Run {
		r := cluster.Run{Component: "etcd", State: state, Restarts: restarts}
		if seconds > 0 {
			r.Last = cluster.Is(cluster.RunEnd{Exit: exit, Seconds: seconds})
		}
		return r
	}
	with := func(w *stories.World, r cluster.Run) *stories.World {
		w.Facts.Hosts[1].Node.Containers = cluster.Is([]cluster.Run{r})
		return w
	}
	for name, c := range map[string]struct {
		before, now cluster.Run
		loops       bool
	}{
		"a pod in back-off":        {run("running", 4, 2, 1), run("exited", 4, 2, 1), true},
		"a unit between two runs":  {run("active/running", 0, 0, 0), run("activating/auto-restart", 7, 1, 0.2), true},
		"a unit that starts again": {run("activating/auto-restart", 7, 1, 0.2), run("activating/start", 8, 0, 0), true},
		"long runs, many exits":    {run("running", 0, 0, 0), run("exited", 3, 137, 200), true},
		"its first exit":           {run("running", 0, 0, 0), run("exited", 0, 2, 1), false},
		"restarts long ago":        {run("running", 9, 255, 9000), run("exited", 9, 137, 9000), false},
		"systemd has given up":     {run("active/running", 0, 0, 0), run("failed/failed", 5, 1, 0.2), false},
	} {
		was, is := with(stories.Serving(), c.before), with(stories.Serving().Dead("m2"), c.now)
		got := staleMessage(t, was, is, i18n.English)
		if strings.Contains(got, "- m2's etcd keeps restarting") != c.loops || strings.Contains(got, "m2 is not running") == c.loops || strings.Contains(got, "`salvor diagnose`") != c.loops {
			t.Errorf("%s: want a loop: %v; got\n%s", name, c.loops, got)
		}
		if got = staleMessage(t, was, is, i18n.Chinese); c.loops && (!strings.Contains(got, "m2 的 etcd 在反复重启") || !strings.Contains(got, "查明 etcd 为何退出")) {
			t.Errorf("%s in Chinese: %s", name, got)
		}
	}
	// A member that is serving has recovered from its crash loop.
	was, is := with(stories.Serving().Dead("m2"), run("exited", 4, 2, 1)), with(stories.Serving(), run("running", 9, 2, 1))
	if got := staleMessage(t, was, is, i18n.English); !strings.Contains(got, "- m2: etcd is now serving") || strings.Contains(got, "restarting") {
		t.Errorf("a member that serves again: %s", got)
	}
}
