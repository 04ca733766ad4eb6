package plan

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func failedCheckLog(at time.Time) []cluster.LogFacts {
	return []cluster.LogFacts{{Component: "etcd", Signs: cluster.Is([]cluster.LogMatch{{Cause: cluster.CauseCorrupt, Last: at}})}}
}

// failedCheck returns a cluster where m1 and m2 differ, and m3 has failed the corruption check.
func failedCheck(c cluster.HashComparison) cluster.Facts {
	w := hashed(1, 2, 0).Dead("m3")
	w.Node("m3").Logs = failedCheckLog(w.Facts.At)
	w.Member("m3").HashComparison = &c
	return w.Facts
}

func TestStoppedMemberBreaksATie(t *testing.T) {
	for intact, damaged := range map[string]string{"m1": "m2", "m2": "m1"} {
		f := failedCheck(cluster.HashComparison{Same: []string{intact}, Different: []string{damaged}})
		d, want := diagnose.Diagnose(f), "salvor restore survivor:"+intact
		_, err := Build(f, d, Choices{Case: "c", Token: "t"})
		if d.Next != want || !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("next is %q and the error is %v, want %q in both", d.Next, err, want)
		}
	}
}

func TestMemberThatMayPassTheCheckIsStarted(t *testing.T) {
	for name, hashes := range map[string]cluster.HashComparison{
		"none is comparable": {},
		"one is comparable":  {Different: []string{"m1"}},
		"it matches both":    {Same: []string{"m1", "m2"}},
	} {
		f := failedCheck(hashes)
		d := diagnose.Diagnose(f)
		p, err := Build(f, d, Choices{Case: "c", Token: "t"})
		replaces := slices.ContainsFunc(p.Steps, func(s Step) bool { _, ok := s.Action.(action.RemoveMember); return ok })
		if err != nil || replaces || d.Next != "salvor recover" {
			t.Errorf("%s: replaces is %t, next is %q, the error is %v", name, replaces, d.Next, err)
		}
	}
}

func TestNoMemberJoinsWhileTheDamagedOneIsUnknown(t *testing.T) {
	const choices = "`salvor restore survivor:m1`, `salvor restore survivor:m2`"
	ahead := hashed(1, 2, 0).Gone("m3")
	ahead.Member("m2").Live.Value.Revision += 1000
	ahead.Member("m1").Live.Value.Idle, ahead.Member("m2").Live.Value.Idle = true, true
	for name, c := range map[string]struct {
		facts cluster.Facts
		err   error
		want  string
	}{
		"it matches neither":  {failedCheck(cluster.HashComparison{Different: []string{"m1", "m2"}}), ErrRefused, choices},
		"a timeout":           {failedCheck(cluster.HashComparison{Error: "timeout"}), ErrInsufficientFacts, "(timeout); run `salvor recover --budget 5m`"},
		"a lasting error":     {failedCheck(cluster.HashComparison{Error: "I/O error"}), ErrInsufficientFacts, choices},
		"the third is lost":   {hashed(1, 2, 0).Gone("m3").Facts, ErrRefused, choices},
		"one has more writes": {ahead.Facts, ErrRefused, "`salvor restore survivor:m2` keeps"},
	} {
		d := diagnose.Diagnose(c.facts)
		_, err := Build(c.facts, d, Choices{Case: "c", Token: "t"})
		if advice := d.Allowed[0].Text.String(); !errors.Is(err, c.err) || !strings.Contains(err.Error()+advice, c.want) {
			t.Errorf("%s: got %v and the advice %q, want %q with %q", name, err, advice, c.err, c.want)
		}
	}
}

// m3 has been running without a quorum for ten minutes.
func TestAMajorityThatFailsTheCheckIsNotStartedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		failed []string
		ago    time.Duration
		edit   func(*stories.World)
		next   string
	}{
		"both have failed": {[]string{"m1", "m2"}, time.Minute, nil, "salvor restore survivor:m1"},
		"m2 has more entries": {[]string{"m1", "m2"}, time.Minute, func(w *stories.World) {
			log := &w.Member("m2").Disk.Value.Log.Value
			log.LastIndex++
			log.ReachIndex++
		}, "salvor restore survivor:m2"},
		"m2 is being restarted": {[]string{"m1", "m2"}, time.Minute, func(w *stories.World) {
			w.Member("m2").Process = cluster.Is(cluster.ProcessFacts{Running: true, PID: 7, Since: w.Facts.At.Add(-time.Second)})
		}, "salvor restore survivor:m1"},
		"m1 failed while m2 and m3 served": {[]string{"m2"}, time.Minute, func(w *stories.World) {
			w.Node("m1").Logs = failedCheckLog(w.Facts.At.Add(-5 * time.Minute))
			w.Member("m3").Disk.Value.Modified = w.Facts.At.Add(-2 * time.Minute)
		}, "salvor recover"},
		"m3's last write is unknown": {[]string{"m1", "m2"}, time.Minute, func(w *stories.World) {
			w.Member("m3").Disk.Value.Modified = time.Time{}
		}, "salvor recover"},
		"m2 may match m3":               {[]string{"m1"}, time.Minute, nil, "salvor recover"},
		"they failed before m3 started": {[]string{"m1", "m2"}, time.Hour, nil, "salvor recover"},
	} {
		w := stories.Serving().Dead("m1", "m2").NoQuorum("m3")
		w.Member("m3").Process.Value.Since = w.Facts.At.Add(-10 * time.Minute)
		w.Member("m3").Disk.Value.Modified = w.Facts.At.Add(-10 * time.Minute)
		for _, member := range c.failed {
			w.Node(member).Logs = failedCheckLog(w.Facts.At.Add(-c.ago))
		}
		if c.edit != nil {
			c.edit(w)
		}
		d := diagnose.Diagnose(w.Facts)
		_, err := Build(w.Facts, d, Choices{Case: "c", Token: "t"})
		refused := errors.Is(err, ErrRefused) && strings.Contains(err.Error(), c.next)
		if d.Next != c.next || refused == (c.next == "salvor recover") || err != nil && !refused {
			t.Errorf("%s: next is %q and the error is %v, want %q", name, d.Next, err, c.next)
		}
	}
}

