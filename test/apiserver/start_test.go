package apiserver

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/wait"
)

func TestProcessExitsWithKilledTest(t *testing.T) {
	const logEnv = "SALVOR_TEST_SERVER_LOG"
	if log := os.Getenv(logEnv); log != "" {
		run(t, log, "sh", "-c", "echo $$; exec sleep 600")
		time.Sleep(time.Hour)
	}
	log := filepath.Join(t.TempDir(), "log")
	test := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$")
	test.Env = append(os.Environ(), logEnv+"="+log)
	if err := child.Start(t, test); err != nil {
		t.Fatal(err)
	}
	running := func() bool {
		pid, _ := os.ReadFile(log)
		args, _ := os.ReadFile("/proc/" + strings.TrimSpace(string(pid)) + "/cmdline") // empty for a zombie
		return bytes.HasPrefix(args, []byte("sleep"))
	}
	wait.For(t, "the process to start", running)
	_ = test.Process.Kill()
	_ = test.Wait()
	wait.For(t, "the process to exit", func() bool { return !running() })
}
