package standby

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

func TestRefreshRefusesAnUntrustedBackup(t *testing.T) {
	world := objectstest.New(t)
	world.Backup()
	v, err := backup.OpenVault(world.Config, backup.Options{Write: true})
	if err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	listed, err := v.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	// A standby considers only proven backups.
	if err := v.Attest(t.Context(), catalog.Proof{Backup: listed.Entries[0].Manifest.ID, When: time.Now(), Level: 4, Passed: true}); err != nil {
		t.Fatal(err)
	}

	// This leaves the standby a recovery key that names no signer.
	signers := backup.TrustedKeys(*world.Config.Vault)
	world.Config.Vault.SigningKey = ""
	s := &Standby{w: &workflow.Workflow{Timeout: 3 * time.Minute}, Primary: world.Config, stateDir: Dir(t.TempDir())}
	if err := s.Refresh(t.Context()); err == nil || !strings.Contains(err.Error(), "UNTRUSTED") || !strings.Contains(err.Error(), signers[0]) {
		t.Errorf("got %v, want a refusal that names the signer %s", err, signers[0])
	}
	if files, err := os.ReadDir(string(s.stateDir)); err != nil || len(files) > 0 {
		t.Errorf("got the files %v, %v; want no copy", files, err)
	}

	// Once the signer is trusted, the backup is decrypted. Its configuration describes no real control plane.
	s.Primary.Vault.Trusted = signers
	if err := s.Refresh(t.Context()); err == nil || !strings.Contains(err.Error(), "the backup's salvor.yaml") {
		t.Errorf("got %v, want an error about the backup's content", err)
	}
}
