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

// TestAsked sits before a real terminal and answers: y is asked again, the whole word
// agrees, no stops; and the question speaks the chosen language.
func TestAsked(t *testing.T) {
	for _, c := range []struct {
		lang, typed string
		agreed      bool
		says        []string
	}{
		{"en", "yes\n", true, []string{"Type yes: "}},
		{"en", "y\nyes\n", true, []string{"Type yes: ", "Type yes in full to agree"}},
		{"en", "y\nno\n", false, []string{"in full"}},
		{"en", "no\n", false, nil},
		{"zh", "y\nyes\n", true, []string{"请输入 yes", "请完整输入 yes"}},
	} {
		program, person := openTerminal(t)
		var said bytes.Buffer
		a := &app{in: program, out: io.Discard, err: &said, lang: c.lang}
		go func() {
			for line := range strings.Lines(c.typed) {
				_, _ = io.WriteString(person, line)
				time.Sleep(50 * time.Millisecond)
			}
		}()
		none := diagnose.Loss{Revisions: cluster.Is(int64(0)), Proven: true}
		_, err := a.approve(t.Context(), plan.Plan{Loss: none}, approval{})
		if (err == nil) != c.agreed || err != nil && !errors.Is(err, errDeclined) {
			t.Errorf("%q: %v", c.typed, err)
		}
		for _, s := range c.says {
			if !strings.Contains(said.String(), s) {
				t.Errorf("%q is answered without %q: %s", c.typed, s, said.String())
			}
		}
	}
}

// TestARefusalSaysWhatToDo: why, and the next command, in the language of who reads it.
func TestARefusalSaysWhatToDo(t *testing.T) {
	for lang, want := range map[string][]string{
		"en": {"salvor refuses to act", "not valid now", "→ Check the clock, then renew", "`salvor certs renew`", "/c/x"},
		"zh": {"salvor 拒绝操作", "证书", "→ 先核对时钟", "`salvor certs renew`", "诊断结果保存在 /c/x"},
	} {
		w := stories.Named("certs-expired").World
		d := diagnose.Diagnose(w.Facts)
		_, err := plan.Build(w.Facts, d, plan.Choices{Case: "c", Token: "t"})
		if !errors.Is(err, plan.ErrRefused) {
			t.Fatal(err)
		}
		var said bytes.Buffer
		a := &app{out: io.Discard, err: &said, lang: lang, output: "text"}
		a.printError(a.refusal(err, d, casefile.Folder{Dir: "/c/x"}), codeFindings)
		for _, s := range want {
			if !strings.Contains(said.String(), s) {
				t.Errorf("%s: %q is not said:\n%s", lang, s, said.String())
			}
		}
	}
}
