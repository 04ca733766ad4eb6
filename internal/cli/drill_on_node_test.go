package cli

import (
	"fmt"
	"os"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/systemd"
)

// Only the agent's settings name the programs, so the drill must run at the other end of SSH. The test
// has its own mounts, because those settings are in /etc.
func TestIntegrationDrillFromWorkstation(t *testing.T) {
	apiserver.Program(t)
	if !systemd.Inside(t) {
		return
	}
	s, sshd := newDrillFixture(t), sshtest.Start(t)
	s.wantOutput(exit.Findings, "backup")
	runScript(t, `mkdir /run/etc /run/work
mount -t overlay none -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work /etc
install -D -m 600 "$1" "$2"`, s.at("salvor.yaml"), agentsetup.ConfigFile)
	check(t, os.WriteFile(agentsetup.EnvFile, []byte(faultsEnv+"={}\n"), 0o600))

	cfg, err := config.Load(s.at("salvor.yaml"))
	check(t, err)
	h := &cfg.Hosts[0]
	h.Via, h.Address, h.Agent = cluster.ViaSSH, fmt.Sprintf("%s@%s", sshd.User, sshd.Address()), "127.0.0.1:9380"
	h.Identities, h.KnownHosts, cfg.Drill = []string{sshd.Identity}, sshd.KnownHosts, cluster.Drill{Programs: t.TempDir()}
	check(t, config.Update(s.at("salvor.yaml"), cfg))

	s.wantOutput(exit.OK, "drill", "Running the drill on here", "✓ Production token accepted", "✓ Pod scheduled")
	s.wantOutput(exit.OK, "drill --history -o json", `"secrets": 1,`)
	s.wantOutput(exit.Error, "drill no-such-backup", "Running the drill on here", "no-such-backup")
	s.wantOutput(exit.Error, "drill --programs /none", "!Running the drill")
}
