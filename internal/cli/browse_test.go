package cli

import (
	"bufio"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
	"github.com/salvor-project/salvor/test/integration"
)

// commandResult is the result of a command line that ran in this process.
type commandResult struct {
	code     int
	out, err string
}

func runInProcess(t *testing.T, list ...string) commandResult {
	t.Helper()
	var out, err strings.Builder
	code := execute(t.Context(), &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &out, Err: &err}, Version: version}, list)
	return commandResult{code, out.String(), err.String()}
}

func TestIntegrationBrowse(t *testing.T) {
	w := objectstest.New(t)
	file, program := w.Snapshot(), integration.Program(t, "kubectl")
	t.Setenv("HOME", t.TempDir()) // kubectl caches discovery data there
	browse := func(want int, command ...string) string {
		t.Helper()
		r := runInProcess(t, append([]string{"browse", file, "--encryption-config", w.Keys, "--", program}, command...)...)
		if r.code != want {
			t.Errorf("kubectl %s: exit code %d, want %d: %s", strings.Join(command, " "), r.code, want, r.err)
		}
		return r.out + r.err
	}
	for command, want := range map[string]string{
		"get pods -A": "shop        web-1   0/1     Running   0          24h", "get wd -n shop": "gear   3", "get secret -n shop": "sealed     <unknown>",
		"describe pod -n shop web-1": "Controlled By:  ReplicaSet/web-r", "explain widget.spec": "Its size in mm.", "explain pod.spec.nodeName": "NodeName indicates",
		"api-resources": "widgets                             wd           example.com/v1", "auth can-i list pods": "yes",
		"get secret -n shop password -o jsonpath={.data.word}": "b3BlbiBzZXNhbWU=", "get cm -n shop --chunk-size=1 -o name": "configmap/settings",
	} {
		if got := browse(0, strings.Fields(command)...); !strings.Contains(got, want) {
			t.Errorf("kubectl %s: %s\nwant %s", command, got, want)
		}
	}
	if got := browse(1, "delete", "pod", "-n", "shop", "web-1"); !strings.Contains(got, "salvor undelete KIND/NAME --source "+file) || strings.Contains(got, "salvor: ") {
		t.Errorf("delete: %s", got)
	}
	var config struct{ Clusters []any }
	r := runInProcess(t, "browse", file, "--", "/bin/sh", "-c", `stat -c %a "$KUBECONFIG" >&2; cat "$KUBECONFIG"; echo "$KUBECONFIG" >`+filepath.Join(w.TempDir(), "path")+"; exit 7")
	if err := json.Unmarshal([]byte(r.out), &config); err != nil || len(config.Clusters) != 1 || r.code != 7 || !strings.HasPrefix(r.err, "600\n") {
		t.Errorf("exit code %d, %v: %s%s", r.code, err, r.out, r.err)
	}
	if left, err := filepath.Glob(filepath.Join(os.TempDir(), "salvor-browse-*", "kubeconfig")); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	for want, command := range map[string][]string{"after --": {"browse", file, "kubectl"}, "not found": {"browse", file, "--", "no-such-program"}, "negative": {"browse", file, "--revision", "-1"}} {
		if r := runInProcess(t, command...); r.code != exit.Usage || !strings.Contains(r.err, want) {
			t.Errorf("%v: exit code %d: %s", command, r.code, r.err)
		}
	}
}

// TestBrowseWaits checks that without a command and a terminal, browse waits for a signal.
func TestBrowseWaits(t *testing.T) {
	w := objectstest.New(t)
	cmd := exec.Command(os.Args[0], "browse", w.Snapshot())
	cmd.Env = append(os.Environ(), faultsEnv+"={}")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Process.Kill()
	line, err := bufio.NewReader(out).ReadString('\n')
	config, ok := strings.CutPrefix(strings.TrimSpace(line), "export KUBECONFIG=")
	if err != nil || !ok {
		t.Fatalf("%v: %q", err, line)
	}
	if _, err := os.Stat(config); err != nil {
		t.Error(err)
	}
	if err := cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("browse exited with %v, want success", err)
	}
	if _, err := os.Stat(config); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the kubeconfig was not removed: %v", err)
	}
}
