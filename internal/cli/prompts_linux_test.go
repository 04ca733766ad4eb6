package cli

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
)

// atThePrompt has do ask a person who types y first, in each language. agreed is what do
// makes of the answer; question is how it asks, by language.
func atThePrompt(t *testing.T, question map[string]string, do func(a *app) (agreed bool)) {
	t.Helper()
	again := map[string]string{"en": "Type yes in full", "zh": "请完整输入 yes"}
	for lang, asks := range question {
		for typed, want := range map[string]bool{"y\nyes\n": true, "y\nno\n": false} {
			program, person := openTerminal(t)
			_, err := io.WriteString(person, typed) // a terminal hands it over line by line
			check(t, err)
			var said bytes.Buffer
			if got := do(&app{in: program, out: &said, err: &said, lang: lang, version: version}); got != want {
				t.Errorf("%s: %q agrees: %v, want %v:\n%s", lang, typed, got, want, said.String())
			}
			for _, s := range []string{asks, again[lang]} {
				if !strings.Contains(said.String(), s) {
					t.Errorf("%s: %q is answered without %q:\n%s", lang, typed, s, said.String())
				}
			}
			if lang == "zh" {
				wantChinese(t, typed, said.String())
			}
		}
	}
}

func TestAskedForAHostKey(t *testing.T) {
	s := sshtest.Start(t)
	t.Chdir(t.TempDir())
	atThePrompt(t, map[string]string{"en": "Type yes to accept it: ", "zh": "若接受，请输入 yes"}, func(a *app) bool {
		known := filepath.Join(t.TempDir(), "known_hosts")
		code := execute(t.Context(), a, []string{"known-hosts", "accept", s.User + "@" + s.Address(), "--identity", s.Identity, "--known-hosts", known, "--lang", a.lang})
		kept, _ := os.ReadFile(known) // there is none after a no
		if want := map[bool]int{true: codeOK, false: codeStopped}[len(kept) > 0]; code != want {
			t.Errorf("exit code %d, want %d with the known hosts %q", code, want, kept)
		}
		return len(kept) > 0
	})
}

func TestAskedToPutBack(t *testing.T) {
	atThePrompt(t, map[string]string{"en": "Write these files? Type yes: ", "zh": "写入这些文件？请输入 yes"}, func(a *app) bool {
		_, err := a.putBackApprover(false)(t.Context(), plan.Plan{})
		if err != nil && !errors.Is(err, errDeclined) {
			t.Errorf("it ends with %v, want %v", err, errDeclined)
		}
		return err == nil
	})
}
