package drill

import (
	"errors"
	"io/fs"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestConfinedSeesOnlyItsDirectory(t *testing.T) {
	own, other := t.TempDir(), t.TempDir()
	entered := false
	err := confined(own, func() error {
		entered = true
		if _, err := os.Stat(other); err == nil {
			t.Errorf("%s is visible", other)
		}
		if err := unix.Access("/usr/lib", unix.W_OK); !errors.Is(err, unix.EROFS) {
			t.Errorf("write access to /usr/lib: got %v, want a read-only file system", err)
		}
		return errors.Join(os.MkdirAll(other+"/new", 0o700), os.Mkdir(own+"/new", 0o700))
	})
	if !entered && errors.Is(err, fs.ErrPermission) {
		t.Skip("a mount namespace cannot be made here")
	}
	if err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]bool{own: true, other: false} {
		if _, err := os.Stat(dir + "/new"); (err == nil) != want {
			t.Errorf("the write to %s reached the host: %t, want %t", dir, err == nil, want)
		}
	}
}
