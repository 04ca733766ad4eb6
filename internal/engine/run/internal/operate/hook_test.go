package operate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

func TestRunHookReturnsEndOfOutput(t *testing.T) {
	said, err := RunHook(t.Context(), []string{"sh", "-c", "seq 1000; echo done >&2"})
	if err != nil || !strings.HasSuffix(said, "1000\ndone") || len(said) > 1000 || len(said) < 990 {
		t.Errorf("got %q, %v; want the last 1000 bytes of the output", said, err)
	}
	_, err = RunHook(t.Context(), []string{"sh", "-c", "echo no power; exit 3"})
	wantError(t, err, "exit status 3: no power")
	_, err = RunHook(t.Context(), nil)
	wantError(t, err, "the command is empty")
}

func TestAHookMayLeaveSomethingRunning(t *testing.T) {
	t.Parallel()
	script := `while test -d "$0"; do sleep 0.1; done & echo begun`
	if said, err := RunHook(t.Context(), []string{"sh", "-c", script, t.TempDir()}); err != nil || said != "begun" {
		t.Errorf("got %q, %v; want begun", said, err)
	}
}

func TestConfigureHAProxyValidatesFirst(t *testing.T) {
	checker := nodetest.Write(t, filepath.Join(t.TempDir(), "haproxy"), "#!/bin/sh\n! grep nonsense \"$3\"\n")
	must(t, os.Chmod(checker, 0o700)) //nolint:gosec // it must be executable
	t.Setenv("PATH", filepath.Dir(checker)+":"+os.Getenv("PATH"))
	file, link := nodetest.Write(t, filepath.Join(t.TempDir(), "haproxy.cfg"), "old"), filepath.Join(t.TempDir(), "link")
	must(t, os.Chmod(file, 0o400))
	must(t, os.Symlink(file, link))
	holds := func(want string) {
		t.Helper()
		b, err := os.ReadFile(file)
		must(t, err)
		info, err := os.Stat(file)
		must(t, err)
		if all := names(t, filepath.Dir(file)); string(b) != want || info.Mode() != 0o400 || all != "haproxy.cfg" {
			t.Errorf("the file has %q with mode %s among %q, want %q", b, info.Mode(), all, want)
		}
	}
	wantError(t, ConfigureHAProxy(t.Context(), link, "nonsense"), "nonsense")
	holds("old")
	must(t, ConfigureHAProxy(t.Context(), link, "new"))
	holds("new")
	wantError(t, ConfigureHAProxy(t.Context(), file+".absent", "new"), "no such file")
}
