package demo

import (
	"context"
	"fmt"
	"os"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/wal"

	"github.com/salvor-project/salvor/test/wait"
)

// TestMain lets the test binary run as an etcd member, so that members are real processes.
func TestMain(m *testing.M) {
	wal.SegmentSizeBytes = 2 << 20 // instead of 64 MB, which every observation would read
	if len(os.Args) > 1 && os.Args[1] == "demo-member" {
		if err := RunMember(context.Background(), os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

func selfCommand(t *testing.T) []string {
	t.Helper()
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return []string{exe, "demo-member"}
}

func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.StallLimit)
	t.Cleanup(cancel)
	return ctx
}
