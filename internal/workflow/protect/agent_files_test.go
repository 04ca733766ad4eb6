package protect

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// An SFTP target with its own key files ignores the operator's SSH configuration. The agents must do
// so too, or they would write where a recovery does not read.
func TestAgentsUseTheSFTPAddressAsGiven(t *testing.T) {
	s := fresh(t)
	apply(t, s, Request{})
	sshConfig := filepath.Join(t.TempDir(), "config")
	must(t, os.WriteFile(sshConfig, []byte("Host *\nUser alice\nPort 2222\n"), 0o600))
	t.Setenv("SALVOR_SSH_CONFIG", sshConfig)
	s.Config.Vault.Targets[0] = cluster.VaultTarget{Name: "nas", SFTP: &cluster.VaultSFTP{Address: "nas", Path: "/b", Identity: "/key", KnownHosts: "/known"}}
	if got := s.agentConfig("cp-1").Vault.Targets[0].SFTP.Address; got != "nas" {
		t.Errorf("the agents connect to %q, want nas", got)
	}
}
