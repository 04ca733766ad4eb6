package cli

import (
	"bytes"
	"os"
	"strings"
	"testing"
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
		a := &app{in: strings.NewReader(""), out: &out, err: &stderr, version: "test"}
		if code := execute(t.Context(), a, []string{"vault", command}); code != codeError || !strings.Contains(stderr.String(), "--target") || strings.Contains(stderr.String(), "salvor init` to discover") {
			t.Errorf("vault %s: %d %s", command, code, stderr.String())
		}
	}
}
