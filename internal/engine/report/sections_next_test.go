package report

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestFollowUpsHaveTheCommandsOfTheirText(t *testing.T) {
	quoted := regexp.MustCompile("`(salvor [^`]*)`")
	for name, c := range goldenCases() {
		d := Report(c, Options{})
		if d.Outcome == OutcomeRefused || d.Outcome == OutcomeUndecided { // the advice of a diagnosis is only text
			continue
		}
		for _, step := range d.FollowUps {
			var want []string
			for _, m := range quoted.FindAllStringSubmatch(step.Text, -1) {
				want = append(want, m[1])
			}
			if !slices.Equal(step.Commands, want) {
				t.Errorf("%s: %q has the commands %q", name, step.Text, step.Commands)
			}
		}
	}
}

func TestAnnouncedLossIsSetOnlyBeforeARun(t *testing.T) {
	c := majorityPassed()
	if got := Report(c, Options{}).AnnouncedLoss; got != "" {
		t.Errorf("after the run: got %q", got)
	}
	c.Journal, c.Verdict = nil, nil
	d := Report(c, Options{})
	if d.AnnouncedLoss == "" || !strings.Contains(string(render(t, d.Markdown)), "If it runs: "+d.AnnouncedLoss) {
		t.Errorf("before the run: got %q", d.AnnouncedLoss)
	}
}
