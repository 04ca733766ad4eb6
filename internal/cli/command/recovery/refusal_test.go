package recovery

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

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
		sess := &session.Session{UI: &console.UI{Out: io.Discard, Err: &output, Lang: lang, Format: "text"}}
		exit.Print(sess.UI, explainRefusal(sess, err, d, casefile.Directory{Dir: "/c/x"}), exit.Findings)
		for _, s := range want {
			if !strings.Contains(output.String(), s) {
				t.Errorf("%s: output lacks %q:\n%s", lang, s, output.String())
			}
		}
	}
}

func TestRefusalDoesNotSuggestRefusedCommand(t *testing.T) {
	for _, next := range []string{"salvor plan", "salvor recover"} {
		var advice interface{ Hint() i18n.Text }
		err := explainRefusal(&session.Session{UI: &console.UI{Format: "json"}}, plan.ErrRefused, diagnose.Diagnosis{Next: next}, casefile.Directory{})
		if !errors.As(err, &advice) || strings.Contains(advice.Hint().String(), next) || !strings.Contains(advice.Hint().String(), "salvor diagnose") {
			t.Errorf("with Next = %q: got %#v, want a hint to run salvor diagnose instead", next, err)
		}
	}
}
