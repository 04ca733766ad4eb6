// Package e2e tests the built binary as an operator uses it: against real etcd processes and real
// files, checking its output and exit codes. These tests cover hostile or unusual environments.
// The demo covers the ordinary path.
package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/wal"

	_ "github.com/salvor-project/salvor/internal/cli" //nolint:depguard // so that a change of salvor invalidates cached test results
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
)

// program is the salvor binary under test. TestMain builds it unless SALVOR_E2E_PROGRAM is set.
var program string

// TestMain builds salvor once. The test binary also serves as the etcd members: it runs one when
// its first argument is demo-member.
func TestMain(m *testing.M) {
	_ = os.Setenv(sshconfig.Variable, "none") // do not read the user's SSH configuration
	wal.SegmentSizeBytes = 2 << 20            // instead of 64 MB, which every observation would read
	if len(os.Args) > 1 && os.Args[1] == "demo-member" {
		if err := demo.RunMember(context.Background(), os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(mainWith(m))
}

func mainWith(m *testing.M) int {
	dir, err := os.MkdirTemp("", "salvor-e2e-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	templates = filepath.Join(dir, "templates")
	if program = os.Getenv("SALVOR_E2E_PROGRAM"); program != "" {
		return m.Run()
	}
	program = filepath.Join(dir, "salvor")
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", program, "../../cmd/salvor")
	if out, err := build.CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "build salvor: %v\n%s", err, out)
		return 1
	}
	return m.Run()
}
