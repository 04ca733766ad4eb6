package local

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestOldJournalEntriesAreRead uses a fake journalctl that has only old lines, for one unit. They must
// be found, and an empty journal must be unknown rather than a log without errors.
func TestOldJournalEntriesAreRead(t *testing.T) {
	dir := t.TempDir()
	script := `#!/bin/sh
case "$*" in
*--since*|*--dmesg*) exit 0 ;;
*--unit=etcd.service*) echo "2026-01-02T03:00:00+0000 cp-1 etcd[1]: panic: tocommit(587192) is out of range [lastIndex(587189)]" ;;
*_TRANSPORT=kernel*) echo "2026-01-02T03:00:00+0000 cp-1 kernel: Out of memory: Killed process 123 (etcd)" ;;
esac
`
	if err := os.WriteFile(filepath.Join(dir, "journalctl"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	if f := scanJournal(context.Background(), "etcd", "m", "etcd.service"); !f.Signs.OK || len(f.Signs.Value) != 1 {
		t.Errorf("an old incident: %+v", f.Signs)
	}
	if f := (localHost{}).scanKernelLog(context.Background()); !f.OK || len(f.Value) != 1 {
		t.Errorf("kernel messages from an earlier boot: %+v", f)
	}
	if f := scanJournal(context.Background(), "kubelet", "", "kubelet"); f.Signs.OK || !strings.Contains(f.Signs.Why, "no entries") {
		t.Errorf("an empty journal: %+v", f.Signs)
	}
}
