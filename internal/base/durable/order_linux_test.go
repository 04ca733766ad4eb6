package durable

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Only a power failure would reveal a missing or late fsync, so this test traces the system calls.
func TestSyscallOrder(t *testing.T) {
	const childEnv = "SALVOR_TEST_DURABLE"
	if dir := os.Getenv(childEnv); dir != "" {
		a, b := filepath.Join(dir, "a"), filepath.Join(dir, "a", "b")
		if err := errors.Join(MakeDir(b), WriteFile(a+"/old", nil, 0o600), NewFile(b+"/new", nil, 0o600), Rename(a+"/old", b+"/moved")); err != nil {
			t.Fatal(err)
		}
		return
	}
	if out, err := exec.Command("strace", "-qq", "-e", "trace=none", "true").CombinedOutput(); err != nil {
		t.Skipf("strace does not work here: %v %s", err, out)
	}
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	trace := filepath.Join(t.TempDir(), "trace")
	cmd := exec.Command("strace", "-fqqy", "-o", trace, "-e", "signal=none", "-e", "trace=fsync,mkdirat,linkat,?renameat,renameat2", os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), childEnv+"="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	said, err := os.ReadFile(trace)
	if err != nil {
		t.Fatal(err)
	}
	var got []string // each call with its last path argument
	for _, m := range regexp.MustCompile(`(fsync|mkdir|link|rename)\w*\(.*`+regexp.QuoteMeta(dir)+`([a-z/.]*)`).FindAllStringSubmatch(string(said), -1) {
		got = append(got, m[1]+" ."+m[2])
	}
	const want = "mkdir ./a, fsync ., mkdir ./a/b, fsync ./a, " +
		"fsync ./a/.old., rename ./a/old, fsync ./a, " +
		"fsync ./a/b/.new., link ./a/b/new, fsync ./a/b, " +
		"rename ./a/b/moved, fsync ./a, fsync ./a/b"
	if got := strings.Join(got, ", "); got != want {
		t.Errorf("got:  %s\nwant: %s", got, want)
	}
}
