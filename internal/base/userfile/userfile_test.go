package userfile

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestRead(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.WriteFile(dir+"/file", []byte("four"), 0o600), syscall.Mkfifo(dir+"/fifo", 0o600)); err != nil {
		t.Fatal(err)
	}
	if b, err := Read(t.Context(), dir+"/file", 4); string(b) != "four" || err != nil {
		t.Errorf("at the limit: got %q, %v", b, err)
	}
	if _, err := Read(t.Context(), "/dev/zero", 4); err == nil || !strings.Contains(err.Error(), "larger than the limit") {
		t.Errorf("an endless file: got %v", err)
	}
	if _, err := Read(t.Context(), dir+"/missing", 4); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: got %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Read(ctx, dir+"/fifo", 4); !errors.Is(err, context.Canceled) {
		t.Errorf("a pipe without a writer: got %v", err)
	}
}
