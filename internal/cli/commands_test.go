package cli

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
)

func TestCommandDefaults(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("SALVOR_CONFIG", "missing.yaml")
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
		{"cases -o yaml", exit.Usage, "use one of text, json\n"},
		{"case list -o yaml", exit.Usage, "use one of text, json\n"},
		{"case resume --help", exit.OK, "Short form:\n  salvor resume\n"},
		{"cluster certs renew --help", exit.OK, "Short form:\n  salvor certs renew\n"},
		{"rollbak", exit.Usage, "\trollback\n"},
		{"case rollbak", exit.Usage, "\trollback\n"},
		{"backup brows", exit.Usage, "\tbrowse\n"},
		{"undelete cm/a --kubeconfig=", exit.Usage, "--kubeconfig needs the path"},
		{"undelete cm/a --kubeconfig=", exit.Usage, "--kubeconfig needs the path"},
		{"explain EtcdServer: no leader", exit.OK, "\netcd-quorum-lost-for-good "},
		{"explain database space exceeded", exit.OK, "## `etcd-nospace-alarm`"},
		{"explain database space exceeded -o json", exit.OK, `"Explanations"`},
		{"explain printer on fire", exit.Usage, "no known failure matches"},
		{"timeline --since 1d --until 2d", exit.Usage, `"2d" means 2`},
		{"restore vault:newest@1d --accept-loss x", exit.Usage, `"1d" means 2`},
		{"verify --for 1month", exit.Usage, "30d or 12h"},
	} {
		var out strings.Builder
		code := Run(t.Context(), version, strings.Fields(c.line+" --lang en"), nil, &out, &out)
		if code != c.code || !strings.Contains(out.String(), c.want) {
			t.Errorf("salvor %s: got exit code %d and\n%s\nwant %d and %q", c.line, code, out.String(), c.code, c.want)
		}
	}
}

func TestCommandDurations(t *testing.T) {
	for line, want := range map[string]string{`verify --for "1 day"`: "24h0m0s", `power off --for "2 weeks"`: "14d"} {
		if got := parseExample(t, line).Flag("for").Value.String(); got != want {
			t.Errorf("salvor %s: got %s, want %s", line, got, want)
		}
	}
}

func TestCommandManPages(t *testing.T) {
	dir := t.TempDir()
	runInProcess(t, "man", dir)
	for _, name := range []string{"agent", "setup-agent", "heal-run", "cluster-heal-run", "completion"} {
		_, err := os.Stat(filepath.Join(dir, "salvor-"+name+".1"))
		check(t, err)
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
