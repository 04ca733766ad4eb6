package cli

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationRecoverySurvivesHangup closes or stalls the reader of the output while members
// are being rebuilt. The recovery must still finish.
func TestIntegrationRecoverySurvivesHangup(t *testing.T) {
	for _, c := range []struct {
		name string
		// away acts on the reader of standard output and standard error.
		away func(p *os.Process, reader *os.File) error
		// full fills the pipe first, as if its reader had stalled.
		full bool
	}{
		{"a closed terminal", func(p *os.Process, reader *os.File) error {
			return errors.Join(reader.Close(), p.Signal(syscall.SIGHUP))
		}, false},
		{"a stalled reader", func(*os.Process, *os.File) error { return nil }, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newFixture(t, "majority-lost")
			reader, writer, err := os.Pipe()
			check(t, err)
			defer reader.Close()
			if c.full {
				fill(t, writer)
			}
			o := faults{WaitAt: "set-aside", Waiting: s.path("waiting")}
			text, err := json.Marshal(o)
			check(t, err)
			self, err := os.Executable()
			check(t, err)
			ctx, stop := wait.WhileProgressing(t.Context(), s.journalSize)
			defer stop()
			cmd := exec.CommandContext(ctx, self, append(s.recoverArgs(), "--config", s.path("salvor.yaml"), "--cases", s.path("cases"))...)
			cmd.Env = append(os.Environ(), faultsEnv+"="+string(text))
			cmd.Stderr = writer
			if !c.full {
				cmd.Stdout = writer
			}
			check(t, cmd.Start())
			check(t, writer.Close())
			ended := make(chan error, 1)
			go func() { ended <- cmd.Wait() }()
			for !exists(o.Waiting) {
				select {
				case err := <-ended:
					t.Fatalf("salvor exited before the repair began: %v", err)
				case <-time.After(5 * time.Millisecond):
				}
			}
			check(t, c.away(cmd.Process, reader))
			check(t, os.Remove(o.Waiting))
			if err := <-ended; err != nil {
				t.Errorf("the recovery did not survive its reader: %v", err)
			}
			s.checkVerified(s.load())
			s.checkLedger()
			if !exists(s.newestCase().Path("report.md")) {
				t.Error("there is no report")
			}
		})
	}
}

// journalSize measures the progress of a run whose output is not read.
func (s *fixture) journalSize() (size int) {
	journals, _ := filepath.Glob(s.path("cases", "*", "journal.jsonl"))
	for _, path := range journals {
		text, _ := os.ReadFile(path)
		size += len(text)
	}
	return size
}

// fill fills a pipe, so that the next write to it waits for a reader.
func fill(t *testing.T, w *os.File) {
	t.Helper()
	check(t, w.SetWriteDeadline(time.Now().Add(200*time.Millisecond)))
	for {
		if _, err := w.Write(make([]byte, 4096)); err != nil {
			break
		}
	}
	check(t, w.SetWriteDeadline(time.Time{}))
}
