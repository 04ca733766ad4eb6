package plan

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/diagnose"
	"github.com/salvor-project/salvor/internal/run/action"
)

// failedCheck returns a cluster where m1 and m2 differ, and m3 has failed the corruption check.
func failedCheck(c cluster.HashComparison) cluster.Facts {
	w := hashed(1, 2, 0).Dead("m3")
	w.Node("m3").Logs = []cluster.LogFacts{{Component: "etcd", Signs: cluster.Is([]cluster.Sign{{Cause: cluster.SaidCorrupt}})}}
	w.M("m3").HashComparison = &c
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

func TestFailedCheckReplacesOnlyAMemberThatDiffersFromAll(t *testing.T) {
	for name, c := range map[string]struct {
		hashes  cluster.HashComparison
		replace bool
	}{
		"none is comparable": {cluster.HashComparison{}, false},
		"one is comparable":  {cluster.HashComparison{Different: []string{"m1"}}, false},
		"it matches both":    {cluster.HashComparison{Same: []string{"m1", "m2"}}, false},
		"it matches neither": {cluster.HashComparison{Different: []string{"m1", "m2"}}, true},
	} {
		f := failedCheck(c.hashes)
		d := diagnose.Diagnose(f)
		p, err := Build(f, d, Choices{Case: "c", Token: "t"})
		replaces := slices.ContainsFunc(p.Steps, func(s Step) bool { _, ok := s.Action.(action.RemoveMember); return ok })
		if err != nil || replaces != c.replace || d.Next != "salvor recover" {
			t.Errorf("%s: replaces is %t, want %t; next is %q, the error is %v", name, replaces, c.replace, d.Next, err)
		}
	}
}
