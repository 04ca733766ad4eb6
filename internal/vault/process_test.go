package vault_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The next cleanup on the same host frees the space of a killed process's upload. The uploads of
// running processes and of other hosts are kept.
func TestUploadOfAKilledProcess(t *testing.T) {
	w := newWorld(t, 1)
	b, err := w.vault().Begin(t.Context(), ours, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Part(t.Context(), "etcd.snapshot", io.MultiReader(bytes.NewReader(snapshotOf(1)), failingReader{errors.New("gone")})); err == nil {
		t.Fatal("Part succeeded although its source failed")
	}
	locks, err := filepath.Glob(w.object("disk1", b.ID(), "lock.*"))
	if err != nil || len(locks) != 1 {
		t.Fatalf("locks: %v, %v", locks, err)
	}
	text, err := os.ReadFile(locks[0])
	var lock struct{ Process string }
	if err = errors.Join(err, json.Unmarshal(text, &lock)); err != nil {
		t.Fatal(err)
	}
	own := strings.Fields(lock.Process) // boot ID, PID namespace, PID, start time
	if len(own) != 4 || own[2] != fmt.Sprint(os.Getpid()) {
		t.Fatalf("got lock owner %q, want this process", lock.Process)
	}
	other := exec.Command("sleep", "1000")
	if err := other.Start(); err != nil {
		t.Fatal(err)
	}
	defer other.Process.Kill()
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", other.Process.Pid))
	if err != nil {
		t.Fatal(err)
	}
	its := fmt.Sprintf("%s %s %d %s", own[0], own[1], other.Process.Pid, strings.Fields(string(stat))[21])
	collect := func(what, process string, gone bool) {
		t.Helper()
		if err := os.WriteFile(locks[0], bytes.Replace(text, []byte(lock.Process), []byte(process), 1), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := w.vault().Collect(t.Context()); err != nil {
			t.Fatal(err)
		}
		if left := w.files("backups/"); gone != (len(left) == 0) {
			t.Errorf("%s: left %v", what, left)
		}
	}
	collect("our own", lock.Process, false)
	collect("a running process", its, false)
	if err := other.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = other.Wait() // "signal: killed"
	collect("another host's", strings.Replace(its, own[0], "0f5f1dd0-another", 1), false)
	collect("another pod's", strings.Replace(its, own[1], "pid:[1]", 1), false)
	collect("an older salvor's", "", false)
	collect("a killed process", its, true)
}
