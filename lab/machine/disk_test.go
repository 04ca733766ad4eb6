package machine

import (
	"os"
	"strings"
	"testing"
)

// A power cut shuts down the file system that openDisk returns, so a disk that is not mounted must not
// lead to the file system around its mount point.
func TestOpenDiskRefusesADiskThatIsNotMounted(t *testing.T) {
	site, m := Site{Dir: t.TempDir()}, New("cp-1", ControlPlane, 1)
	if err := os.MkdirAll(site.Disk(m), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(site.Image(m), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	disk, err := site.openDisk(m)
	if err == nil {
		defer disk.Close()
	}
	if err == nil || !strings.Contains(err.Error(), "is not a mount of") {
		t.Errorf("got the error %v, want a refusal", err)
	}
}
