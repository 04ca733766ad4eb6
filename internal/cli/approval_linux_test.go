package cli

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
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
		program, person := openTerminal(t)
		var output bytes.Buffer
		a := &app{in: program, out: io.Discard, err: &output, lang: c.lang}
		go func() {
			for line := range strings.Lines(c.typed) {
				_, _ = io.WriteString(person, line)
				time.Sleep(50 * time.Millisecond)
			}
		}()
		none := diagnose.Loss{Revisions: cluster.Is(int64(0)), Proven: true}
		_, err := a.approve(t.Context(), plan.Plan{Loss: none}, approval{})
		if (err == nil) != c.agreed || err != nil && !errors.Is(err, errDeclined) {
			t.Errorf("input %q: got error %v, want approved = %t", c.typed, err, c.agreed)
		}
		for _, s := range c.says {
			if !strings.Contains(output.String(), s) {
				t.Errorf("input %q: output lacks %q: %s", c.typed, s, output.String())
			}
		}
	}
}

// TestRefusalSuggestsNextStep checks that a refusal gives its reason and the next command, in
// each language.
func TestRefusalSuggestsNextStep(t *testing.T) {
	for lang, want := range map[string][]string{
		"en": {"salvor refuses to act", "not currently valid", "→ Check the clock, then renew", "`salvor certs renew`", "/c/x"},
		"zh": {"Salvor 拒绝执行", "证书", "→ 先核对时钟", "`salvor certs renew`", "诊断结果保存在 /c/x"},
	} {
		w := stories.Named("certs-expired").World
		d := diagnose.Diagnose(w.Facts)
		_, err := plan.Build(w.Facts, d, plan.Choices{Case: "c", Token: "t"})
		if !errors.Is(err, plan.ErrRefused) {
			t.Fatal(err)
		}
		var output bytes.Buffer
		a := &app{out: io.Discard, err: &output, lang: lang, output: "text"}
		a.printError(a.refusal(err, d, casefile.Directory{Dir: "/c/x"}), codeFindings)
		for _, s := range want {
			if !strings.Contains(output.String(), s) {
				t.Errorf("%s: output lacks %q:\n%s", lang, s, output.String())
			}
		}
	}
}
