package cli

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/demo"
)

// healers starts a healer for each member. It returns a function that runs a command on m2.
func (s *fixture) healers(c cluster.Heal, changes ...func(*cluster.Config)) func(code int, args ...string) string {
	c.ApprovedBy, c.Every, c.DespiteLogins = "Li Wei", cluster.Duration(2*time.Second), true
	on := func(name string, args ...string) *exec.Cmd {
		cmd := exec.CommandContext(s.t.Context(), os.Args[0], append(args, "--config", s.path(name+".yaml"), "--cases", s.path("cases"))...)
		cmd.Env = append(os.Environ(), faultsEnv+"={}")
		return cmd
	}
	for i, name := range demo.Names() {
		cfg := s.cluster.Config()
		cfg.Hosts[i].Via, cfg.Heal, cfg.Backup = cluster.ViaLocal, c, &cluster.Backup{WebhookFile: s.path("hook")}
		cfg.Vault = &cluster.Vault{Plain: true, SigningKey: s.path("sign"), Targets: []cluster.VaultTarget{{Name: "d", Dir: s.dir}}}
		for _, change := range changes {
			change(&cfg)
		}
		_, err := config.Save(s.path(name+".yaml"), cfg, config.SaveOptions{})
		check(s.t, err)
		cmd := on(name, "heal", "run")
		cmd.Stderr, cmd.WaitDelay = s.t.Output(), time.Second
		check(s.t, cmd.Start())
		s.t.Cleanup(func() { _ = cmd.Wait() })
	}
	return func(code int, args ...string) string {
		cmd := on("m2", args...)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code {
			s.t.Fatalf("%v: %v: %s", args, err, out)
		}
		return string(out)
	}
}

func TestIntegrationHealMember(t *testing.T) {
	k := newVaultFixture(t)
	awaits, onM2 := k.events(), k.healers(cluster.Heal{May: []cluster.Repair{cluster.ReplaceMember}})
	wipe := func(name string) { check(t, errors.Join(k.cluster.Kill(name), os.RemoveAll(k.cluster.DataDir(name)))) }
	replays := func(want string) {
		k.eventually(func() error {
			if got := onM2(exit.OK, "heal", "--replay", "30d"); !strings.Contains(got, want) {
				return errors.New(got)
			}
			return nil
		})
	}
	onM2(exit.OK, "heal", "off")
	wipe("m3")
	awaits("heal", "")
	replays("turned off on m2")
	onM2(exit.Findings, "heal")
	if _, err := os.Stat(k.cluster.DataDir("m3")); err == nil {
		t.Fatal("the member was repaired despite the kill switch")
	}
	onM2(exit.OK, "heal", "on")
	awaits("healed", "replace-member")
	awaits("heal-recovery", "")
	check(t, k.cluster.Ready(t.Context()))
	wipe("m1")
	awaits("heal", ": Self-healing needs an operator. m1 needs replace-member, but the heal.perDay limit has been reached.")
}

func TestIntegrationHealSpace(t *testing.T) {
	s := newFixture(t, "no-space")
	awaits := (&vaultFixture{fixture: s}).events()
	s.healers(cluster.Heal{May: []cluster.Repair{cluster.ClearSpace}})
	awaits("healed", "clear-space")
	if saved, _ := filepath.Glob(s.cluster.Dir() + "/hosts/*/state/cases/*/before.db"); len(saved) != 1 {
		t.Errorf("got saved snapshots %v, want one", saved)
	}
}

func TestIntegrationHealLeavesTwoFaultsAlone(t *testing.T) {
	k := newVaultFixture(t)
	check(t, errors.Join(k.cluster.Kill("m2"), k.cluster.Kill("m3"), os.RemoveAll(k.cluster.DataDir("m3"))))
	awaits := k.events()
	k.healers(cluster.Heal{May: []cluster.Repair{cluster.ReplaceMember}})
	awaits("heal", ": Self-healing needs an operator. 0 of 3 members are known to be serving. Run `salvor diagnose`.")
	if cases, _ := filepath.Glob(k.path("cases", "*")); len(cases) > 0 {
		t.Errorf("got cases %v, want none", cases)
	}
}
