// Package command runs salvor and other programs for the lab tests that use no machines.
package command

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// AnyCode makes a Func accept every exit code.
const AnyCode = -1

// Func runs a program with the arguments in line. It checks the exit code, and that the output has each phrase in want.
type Func func(code int, line string, want ...string)

// Salvor builds salvor, unless SALVOR_BINARY names one.
func Salvor(t testing.TB) string {
	if path := os.Getenv("SALVOR_BINARY"); path != "" {
		return path
	}
	path := filepath.Join(t.TempDir(), "salvor")
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", path, "github.com/salvor-project/salvor/cmd/salvor").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return path
}

// In returns a Func that runs program in dir, with an empty home directory.
func In(t *testing.T, dir, program string, fixed ...string) Func {
	home := t.TempDir()
	return func(code int, line string, want ...string) {
		t.Helper()
		cmd := exec.Command(program, append(fixed, strings.Fields(line)...)...)
		cmd.Dir, cmd.Env = dir, []string{"HOME=" + home, "PATH=" + os.Getenv("PATH"), "AWS_EC2_METADATA_DISABLED=true"}
		out, err := cmd.CombinedOutput()
		t.Logf("%s %s\n%s", filepath.Base(program), line, out)
		if code != AnyCode && cmd.ProcessState.ExitCode() != code {
			t.Errorf("got %v, want exit code %d", err, code)
		}
		for _, w := range want {
			if !strings.Contains(strings.Join(strings.Fields(string(out)), " "), w) {
				t.Errorf("want %q in the output", w)
			}
		}
	}
}
