package setup

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestProcessIsComparedWithTheLastGoodOne(t *testing.T) {
	h := Host{Name: "n", Config: cluster.Config{Hosts: []cluster.Host{{Name: "n", StateDir: t.TempDir()}}}}
	start := func(env ...string) cluster.Program {
		c := exec.CommandContext(t.Context(), "sh", "-c", "echo; read line")
		_, _ = c.StdinPipe() // Start reports a failure
		out, _ := c.StdoutPipe()
		c.Env = env
		if err := c.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Wait() })
		_, _ = out.Read(make([]byte, 1)) // it has its own environment by now
		return cluster.Program{Name: "salvor-test-program", Unit: "salvor-test-program", Link: cluster.LinkRuntime, PID: c.Process.Pid, Since: time.Now()}
	}
	if err := h.Update(t.Context(), []cluster.Program{start("LANG=C", "INVOCATION_ID=1")}, time.Now()); err != nil {
		t.Fatal(err)
	}
	record, err := h.Load()
	if err != nil {
		t.Fatal(err)
	}
	stopped := start()
	stopped.PID = 0
	if got := h.Changes(t.Context(), record, []cluster.Program{start("INVOCATION_ID=2", "LANG=C"), stopped}); len(got) > 0 {
		t.Errorf("another run, and none: got %+v, want no change", got)
	}
	got := h.Changes(t.Context(), record, []cluster.Program{start("LANG=C", "HTTPS_PROXY=http://me:hunter2@proxy:3128", "LICENSE=hunter2")})
	if len(got) != 1 || len(got[0].Lines) != 2 || got[0].Lines[1].Text != "LICENSE=…" || !strings.Contains(got[0].Lines[0].Text, "HTTPS_PROXY=") || strings.Contains(got[0].Lines[0].Text, "hunter2") {
		t.Errorf("got %+v, want the new variables without their secrets", got)
	}
}
