package caserun

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/test/pty"
)

// TestApprovalPrompt answers the prompt on a real terminal, in each language: "y" repeats the
// prompt, "yes" approves and "no" declines.
func TestApprovalPrompt(t *testing.T) {
	for _, c := range []struct {
		lang, typed string
		agreed      bool
		says        []string
	}{
		{"en", "yes\n", true, []string{"Type yes: "}},
		{"en", "y\nyes\n", true, []string{"Type yes: ", "Type yes in full to continue"}},
		{"en", "y\nno\n", false, []string{"in full"}},
		{"en", "no\n", false, nil},
		{"zh", "y\nyes\n", true, []string{"请输入 yes", "请完整输入 yes"}},
	} {
		program, person := pty.Open(t)
		var output bytes.Buffer
		sess := &session.Session{UI: &console.UI{In: program, Out: io.Discard, Err: &output, Lang: c.lang}}
		go func() {
			for line := range strings.Lines(c.typed) {
				_, _ = io.WriteString(person, line)
				time.Sleep(50 * time.Millisecond)
			}
		}()
		none := selection.Loss{Revisions: cluster.Is(int64(0)), Proven: true}
		_, err := approve(t.Context(), sess.UI, plan.Plan{Loss: none}, Approval{})
		if (err == nil) != c.agreed || err != nil && !errors.Is(err, console.ErrDeclined) {
			t.Errorf("input %q: got error %v, want approved = %t", c.typed, err, c.agreed)
		}
		for _, s := range c.says {
			if !strings.Contains(output.String(), s) {
				t.Errorf("input %q: output lacks %q: %s", c.typed, s, output.String())
			}
		}
	}
}

// TestPromptShowsThePlanWithJSON checks that -o json does not hide the plan from the operator who
// is asked to approve it.
func TestPromptShowsThePlanWithJSON(t *testing.T) {
	program, person := pty.Open(t)
	var stdout, stderr bytes.Buffer
	ui := &console.UI{In: program, Out: &stdout, Err: &stderr, Lang: "en", Format: "json"}
	p := plan.Plan{ID: "09d99d19", Loss: selection.Loss{Revisions: cluster.Is(int64(0)), Proven: true}}
	for name, approver := range map[string]workflow.Approver{"plan": Approver(ui, TextOut(ui), Approval{}), "files": FilesApprover(ui, false)} {
		stderr.Reset()
		_, _ = io.WriteString(person, "no\n")
		_, err := approver(t.Context(), p)
		if !errors.Is(err, console.ErrDeclined) || !strings.Contains(stderr.String(), p.ID) || stdout.Len() > 0 {
			t.Errorf("%s: got error %v, stdout %q and stderr %q, want a declined plan on stderr only", name, err, stdout.String(), stderr.String())
		}
	}
}
