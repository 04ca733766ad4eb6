package cli

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// TestCaseFromNewerVersionIsListed checks that a case in an unknown format is listed as
// unreadable rather than hidden.
func TestCaseFromNewerVersionIsListed(t *testing.T) {
	parent := t.TempDir()
	f, err := casefile.Create(parent, "20270101-000000-prod-abcd")
	check(t, err)
	check(t, f.Write(casefile.FactsFile, struct{}{}))
	check(t, os.WriteFile(f.Path(casefile.FormatFile), []byte(`{"format":99}`), 0o600))
	run := func(args ...string) (int, string) {
		var out bytes.Buffer
		sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &out, Err: &out}, Version: "test"}
		return execute(t.Context(), sess, append(args, "--cases", parent)), out.String()
	}
	if code, text := run("cases"); code != exit.OK || !strings.Contains(text, f.Name()) || !strings.Contains(text, "unreadable") {
		t.Errorf("cases: %d %s", code, text)
	}
	for _, args := range [][]string{{"report", f.Name()}, {"diagnose", "--case", f.Name()}} {
		if code, text := run(args...); code != exit.Error || !strings.Contains(text, "continue with the newer version") {
			t.Errorf("%s: %d %s", args[0], code, text)
		}
	}
}
