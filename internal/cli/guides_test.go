package cli

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/test/guides"
)

func TestGuideCommandsParse(t *testing.T) {
	seen := map[string]bool{}
	for _, p := range guides.Pages(t, "../..") {
		for _, line := range p.Commands() {
			if seen[line] {
				continue
			}
			seen[line] = true
			if err := parseMention(line); err != nil {
				t.Errorf("%s: salvor %s: %v", p.Path, line, err)
			}
		}
	}
	for _, line := range []string{"recovr", "vault lst", "recover --no-such", "undelete --from x", "rollback A B"} {
		if parseMention(line) == nil {
			t.Errorf("salvor %s is accepted, want an error", line)
		}
	}
}

// parseMention checks a command line in the manual. Values may be placeholders, and a sentence may
// name a command or its last flag without arguments.
func parseMention(line string) error {
	words := cmdline.Words(regexp.MustCompile(` \[.*\]`).ReplaceAllString(" "+line, ""))
	if len(words) > 0 && slices.Contains([]string{"COMMAND", "…"}, words[0]) {
		words = words[1:]
	}
	root := commandTree()
	root.InitDefaultHelpCmd()
	root.InitDefaultVersionFlag()
	c, rest, err := root.Find(words)
	if err != nil {
		return err
	}
	c.InitDefaultHelpFlag()
	err = c.Flags().ParseAll(rest, func(f *pflag.Flag, _ string) error {
		if f.Hidden {
			return fmt.Errorf("--%s is a hidden flag", f.Name)
		}
		return nil
	})
	if err != nil && !strings.Contains(err.Error(), "needs an argument") {
		return err
	}
	if args := c.Flags().Args(); len(args) > 0 && !slices.Contains(args, "…") {
		return c.ValidateArgs(args)
	}
	return nil
}

// guideShell returns a shell in the directory of the fixture's salvor.yaml.
func (s *fixture) guideShell() guides.Shell {
	self, err := os.Executable()
	check(s.t, err)
	return guides.Shell{Root: "../..", Dir: s.dir, Salvor: self, Env: []string{faultsEnv + "={}"}, Update: *update,
		Names: map[string]string{"/mnt/backup": s.path("disk1")}}
}

func TestIntegrationGuideLostQuorum(t *testing.T) {
	s := newFixture(t, "majority-lost")
	cfg := s.cluster.Config()
	cfg.Witnesses = nil // the reader has none
	_, err := config.Save(s.path("salvor.yaml"), cfg, config.SaveOptions{Force: true})
	check(t, err)
	s.guideShell().Run(t, "quorum-lost")
}

func TestIntegrationGuideExpiredCertificates(t *testing.T) {
	newFixture(t, "certs-expired").guideShell().Run(t, "certificates-expired")
}

func TestIntegrationGuideManualSetup(t *testing.T) {
	k := newVaultFixture(t)
	k.configure(func(c *cluster.Config) { c.Vault = nil })
	check(t, os.Remove(k.path("disk1")))
	k.guideShell().Run(t, "no-vault")
	k.guideShell().Run(t, "backed-up")
}

func TestIntegrationGuideRestore(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	s.run(0)
	s.waitIdle()
	s.must(exit.OK, "vault", "prove")
	s.put("after", "the backup")
	s.waitCurrent()
	s.kill(0)
	s.loseAll()
	check(t, os.Rename(s.path("key.txt"), s.path("recovery.key")))
	s.guideShell().Run(t, "data-lost")
}

func TestIntegrationGuidePointInTime(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	s.run(0)
	s.waitIdle()
	s.deleteNamespace()
	s.waitCurrent()
	s.guideShell().Run(t, "deletion-shipped")
}

func TestIntegrationGuideSelfHealing(t *testing.T) {
	k := newVaultFixture(t)
	k.webhook()
	k.healers(cluster.Heal{May: []cluster.Repair{cluster.ReplaceMember, cluster.RenewCertificates, cluster.ClearSpace}})
	k.eventually(func() error {
		if e := k.execWithoutConfig([]string{"heal", "--config", k.path("m2.yaml")}); e.code != exit.OK {
			return errors.New(e.out + e.err)
		}
		return nil
	})
	shell := k.guideShell()
	shell.Env = append(shell.Env, "SALVOR_CONFIG=m2.yaml")
	shell.Run(t, "healers-running")
}
