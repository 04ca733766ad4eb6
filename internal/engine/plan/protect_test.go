package plan_test

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/agentsetup"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

func protectedPair() (cluster.Config, []plan.Agent) {
	cfg := cluster.Config{Hosts: []cluster.Host{{Name: "a"}, {Name: "b"}}, Vault: &cluster.Vault{Log: cluster.VaultLog{Every: 1}}, Backup: &cluster.Backup{WebhookFile: "/hook"}}
	current := agentsetup.Facts{Status: agentsetup.Status{Running: true, Started: true, Verified: true}}
	return cfg, []plan.Agent{{Host: cfg.Hosts[0], Facts: current}, {Host: cfg.Hosts[1], Facts: current}}
}

func TestProtectTouchesOnlyAgentsThatDiffer(t *testing.T) {
	cfg, agents := protectedPair()
	if _, err := plan.Protect(cfg, agents, "case"); !errors.Is(err, plan.ErrNothingToDo) {
		t.Errorf("got %v, want nothing to do", err)
	}
	agents[1].Install = []hostfiles.Entry{{Path: agentsetup.ConfigFile}}
	p, err := plan.Protect(cfg, agents, "case")
	if _, restarted := p.Step("start-agent@a"); err != nil || restarted {
		t.Fatalf("got %+v, %v; want no restart on a", p.Steps, err)
	}
	inOrder(t, p, "check-agent@targets.a", "check-agent@targets.b", "install-agent@b", "start-agent@b", "check-agent@peers.a",
		"check-agent@log.a", "check-agent@backup.a", "check-agent@alert.a", "check-agent@health.b")
}

func TestProtectAcceptsTheBackupOfAgentsThatItStarts(t *testing.T) {
	cfg, agents := protectedPair()
	agents[0].Started = false
	p, err := plan.Protect(cfg, agents, "case")
	if err != nil {
		t.Fatal(err)
	}
	inOrder(t, p, "start-agent@a", "check-agent@log.a", "check-agent@first-backup.a")
}

func TestProtectCompletesTheChecksOfAnInterruptedRun(t *testing.T) {
	cfg, agents := protectedPair()
	agents[1].Verified, cfg.Vault.Log.Every, cfg.Backup.WebhookFile = false, 0, ""
	if p, err := plan.Protect(cfg, agents, "case"); err != nil || len(p.Steps) != 7 {
		t.Errorf("got %+v, %v; want three checks for each agent, and the backup", p.Steps, err)
	}
}

func TestUnprotectStopsOnlyItsOwnUnit(t *testing.T) {
	cfg, agents := protectedPair()
	agents[0].Removable = []string{agentsetup.UnitFile}
	p, err := plan.Unprotect(cfg, agents, "case")
	if err != nil || len(p.Steps) != 2 || !p.HasStep(action.KindStopAgent) {
		t.Fatalf("got %+v, %v; want two steps on a", p.Steps, err)
	}
	inOrder(t, p, "stop-agent@a", "remove-agent@a")
}

func TestKeysAreErasedOnceTheAgentsDoWithout(t *testing.T) {
	cfg, agents := protectedPair()
	key := filepath.Join(cluster.AgentDir, agentsetup.KeyName)
	agents[0].Install, agents[0].Erase, agents[0].Removable = []hostfiles.Entry{{Path: key}}, []string{key}, []string{key, agentsetup.UnitFile}
	p, err := plan.Protect(cfg, agents, "case")
	if err != nil {
		t.Fatal(err)
	}
	inOrder(t, p, "install-agent@a", "check-agent@health.b", "erase-keys@a")
	if p, err = plan.Unprotect(cfg, agents, "case"); err != nil {
		t.Fatal(err)
	}
	inOrder(t, p, "stop-agent@a", "erase-keys@a", "remove-agent@a")
	if len(p.Warnings) != 2 || p.Warnings[1].Key != "warning.agent-key-erased" {
		t.Errorf("got the warnings %v, want the last to say that only the recovery key is left", p.Warnings)
	}
}
