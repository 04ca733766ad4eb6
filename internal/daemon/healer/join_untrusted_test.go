package healer

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

func TestJoinRefusesAnUntrustedBackup(t *testing.T) {
	world := objectstest.New(t)
	world.Backup()
	members, err := world.Client.MemberList(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var seen workflow.Observation
	seen.Diagnosis.ClusterID = cluster.Is(cluster.ID(members.Header.ClusterId))
	h := &healer{w: &workflow.Workflow{Timeout: 3 * time.Minute}, fullConfig: world.Config, cfg: world.Config, localHost: world.Config.Hosts[0].Name}
	if _, err := h.newestOwnBundle(t.Context(), seen); err != nil && strings.Contains(err.Error(), "UNTRUSTED") {
		t.Errorf("with the signing key: got %v, want the backup to be trusted", err)
	}
	h.fullConfig.Vault.SigningKey = ""
	if _, err := h.newestOwnBundle(t.Context(), seen); err == nil || !strings.Contains(err.Error(), "UNTRUSTED") {
		t.Errorf("got %v, want a refusal of the untrusted backup", err)
	}
}
