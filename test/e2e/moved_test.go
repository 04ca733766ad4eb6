package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/test/child"
)

// Two data dirs are moved while their members run. The members keep serving from open files that
// a restart would not find.
func TestIntegrationMovedWhileRunning(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.noPurge = true
	l.write()
	l.start(l.names()...)
	l.ready(l.names()...)
	l.lose("m2", "m3")
	l.put("m2", "unseen", 3)
	d := l.diagnose()
	if d.Scenario != "member-lost" || d.Level.Availability != "T1" || d.Level.Data != "D0" || d.state("m2") != "lost" || d.state("m3") != "lost" {
		t.Errorf("diagnosed %+v", d)
	}
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
	l.wantAllData()
	if !l.has("m3", "unseen", 2) {
		t.Error("a write to the moved files is lost")
	}
	l.salvor("diagnose").want(t, 0)
}

// etcd exits within half a minute when its files are gone. Here m3 exits just after m2 has been
// removed from the cluster. The run is interrupted, and a new recovery uses the only remaining disk.
func TestIntegrationMovedMemberExitsDuringRecovery(t *testing.T) {
	t.Parallel()
	l := labOf(t, 3)
	l.noPurge = true
	l.write()
	l.start(l.names()...)
	l.ready(l.names()...)
	l.lose("m2", "m3")
	l.put("m1", "unseen", 3)
	l.whenDone("remove-member@m2", func(salvor *os.Process) {
		l.kill("m3")
		must(t, salvor.Signal(os.Interrupt)) // the quorum cannot return, so an operator would interrupt
	}, "recover", "--accept-loss", "unknown").want(t, 130, "interrupted", "salvor case resume")
	l.salvor("recover", "--accept-loss", "unknown").want(t, 0, "Recovered and verified")
	l.wantAllData()
	if !l.has("m3", "unseen", 2) {
		t.Error("an acknowledged write is lost")
	}
}

// whenDone runs salvor and calls do as soon as the journal shows that the step is done.
func (l *lab) whenDone(step string, do func(salvor *os.Process), args ...string) result {
	l.t.Helper()
	cmd, out, errs := child.Command(l.t, program, append([]string{"--verbose", "--config", l.salvorYAML(), "--cases", l.cases()}, args...)...)
	must(l.t, cmd.Start())
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	mark := []byte(`"event":"done","step":"` + step + `"`)
	for seen := false; ; {
		select {
		case <-ended:
			if !seen {
				l.t.Fatalf("%s was never done:\n%s\n%s", step, out.String(), errs.String())
			}
			return result{cmd.ProcessState.ExitCode(), out.String(), errs.String()}
		case <-time.After(2 * time.Millisecond):
		}
		journals, _ := filepath.Glob(filepath.Join(l.cases(), "*", "journal.jsonl"))
		for _, j := range journals {
			if b, err := os.ReadFile(j); err == nil && !seen && bytes.Contains(b, mark) {
				do(cmd.Process)
				seen = true
			}
		}
	}
}
