package cli

import (
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
)

func TestCommandDefaults(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"vault ls -o yaml", exit.Usage, "use one of text, json\n"},
		{"certs list -o yaml", exit.Usage, "use one of text, json, prometheus\n"},
		{"heal off -o md", exit.Usage, "use one of text\n"},
		{"version -o yaml", exit.OK, "salvor dev"},
		{"vault key", exit.OK, "Available Commands:"},
		{"vault key nonsense", exit.Usage, `unknown command "nonsense" for "salvor vault key"`},
		{"nodes hold --help", exit.OK, exit.Help},
	} {
		var out strings.Builder
		code := Run(t.Context(), version, strings.Fields(c.line+" --lang en"), nil, &out, &out)
		if code != c.code || !strings.Contains(out.String(), c.want) {
			t.Errorf("salvor %s: got exit code %d and\n%s\nwant %d and %q", c.line, code, out.String(), c.code, c.want)
		}
	}
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, syscall.ENOSPC }

// TestLostOutputFailsTheCommand uses a command that does not check its writes itself.
func TestLostOutputFailsTheCommand(t *testing.T) {
	var stderr strings.Builder
	code := Run(t.Context(), version, []string{"explain"}, nil, fullDisk{}, &stderr)
	if want := syscall.ENOSPC.Error(); code != exit.Error || !strings.Contains(stderr.String(), want) {
		t.Errorf("got exit code %d and %q, want %d and %q", code, stderr.String(), exit.Error, want)
	}
}
