package caserun

import (
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/test/wait"
)

// TestBrowserConfirmsUnknownLossAndPods plays the console, and runs itself again as the job.
func TestBrowserConfirmsUnknownLossAndPods(t *testing.T) {
	p := plan.Plan{ID: "09d99d19", Loss: selection.Loss{UnknownPods: make([]selection.UnknownPod, 2)}}
	if ctx, finish := jobs.Attach(t.Context()); jobs.PromptOf(ctx) != nil {
		note, err := approve(ctx, new(console.UI), p, Approval{})
		t.Log(note)
		finish(err, err != nil)
		return
	}
	j, err := new(jobs.List).Start("prod", []string{"-test.v", "-test.run=^" + t.Name() + "$"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Cancel()
	wait.For(t, "the plan", func() bool { return j.State().Waiting() })
	if got := fmt.Sprint(j.State().Proposal.Questions); !strings.Contains(got, "type unknown") || !strings.Contains(got, "type end") {
		t.Errorf("got the questions %s, want one for the loss and one for the pods", got)
	}
	// Consecutive rejections differ, so that each wait sees its own.
	for _, tc := range [][2]string{{"yes end", "`unknown`"}, {"unknown yes", "`end`"}, {"end unknown", "`unknown`"}, {"unknown", "each question"}} {
		j.Answer(jobs.Answer{Plan: p.ID, Words: strings.Fields(tc[0])})
		wait.For(t, "the rejection of "+tc[0], func() bool { return strings.Contains(j.State().Rejected.String(), tc[1]) })
	}
	j.Answer(jobs.Answer{Plan: p.ID, Words: []string{" Unknown", "end"}})
	wait.For(t, "the job to end", func() bool { return !j.State().Alive() })
	if s := j.State(); !s.Approved || s.Err != nil || !strings.Contains(j.Output(), "web console: loss unknown, the end of 2 pods") {
		t.Errorf("got %+v and the output %q, want an approval of both", s, j.Output())
	}
}
