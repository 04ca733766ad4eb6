package protect

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestSheetTestsTheKeyWithoutAConfiguration(t *testing.T) {
	cfg := cluster.Config{Cluster: "prod", Vault: &cluster.Vault{Targets: []cluster.VaultTarget{{Name: "disk", Dir: "/mnt/backup"}}}}
	_, command, _ := strings.Cut(Sheet(cfg, "salvor.yaml").String(), "salvor vault key check")
	if command, _, _ = strings.Cut(command, "\n\n"); !strings.Contains(command, "--target") || !strings.Contains(command, "/mnt/backup") {
		t.Errorf("got the flags %q, want the target", command)
	}
}
