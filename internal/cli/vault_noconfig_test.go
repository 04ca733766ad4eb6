package cli

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
)

// TestVaultWithoutConfig checks that without salvor.yaml, the hint is to pass --target rather than to
// discover members that may no longer exist.
func TestVaultWithoutConfig(t *testing.T) {
	if _, err := os.Stat("/etc/salvor/salvor.yaml"); err == nil {
		t.Skip("this machine has a salvor.yaml")
	}
	t.Chdir(t.TempDir())
	t.Setenv("SALVOR_CONFIG", "")
	for _, command := range []string{"put-back", "ls", "status"} {
		var out, stderr bytes.Buffer
		sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &out, Err: &stderr}, Version: "test"}
		if code := execute(t.Context(), sess, []string{"vault", command}); code != exit.Error || !strings.Contains(stderr.String(), "--target") || strings.Contains(stderr.String(), "salvor setup init` to discover") {
			t.Errorf("vault %s: %d %s", command, code, stderr.String())
		}
	}
}