// blockedBy lets a member run without a quorum for ten minutes, while others exit at the corruption check.
func blockedBy(w *stories.World, running string, failed ...string) *stories.World {
	w.Dead(failed...).NoQuorum(running)
	w.Member(running).Process.Value.Since = w.Facts.At.Add(-10 * time.Minute)
	w.Member(running).Disk.Value.Modified = w.Facts.At.Add(-10 * time.Minute)
	for _, member := range failed {
		w.Node(member).Logs = failedCheckLog(w.Facts.At.Add(-time.Minute))
	}
	return w
}

func TestOperatorChoosesIfTheOnlyOtherMemberFailsTheCheck(t *testing.T) {
	const choices = "`salvor restore survivor:m1`, `salvor restore survivor:m2`"
	staticPods := stories.ServingMembers("m1", "m2").WithPrograms()
	staticPods.Node("m2").Setup.Value.Programs[2].Since = time.Time{}
	for name, c := range map[string]struct {
		world *stories.World
		stop  string
	}{
		"two members":       {stories.ServingMembers("m1", "m2"), "stop etcd on both"},
		"the third is lost": {stories.Serving().Gone("m3"), "stop etcd on both"},
		"static pods":       {staticPods, "stop etcd on both"},
		"k3s":               {stories.ServingMembers("m1", "m2").AsServers(), "stop k3s on both"},
	} {
		w := blockedBy(c.world, "m1", "m2")
		d := diagnose.Diagnose(w.Facts)
		if next := d.Step.Supply.String(); !strings.Contains(next, choices) || !strings.Contains(next, c.stop) {
			t.Errorf("%s: next is %q, want %s and %q", name, next, choices, c.stop)
		}
		if !strings.HasPrefix(d.Summary.String(), "m2 fails etcd's corruption check") {
			t.Errorf("%s: the summary is %q", name, d.Summary)
		}
		if _, err := Build(w.Facts, d, Choices{Case: "c", Token: "t"}); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), choices) {
			t.Errorf("%s: got %v, want a refusal with %s", name, err, choices)
		}
	}
}

func TestUnobservedMemberMayBreakABlockedTie(t *testing.T) {
	unmounted := stories.Serving().Gone("m3")
	unmounted.Member("m3").Mount = cluster.Is(cluster.FileSystem{Expected: "/d", ExpectedBy: "/etc/fstab"})
	for want, w := range map[string]*stories.World{
		"First restore access to m3": stories.Serving().Unreached("m3"),
		"Mount the missing volume":   unmounted,
	} {
		if next := diagnose.Diagnose(blockedBy(w, "m1", "m2").Facts).Step.Supply.String(); !strings.HasPrefix(next, want) {
			t.Errorf("next is %q, want %q", next, want)
		}
	}
}

func TestBlockedTieIsRebuiltWithoutAHostThatIsGone(t *testing.T) {
	w := blockedBy(stories.Serving().Unreached("m3"), "m1", "m2")
	if advice := fmt.Sprint(diagnose.Diagnose(w.Facts).Allowed); !strings.Contains(advice, "add `--gone hm3` to the `salvor restore` command") {
		t.Errorf("got the advice %s", advice)
	}
	w.GivenUp("m3")
	if _, err := Build(w.Facts, diagnose.Diagnose(w.Facts), Choices{Case: "c", Token: "t", Source: "survivor:m2", Rewind: true}); err != nil {
		t.Error(err)
	}
}

// m1 has only just started, and has not finished its check.
func TestBlockedTieNamesTheMemberThatStartedFirst(t *testing.T) {
	w := blockedBy(stories.ServingMembers("m1", "m2", "m3", "m4", "m5").Gone("m5").NoQuorum("m1"), "m3", "m2", "m4")
	w.Member("m1").Process.Value.Since = w.Facts.At.Add(-time.Second)
	if got := diagnose.BlockedTie(w.Facts); !slices.Equal(got, []string{"m3", "m2"}) {
		t.Errorf("got %v, want m3 and m2", got)
	}
}
