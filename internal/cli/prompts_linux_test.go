package cli

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/test/pty"
)

// checkPrompt calls do on a terminal whose user first types "y", in each language. do reports
// whether it was approved. question has the expected prompt by language.
func checkPrompt(t *testing.T, question map[string]string, do func(sess *session.Session) (agreed bool)) {
	t.Helper()
	again := map[string]string{"en": "Type yes in full", "zh": "请完整输入 yes"}
	for lang, asks := range question {
		for typed, want := range map[string]bool{"y\nyes\n": true, "y\nno\n": false} {
			program, person := pty.Open(t)
			_, err := io.WriteString(person, typed) // a terminal delivers input line by line
			check(t, err)
			var output bytes.Buffer
			if got := do(&session.Session{UI: &console.UI{In: program, Out: &output, Err: &output, Lang: lang}, Version: version}); got != want {
				t.Errorf("%s: input %q: approved = %v, want %v:\n%s", lang, typed, got, want, output.String())
			}
			for _, s := range []string{asks, again[lang]} {
				if !strings.Contains(output.String(), s) {
					t.Errorf("%s: input %q: output lacks %q:\n%s", lang, typed, s, output.String())
				}
			}
			if lang == "zh" {
				wantChinese(t, typed, output.String())
			}
		}
	}
}

func TestIntegrationHostKeyPrompt(t *testing.T) {
	s := sshtest.Start(t)
	t.Chdir(t.TempDir())
	checkPrompt(t, map[string]string{"en": "Type yes to accept it: ", "zh": "若接受，请输入 yes"}, func(sess *session.Session) bool {
		known := filepath.Join(t.TempDir(), "known_hosts")
		code := execute(t.Context(), sess, []string{"known-hosts", "accept", s.User + "@" + s.Address(), "--ssh-key", s.Identity, "--known-hosts", known, "--lang", sess.UI.Lang})
		kept, _ := os.ReadFile(known) // the file does not exist after "no"
		if want := map[bool]int{true: exit.OK, false: exit.Stopped}[len(kept) > 0]; code != want {
			t.Errorf("exit code %d, want %d with the known hosts %q", code, want, kept)
		}
		return len(kept) > 0
	})
}

func TestPutBackPrompt(t *testing.T) {
	checkPrompt(t, map[string]string{"en": "Write these files? Type yes: ", "zh": "写入这些文件？请输入 yes"}, func(sess *session.Session) bool {
		_, err := caserun.FilesApprover(sess.UI, false)(t.Context(), plan.Plan{})
		if err != nil && !errors.Is(err, console.ErrDeclined) {
			t.Errorf("got error %v, want %v", err, console.ErrDeclined)
		}
		return err == nil
	})
}
