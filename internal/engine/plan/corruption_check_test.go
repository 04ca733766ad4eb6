package plan

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

func failedCheckLog() []cluster.LogFacts {
	return []cluster.LogFacts{{Component: "etcd", Signs: cluster.Is([]cluster.LogMatch{{Cause: cluster.CauseCorrupt}})}}
}

// failedCheck returns a cluster where m1 and m2 differ, and m3 has failed the corruption check.
func failedCheck(c cluster.HashComparison) cluster.Facts {
	w := hashed(1, 2, 0).Dead("m3")
	w.Node("m3").Logs = failedCheckLog()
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

// blockedMajority returns a cluster in which m3 runs without a quorum, and some of the others have failed the corruption check.
func blockedMajority(failed ...string) *stories.World {
	w := stories.Serving().Dead("m1", "m2").NoQuorum("m3")
	for _, name := range failed {
		w.Node(name).Logs = failedCheckLog()
	}
	return w
}

func TestAMinorityThatBlocksTheOthersStartsLast(t *testing.T) {
	problems := map[string]bool{}
	for want, w := range map[string]*stories.World{
		"stop-member@m3 start-member@m1 start-member@m2 await-quorum@m1-majority start-member@m3 await-quorum@m1": blockedMajority("m1", "m2"),
		"start-member@m1 start-member@m2 await-quorum@m1":                                                         blockedMajority("m1"), // m2 may match m3
	} {
		d := diagnose.Diagnose(w.Facts)
		p, err := Build(w.Facts, d, Choices{Case: "c", Token: "t"})
		var steps []string
		for _, s := range p.Steps {
			if slices.Contains([]action.Kind{action.KindStopMember, action.KindStartMember, action.KindAwaitQuorum}, s.Action.Kind()) {
				steps = append(steps, string(s.ID))
			}
		}
		if got := strings.Join(steps, " "); err != nil || got != want || !p.OnlyStarts() {
			t.Errorf("got %q, %v; want only %q", got, err, want)
		}
		problems[d.Problem()] = true
	}
	if len(problems) != 2 {
		t.Errorf("got the problems %v; a blocked majority after a plain start must get its own plan", problems)
	}
}

func TestABlockedMajorityIsNotStartedWithoutCommittedWrites(t *testing.T) {
	w := blockedMajority("m1", "m2")
	log := &w.Member("m3").Disk.Value.Log.Value
	log.LastIndex++
	log.Commit = log.LastIndex
	d := diagnose.Diagnose(w.Facts)
	p, err := Build(w.Facts, d, Choices{Case: "c", Token: "t"})
	if err != nil || p.Source.ID != "survivor:m3" {
		t.Errorf("got the source %q, %v; want a rebuild from m3", p.Source.ID, err)
	}
}
