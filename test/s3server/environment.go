package s3server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// IsolateAWS hides the developer's AWS settings from a test. Otherwise a search for credentials could
// follow them to Amazon's token service or to a metadata address.
func IsolateAWS(t testing.TB) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	missing := filepath.Join(t.TempDir(), "missing")
	t.Setenv("AWS_CONFIG_FILE", missing)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", missing)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
}
